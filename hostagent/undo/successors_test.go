package undo

import (
	"slices"
	"testing"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/internal/py/value"
	"volant/wire"
)

// withNewService returns the services of a host whose run has installed and configured a
// service. Its unit and its program are in different packages.
func withNewService(t *testing.T, name string, removed ...string) *services {
	h := newHost(t)
	h.write(name+".conf", "x")
	h.write("unrelated", "x")
	p := h.plan()

	unit := "/usr/lib/systemd/system/" + name + ".service"
	p.packages = map[string]*system.Package{}
	for pkg, file := range map[string]string{"unit": unit, "program": "/usr/sbin/daemon", "tool": "/usr/bin/tool"} {
		p.packages[pkg] = &system.Package{}
		p.host.Items = append(p.host.Items, decide.Item{Key: decide.Key{Kind: wire.ChangePackage, Name: pkg}, New: true, Files: []string{file}})
	}
	for _, pkg := range removed {
		gone := &decide.Action{Status: wire.UndoNotReversed}
		p.host.Items = append(p.host.Items, decide.Item{Key: decide.Key{Kind: wire.ChangePackage, Name: pkg}, Absent: true, Obstacle: gone})
	}
	p.decide(t.Context())

	added := serving(name)
	added.Unit = system.Unit{File: unit, Settings: "{ path=/usr/sbin/daemon ; argv[]=/usr/sbin/daemon }"}
	return &services{plan: p, beforeRun: &system.Running{}, list: []system.ServiceStatus{added}}
}

// keptOfNewService returns how many of the items of withNewService stay. It has three of the
// service, and two others.
func keptOfNewService(s *services) (count int) {
	for i, it := range s.plan.host.Items {
		if it.New && s.plan.decided.Items[i].Verb == decide.Keep {
			count++
		}
	}
	return count
}

func TestNewServiceStaysIfTheOldOneCannotComeBack(t *testing.T) {
	for name, c := range map[string]struct {
		added              string
		ranBefore, lockout bool
		want               int
	}{
		"the old one ran":              {added: "newd", ranBefore: true, want: 3},
		"the old one did not run":      {added: "newd"},
		"a firewall is no successor":   {added: "firewalld", ranBefore: true},
		"it may have caused a lockout": {added: "newd", ranBefore: true, lockout: true},
	} {
		s := withNewService(t, c.added, "oldd")
		s.plan.host.Lockout = c.lockout
		s.list = append(s.list, system.ServiceStatus{Name: "oldd"})
		if c.ranBefore {
			s.beforeRun.Services = []string{"oldd"}
		}
		keepSuccessors(t.Context(), s)
		if got := keptOfNewService(s); got != c.want {
			t.Errorf("%s: expected %d items to stay, got %d", name, c.want, got)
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

func TestServiceOfARemovedPackageIsNotStartedAndFailsTheHost(t *testing.T) {
	s := withNewService(t, "newd", "oldd")
	p := s.plan
	p.host.Items = append(p.host.Items, decide.Item{Key: decide.Key{Kind: wire.ChangeUnit, Name: "oldd"}, Absent: true})
	addUninstalledServices(p)
	p.decide(t.Context())

	starts := slices.ContainsFunc(s.planned(), serviceAction.starts)
	if action := p.decided.Items[len(p.host.Items)-1]; starts || action.Status != wire.UndoFailed {
		t.Errorf("expected a failure without a start, got %+v", action)
	}
}
