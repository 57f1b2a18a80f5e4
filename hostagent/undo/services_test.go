package undo

import (
	"slices"
	"testing"
	"time"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/inputs"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/internal/py/value"
	"volant/wire"
)

// servicesOf returns the services of a host without any, whose run has ended.
func servicesOf(before *system.Running) *services {
	p := &plan{sim: &undoer{h: &history{steps: []*step{{time: time.Now().UnixNano()}}}}}
	p.services = func() []*usage.Service { return nil }
	p.surroundings = func() *surroundings { return &surroundings{} }
	return &services{plan: p, beforeRun: before, inputs: map[string]*inputs.Files{}, later: func() map[subject]laterChange { return nil }}
}

func serving(name string, ports ...uint16) system.ServiceStatus {
	v := system.ServiceStatus{Name: name, Condition: system.ServiceUp}
	for _, number := range ports {
		v.Ports = append(v.Ports, system.Port{Number: number})
	}
	return v
}

func TestEditIsPendingUntilTheServiceStartsAgain(t *testing.T) {
	h := newHost(t)
	s := servicesOf(nil)
	v := serving("shop")
	v.Unit = system.Unit{Resident: true, Started: time.Now()}
	v.Unit.Settings = h.path("shop.env") + " (ignore_errors=no) --config " + h.path("shop.conf")
	want := func(restarts bool, names ...string) {
		t.Helper()
		for i, name := range names {
			names[i] = h.path(name)
		}
		if got := s.pendingEdits(t.Context(), &v, restarts); !slices.Equal(got, names) {
			t.Errorf("expected the pending edits %q, got %q", names, got)
		}
	}

	h.putLater("unrelated.conf", "x")
	want(true)
	h.putLater("shop.env", "x")
	h.putLater("shop.conf", "x")
	want(true, "shop.conf", "shop.env")
	want(false, "shop.conf")
	v.Unit.Started = time.Now().Add(time.Hour)
	want(true)
}

func TestCompletedJobIsNotStartedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		closed                        uint16
		lockout, restarted, completed bool
	}{
		"all ports are open":      {completed: true},
		"sshd is down":            {closed: 22, lockout: true, completed: true},
		"its own port is closed":  {closed: 81, lockout: true},
		"another port is closed":  {closed: 22},
		"it started with the run": {restarted: true},
	} {
		ports := serving("", 22, 81).Ports
		s := servicesOf(&system.Running{Ports: slices.Clone(ports)})
		s.began, s.plan.host.Lockout = time.Now(), c.lockout
		started := s.began.Add(-time.Second)
		if c.restarted {
			started = s.began.Add(time.Second)
		}
		job := &system.ServiceStatus{Name: "billing", Unit: system.Unit{Finished: true, Settings: "PORT=81"}}
		open := slices.DeleteFunc(ports, func(port system.Port) bool { return port.Number == c.closed })
		if s.completedJob(job, started, open) != c.completed {
			t.Errorf("%s: expected completed = %t", name, c.completed)
		}
	}
}

func TestRunningServicesAreNotedBeforePackagesAreRemoved(t *testing.T) {
	for state, want := range map[string]bool{"absent": true, "present": false} {
		h := newHost(t)
		task := &wire.Task{Module: "apt", Undo: new(h.scope), Args: wire.Dict{Dict: value.DictOf("state", state)}}
		r := h.store.Record("session", task)
		r.Describe(t.Context(), resource.Tool("apt-get"))
		if noted := !missing(h.log("run")); noted != want {
			t.Errorf("%s: expected a log before the first change = %t", state, want)
		}
		r.End(t.Context())
	}
}

func TestRunIsPutBackIfNeitherTheOldNorTheNewServiceRuns(t *testing.T) {
	for name, c := range map[string]struct {
		added, failed string
		want          bool
	}{
		"the old one fails":          {"newd", "oldd", true},
		"an unrelated one is down":   {"newd", "other", false},
		"a firewall is not put back": {"firewalld", "oldd", false},
	} {
		j := journal{
			Actions:  []serviceAction{{Name: "oldd", Verb: verbStart}, {Name: c.added, Verb: verbRemove}},
			Expected: []baseline.Expected{{ServiceStatus: serving(c.added), Worked: true}},
			Failures: []baseline.Failure{{Name: c.failed}},
		}
		if got := j.lostBothServices(); got != c.want {
			t.Errorf("%s: expected a put-back = %t", name, c.want)
		}
	}
}

func TestWorkersCountAsProcessesOfAService(t *testing.T) {
	p := &plan{accounts: &system.Accounts{UserNames: map[uint32]string{33: "web"}}}
	p.processes = func() []usage.Process { return []usage.Process{{Unit: "db.service"}, {Unit: "nginx.service", UID: 33}} }
	for service, want := range map[string]bool{"nginx": true, "db": false} {
		if hasProcessOf(p, service, []string{"web"}) != want {
			t.Errorf("%s: expected %t", service, want)
		}
	}
}

func TestPendingEditOfADependentIsACause(t *testing.T) {
	h := newHost(t)
	h.write("db.conf", "x")
	h.putLater("shop.conf", "x")
	for kept, want := range map[string]bool{"other": true, "shop.conf": false} {
		req := h.request("run")
		h.keep(kept)(&req)
		s := servicesOf(nil)
		s.plan = planOf(h, req)
		s.list = []system.ServiceStatus{serving("db"), serving("shop")}
		s.list[1].Unit = system.Unit{Resident: true, Started: time.Now(), Needs: []string{"db"}, Settings: h.path("shop.conf")}
		s.added = []serviceAction{{Name: "db", Verb: verbRestart}}
		s.addPendingEdits(t.Context())
		if got := s.plan.host.Items[0].Has(wire.CauseChangedSince); got != want {
			t.Errorf("with %s kept, expected a cause = %t", kept, want)
		}
	}
}
