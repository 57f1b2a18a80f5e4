package undo

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/inputs"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// services relates the services of a host to a plan, including those that the run did not name.
type services struct {
	plan         *plan
	list         []system.ServiceStatus
	named        []*entry // the run's entries of services, in order
	beforeRun    *system.Running
	began, ended time.Time // the run's first and last change
	later        func() map[subject]laterChange
	inputs       map[string]*inputs.Files
	added        []serviceAction // see refreshPHP
}

// readServices reads the services that this store checks. The result is usable after an error.
func (t *transaction) readServices(ctx context.Context) (*services, error) {
	s := &services{plan: t.plan, beforeRun: t.h.beforeRun(), inputs: map[string]*inputs.Files{}}
	if t.key == nil {
		return s, nil
	}

	s.began = time.Unix(0, t.h.steps[0].time)
	s.later = sync.OnceValue(func() map[subject]laterChange {
		return readLater(ctx, t.dir, t.log, t.req.Run, t.h.steps[0].time, runSummaries{})
	})
	if st, err := t.h.file.Stat(); err == nil {
		s.ended = st.ModTime()
	}

	// A user may have no access to a manager.
	s.list, _ = system.ReadServices(ctx, true)
	if !t.req.Secondary {
		units, err := system.ReadServices(ctx, false)
		if err != nil && os.Geteuid() == 0 {
			return s, err
		}
		s.list = append(s.list, units...)
	}

	for _, step := range t.h.steps {
		for _, e := range step.entries {
			if ofService(e.Kind) && filepath.Base(e.Name) != decide.Manager {
				s.named = append(s.named, e)
				s.add(ctx, e.Name)
			}
		}
	}
	if s.beforeRun != nil {
		for _, name := range s.beforeRun.Services {
			if !t.req.Secondary || system.OfUser(name) {
				s.add(ctx, name)
			}
		}
	}

	if t.req.Lockout { // the guard restarts and checks those afterward
		s.list = slices.DeleteFunc(s.list, func(v system.ServiceStatus) bool { return isAccessService(v.Name) })
	}
	return s, nil
}

// add includes an init script, or a unit that systemd has unloaded.
func (s *services) add(ctx context.Context, name string) {
	if !slices.ContainsFunc(s.list, func(v system.ServiceStatus) bool { return v.Is(name) }) {
		found, _ := baseline.Read(ctx, []string{name}) // then it counts as absent
		s.list = append(s.list, found...)
	}
}

// firstEntry returns the run's first change of a service, or nil.
func (s *services) firstEntry(v *system.ServiceStatus) *entry {
	if i := slices.IndexFunc(s.named, func(e *entry) bool { return v.Is(e.Name) }); i >= 0 {
		return s.named[i]
	}
	return nil
}

// ranBefore reports whether a service is known to have run before the run.
func (s *services) ranBefore(v *system.ServiceStatus) bool {
	if s.beforeRun == nil {
		return false
	}
	if system.IsTrigger(v.Name) {
		return s.triggerRanBefore(v)
	}
	if first := s.firstEntry(v); first != nil && (system.IsScript(v.Name) || first.stopsService()) {
		return system.Runs(first.Before)
	}
	return slices.ContainsFunc(s.beforeRun.Services, v.Is)
}

// repaired reports whether the run is an undo or a revert that found a service down.
func (s *services) repaired(v *system.ServiceStatus) bool {
	first := s.firstEntry(v)
	return first != nil && s.plan.sim.h.isUndo() && !system.Runs(first.Before)
}

// actions returns what the undo does to services, and those that are down but ran before the run.
func (s *services) actions(ctx context.Context) (list []serviceAction, down []system.ServiceStatus) {
	list = append(s.planned(), s.added...)
	for i := range s.list {
		v := &s.list[i]
		kept := s.plan.keeps(decide.Key{Kind: wire.ChangeUnit, Name: v.Name})
		if kept || v.Temporary || hasAction(list, v.Name, verbStop, verbRemove, verbStart, verbRestart, verbReport) {
			continue
		}

		if v.Up() {
			list = append(list, s.refresh(ctx, v, hasAction(list, v.Name, verbReload))...)
			continue
		}

		expected, start := s.judgeDown(ctx, v)
		if expected {
			down = append(down, *v)
		}
		if start && mayControl(v.Name) {
			list = append(list, revival(v.Name))
		}
	}
	return s.withDependents(list, down), down
}

func revival(name string) serviceAction {
	return serviceAction{Name: name, Verb: verbStart, Added: true, Reason: "it ran before the run"}
}

// withDependents also starts the services that went down with one that the undo brings back.
func (s *services) withDependents(list []serviceAction, down []system.ServiceStatus) []serviceAction {
	comesBack := func(name string) bool {
		return hasAction(list, name, verbStart, verbRestart) && !baseline.Find(s.list, name).Up()
	}
	follows := func(v system.ServiceStatus) bool {
		return mayControl(v.Name) && !hasAction(list, v.Name, verbStart) && slices.ContainsFunc(v.Unit.Needs, comesBack)
	}

	for i := slices.IndexFunc(down, follows); i >= 0; i = slices.IndexFunc(down, follows) {
		list = append(list, revival(down[i].Name))
	}
	return list
}

func mayControl(name string) bool { return os.Geteuid() == 0 || system.OfUser(name) }

