package undo

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/inputs"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// hostWithRelease returns a host whose run has created v2 and switched the link current to it.
func hostWithRelease(t *testing.T) *host {
	h := newHost(t)
	h.put("v1/app.py", "old")
	h.check(os.Symlink("v1", h.path("current")))
	h.mkdir("v2")
	h.write("v2/app.py", "new")
	h.link("current", "v2")
	return h
}

func planOf(h *host, req wire.UndoRequest) *plan {
	d := must(h.store.openDir(false))
	h.Cleanup(func() { d.close() })
	log := must(readHistory(d, logName("run", "web")))
	h.Cleanup(func() { log.close() })
	h.check(log.decrypt(req.Keys))
	return newPlan(h.Context(), newUndoer(h.store, log, &req, Options{Check: true}), d, logName("run", "web"), decide.Options{Lockout: req.Lockout})
}

func keptBy(h *host, p *plan) string {
	p.decide()
	var names []string
	for i, it := range p.host.Items {
		if p.decided.Items[i].Verb == decide.Keep {
			names = append(names, strings.TrimPrefix(it.Name, h.root+"/"))
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestReleaseStaysUntilItsServiceHasLeftIt(t *testing.T) {
	h := hostWithRelease(t)
	req := h.request("run")
	expect := func(name string, started time.Time, mayRestart bool, kept string, left ...string) {
		app := system.ServiceStatus{Name: "volant-test-app", Condition: system.ServiceUp}
		app.Unit = system.Unit{Resident: true, Started: started, Settings: h.path("current/app.py")}
		s := &services{plan: planOf(h, req), list: []system.ServiceStatus{app}, inputs: map[string]*inputs.Files{}}
		s.leaveRunningReleases(t.Context(), func(string) bool { return mayRestart })
		if got := keptBy(h, s.plan); got != kept {
			t.Errorf("%s: expected %q to stay, got %q", name, kept, got)
		}
		if got := s.releasesLeftBy(&app); !slices.Equal(got, left) {
			t.Errorf("%s: expected the service to have left %q, got %q", name, left, got)
		}
	}

	now := time.Now()
	expect("started with it", now, false, "v2 v2/app.py")
	expect("can be restarted", now, true, "")
	expect("started before the run", now.Add(-time.Hour), false, "")
	req.Lockout = true
	expect("lockout", now, false, "")
	req.Lockout = false

	h.check(os.Remove(h.path("current")))
	h.check(os.Symlink("v1", h.path("current")))
	restored := changeTime(h.path("current"))
	expect("link restored", restored, false, "v2 v2/app.py")
	expect("restarted since", restored.Add(time.Second), false, "", h.path("v2"))
}

func TestReloadedServiceHasEnteredTheRelease(t *testing.T) {
	h := hostWithRelease(t)
	p := planOf(h, h.request("run"))
	link := &p.host.Items[p.index[subject{wire.ChangeFile, h.path("current")}]]
	for _, c := range []struct {
		program string
		reload  time.Duration
		want    bool
	}{
		{"current/app.py", time.Hour, true},
		{"current/app.py", -time.Hour, false},
		{"v1/app.py", time.Hour, false},
	} {
		app := &system.ServiceStatus{Name: "volant-test-app", Unit: system.Unit{Settings: h.path(c.program)}}
		s := &services{plan: p, inputs: map[string]*inputs.Files{}}
		lastReload := func(context.Context, string) time.Time { return time.Now().Add(c.reload) }
		if got := s.enteredRelease(t.Context(), app, link, lastReload); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestRestoredReleaseHasTheNewestChangeTime(t *testing.T) {
	h := newHost(t)
	h.put("releases/1/app.py", "old")
	h.check(os.Symlink("releases/1", h.path("current")))
	h.mkdir("releases/2")
	h.write("releases/2/app.py", "new")
	h.link("current", "releases/2")
	h.put("releases/2/data", "x")
	modified := modifiedAt(h.path("releases/1"))

	h.serve(h.request("run"), Options{})
	if current, other := changeTime(h.path("releases/1")), changeTime(h.path("releases/2")); current.Before(other) {
		t.Errorf("expected the current release to be the newest, got %v and %v", current, other)
	}
	if got := modifiedAt(h.path("releases/1")); !got.Equal(modified) {
		t.Errorf("expected the modification time %v, got %v", modified, got)
	}
}

func TestReleaseStaysForNewerUploads(t *testing.T) {
	for file, stays := range map[string]bool{"v2/public/uploads/a.pdf": true, "v2/var/views/a.php": false} {
		h := hostWithRelease(t)
		h.putLater(file, "x")
		if got := h.plan().decided; got.LeftAlone != stays {
			t.Errorf("%s: expected the host to be left alone: %t, got %+v", file, stays, got)
		}
	}
}

func TestOldReleaseWithoutItsDataIsNotRestored(t *testing.T) {
	for name, want := range map[string]bool{"v1/uploads": true, "v1/__pycache__": false, "other/uploads": false} {
		h := hostWithRelease(t)
		p := h.plan()
		moved := []decide.Finding{{Stays: true}}
		p.host.Items = append(p.host.Items, decide.Item{Key: decide.Key{Kind: wire.ChangeFile, Name: h.path(name)}, Absent: true, Findings: moved})
		dataSurvey{p}.addRelocations(t.Context())
		if got := p.host.Items[p.index[subject{wire.ChangeFile, h.path("current")}]].Has(wire.CauseNewerData); got != want {
			t.Errorf("without %s: expected the link to stay: %t, got %t", name, want, got)
		}
	}
}
