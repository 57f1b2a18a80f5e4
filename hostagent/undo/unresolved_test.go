package undo

import (
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

func TestRepeatedUndoComparesTheAddressesAgain(t *testing.T) {
	h := newHost(t)
	d := newDaemon(h)
	d.set("daemon", strings.Replace(string(must(os.ReadFile(d.script))), "start)", "reload) ;;\nstart)", 1))
	listener := must(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))
	address := listener.Addr().String()
	h.put("conf", "listen "+address)
	h.write("conf", "two")
	h.task(resource.Named(wire.ChangeReload, d.script), func() { d.set("loaded", "two") })
	h.check(listener.Close())
	attempt("run", "first", h)

	unchanged := "conf unchanged, " + d.script + " unchanged"
	for range 2 {
		h.undo("run", unchanged+", addresses of the service "+d.script+" not_reversed")
	}

	listener = must(new(net.ListenConfig).Listen(t.Context(), "tcp", address))
	h.undo("run", unchanged)
	h.check(listener.Close())
	h.undo("run", unchanged) // what happens afterward is not the run's doing
}

func TestRepeatedUndoChecksAServiceThatWasLeftDown(t *testing.T) {
	h := newHost(t)
	d := newDaemon(h)
	h.write("conf", "two")
	d.restart("two")
	d.set("program", "two")
	req := h.request("run")
	req.Lockout = true
	h.serve(req, Options{})

	unchanged := "conf unchanged, " + d.script + " unchanged"
	for range 2 {
		h.undo("run", unchanged+", "+d.script+" failed")
	}

	d.set("loaded", "one")
	h.undo("run", unchanged)
	if _, err := os.Stat(strings.TrimSuffix(h.log("run"), logSuffix) + journalSuffix); err == nil {
		t.Error("expected no journal once the service works")
	}
}

func TestActionIsOutstandingWhileItsServiceHasTheSameProcess(t *testing.T) {
	h := newHost(t)
	h.put("app.service", "")
	ended := time.Now()
	before, after := ended.Add(-time.Hour), ended.Add(time.Second)
	for name, c := range map[string]struct {
		verb, planned, file string
		condition           system.Condition
		started             time.Time
		outstanding         bool
	}{
		"not restarted":      {verbReport, "", h.path("app.service"), system.ServiceUp, before, true},
		"only reloaded":      {verbReport, verbReload, "", system.ServiceUp, before, true},
		"restarted since":    {verbReport, "", "", system.ServiceUp, after, false},
		"restarted now":      {verbReport, verbRestart, "", system.ServiceUp, before, false},
		"not stopped":        {verbStop, "", "", system.ServiceUp, before, true},
		"still stopping":     {verbStop, "", h.path("removed"), system.ServiceChanging, before, true},
		"stopped since":      {verbStop, "", "", system.ServiceAbsent, before, false},
		"has its unit again": {verbStop, "", h.path("app.service"), system.ServiceUp, before, false},
	} {
		u := &unresolved{Actions: []serviceAction{{Name: "app", Verb: c.verb, Added: true}}, Time: ended.UnixNano()}
		v := system.ServiceStatus{Name: "app", Condition: c.condition, Unit: system.Unit{File: c.file, Started: c.started}}
		got := u.outstanding([]system.ServiceStatus{v}, []serviceAction{{Name: "app", Verb: c.planned}})
		if (len(got) == 1) != c.outstanding {
			t.Errorf("%s: expected outstanding to be %t, got %+v", name, c.outstanding, got)
		}
	}
}