// planned returns the actions that follow from the run's own changes.
func (s *services) planned() (list []serviceAction) {
	p := s.plan
	add := func(name, verb string) {
		list = append(list, serviceAction{Name: baseline.Find(s.list, name).Name, Verb: verb})
	}

	for i, it := range p.host.Items {
		switch {
		case it.Kind != wire.ChangeUnit, it.Cycled, p.decided.Items[i].Verb != decide.Restore:
		case it.New:
			add(it.Name, verbStop)
		default:
			add(it.Name, verbStart)
		}
	}
	for i, r := range p.restarts {
		switch {
		case r.added, filepath.Base(r.Name) == decide.Manager, p.decided.Restarts[i].Verb != decide.Restore:
		case r.Kind == wire.ChangeReload:
			add(r.Name, verbReload)
		default:
			add(r.Name, verbRestart)
		}
	}

	removed := removalsOf(p).removedPackages()
	stopped := func(name string) bool { return hasAction(list, name, verbStop) }
	for i := range s.list {
		v := &s.list[i]
		switch {
		case v.Condition == system.ServiceStopped, v.Condition == system.ServiceAbsent:
		case belongsTo(v, removed):
			add(v.Name, verbRemove)
		case slices.ContainsFunc(v.Unit.Follows, stopped) && (system.IsTrigger(v.Name) || !s.ranBefore(v)):
			list = append(list, s.stopWithOthers(v, stopped)...)
		}
	}
	return list
}

// belongsTo reports whether one of some packages has the unit file or init script of a service.
func belongsTo(v *system.ServiceStatus, packages []*decide.Item) bool {
	script := "/etc/init.d/" + filepath.Base(v.Name)
	return slices.ContainsFunc(packages, func(pkg *decide.Item) bool {
		return slices.Contains(pkg.Files, v.Unit.File) || slices.Contains(pkg.Files, script)
	})
}

// lastCommands is how long a run is assumed to go on after its last recorded change.
const lastCommands = 10 * time.Minute

// judgeDown reports whether a service that is down has to run after the undo, and whether the undo
// starts it. It never starts one that may have been stopped on purpose.
func (s *services) judgeDown(ctx context.Context, v *system.ServiceStatus) (expected, start bool) {
	if !s.ranBefore(v) || s.retired(v) {
		return false, false
	}

	related := s.firstEntry(v) != nil || len(s.restoredInputs(v)) > 0 || s.regainsUnit(v)
	switch s.conditionAfterRestore(v) {
	case system.ServiceFailed:
		verb, at := system.LastJob(ctx, v.Name) // some fail when they are stopped
		return true, verb != verbStop || !at.After(s.ended)
	case system.ServiceChanging, system.ServiceCrashed:
		return related, related
	case system.ServiceAbsent, system.ServiceUp:
		return false, false
	case system.ServiceStopped:
	}

	if v.OnDemand {
		return false, false
	}
	verb, at := system.LastJob(ctx, v.Name)
	if verb == verbStop {
		mayBeByRun := at.Before(s.ended.Add(lastCommands)) && !s.stoppedByUser(ctx, v)
		return related || mayBeByRun, !at.After(s.ended)
	}
	if verb == verbStart && s.completedJob(v, at, system.ReadRunning().Ports) {
		return false, false
	}
	daemon := !v.Unit.Static && !v.Unit.Finished // see checkFinished for the others
	return related || daemon, related && verb == verbStart
}

// stoppedByUser reports whether a service was stopped after a run whose changes are all recorded.
func (s *services) stoppedByUser(ctx context.Context, v *system.ServiceStatus) bool {
	req := s.plan.sim.req
	knowsEffects := req.Stores > 0 && !req.Lockout // other senders do not set UnknownEffects
	if !knowsEffects || req.UnknownEffects || req.Killed {
		return false
	}

	changedByRun := func(name string) bool { return s.firstEntry(baseline.Find(s.list, name)) != nil }
	stops := baseline.Stops{Since: s.ended, Touched: changedByRun, Read: baseline.Read, LastJob: system.LastJob}
	return stops.ByUser(ctx, v.Name)
}

// completedJob reports whether a service began before the run and has exited with 0, so that
// starting it would repeat its work. If a port is no longer open, it may have been a server.
func (s *services) completedJob(v *system.ServiceStatus, started time.Time, open []system.Port) bool {
	if !v.Unit.Finished || !started.Before(s.began) || s.firstEntry(v) != nil {
		return false
	}

	return !slices.ContainsFunc(s.beforeRun.Ports, func(port system.Port) bool {
		closed := !port.Ephemeral && !slices.Contains(open, port)
		// In a lockout, the closed port may be that of sshd.
		return closed && (!s.plan.host.Lockout || decide.MayListenOn([]byte(v.Unit.Settings), port.Number))
	})
}

// retired reports whether a service is down by a later run, or by a change that stays.
func (s *services) retired(v *system.ServiceStatus) bool {
	for changed := range s.later() {
		if changed.kind == wire.ChangeUnit && v.Is(changed.name) && v.Condition == system.ServiceStopped && !s.later()[changed].undo {
			return true
		}
	}

	generated := within(v.Unit.File, "/run/systemd") // from the init script that a package left
	for i, it := range s.plan.host.Items {
		stays := s.plan.decided.Items[i].Verb == decide.Keep
		stopped := it.Kind == wire.ChangeUnit && v.Is(it.Name)
		removed := it.Kind == wire.ChangePackage && it.Absent && generated
		if (stays && stopped) || (stopped && it.New) || removed {
			return true
		}
	}

	// The services of a run's first package may have started before its first change was recorded.
	return slices.ContainsFunc(removalsOf(s.plan).removedPackages(), func(pkg *decide.Item) bool { return slices.Contains(pkg.Files, v.Unit.File) })
}
