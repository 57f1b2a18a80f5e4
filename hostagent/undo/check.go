package undo

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// lockoutPatience replaces baseline.Patience while a controller waits for the verdict of a guard.
const lockoutPatience = 15 * time.Second

// checks reports whether the undo checks its result.
func (t *transaction) checks() bool {
	return !t.opt.Check
}

// check adds the services that do not work to the failures, and decides about the put-back.
func (t *transaction) check(ctx context.Context) {
	if !t.checks() {
		return
	}

	reversible := !t.req.Lockout && !t.Committed
	if !reversible || !baseline.Broken(t.Failures) {
		t.Failures = t.watch(ctx, t.remaining(), t.h.beforeRun())
	}
	if t.enforcesSites() && !baseline.Broken(t.Failures) {
		t.Failures = append(t.Failures, t.brokenSites(ctx)...)
	}
	t.reply.Broken = reversible && (baseline.Broken(t.Failures) || t.lostBothServices())
}

// expected returns the services that work now, and those of down, which ran before the run.
func (t *transaction) expected(ctx context.Context, down []system.ServiceStatus) (list []baseline.Expected) {
	if len(t.services.list) == 0 && !t.req.Handlers {
		return nil
	}

	working := baseline.Working(ctx, t.services.list)
	add := func(s system.ServiceStatus, worked bool) {
		started := t.does(s.Name, verbStart, verbRestart)
		affected := started || t.does(s.Name, verbReload) || len(t.services.restoredInputs(&s)) > 0
		list = append(list, baseline.Expected{ServiceStatus: s, Worked: worked, Affected: affected, Started: started})
	}

	for _, s := range working {
		switch {
		case s.Unmanaged && !t.concernsDaemon(&s):
		case system.IsTrigger(s.Name) && !isSocket(&s) && !t.services.ranBefore(&s): // it may end with the run's files
		case isSocket(&s) && t.activatesRemoved(&s):
		case s.Unit.Supervised && (t.services.ranBefore(&s) || s.Unit.Started.After(t.services.ended)): // not the run's own
			add(s, true)
		case s.Temporary && (len(s.Ports) == 0 || !t.does(s.Name, verbRestart, verbReload)):
		case t.services.repaired(&s): // a put-back would withhold what that undo saved
			add(s, false)
		default:
			add(s, true)
		}
	}
	for _, s := range t.services.list {
		ranBefore := t.services.ranBefore(&s) && t.does(s.Name, verbStart, verbRestart) && !s.Temporary
		listed := slices.ContainsFunc(down, func(d system.ServiceStatus) bool { return d.Name == s.Name })
		if (ranBefore || listed) && !baseline.Find(working, s.Name).Up() {
			add(s, false)
		}
	}
	return list
}

// activatesRemoved reports whether a socket starts a service whose package the undo removes. It
// ends with that service even if it belongs to another package, as syslog.socket does.
func (t *transaction) activatesRemoved(socket *system.ServiceStatus) bool {
	return slices.ContainsFunc(t.services.list, func(v system.ServiceStatus) bool {
		return t.does(v.Name, verbRemove) && slices.ContainsFunc(v.Unit.Follows, socket.Is)
	})
}

// concernsDaemon reports whether the undo runs the init script of a process, or restores its files.
// Without a manager, nothing tells the other daemons from programs that are meant to end.
func (t *transaction) concernsDaemon(s *system.ServiceStatus) bool {
	program := strings.TrimSuffix(s.Name, system.ProcessSuffix)
	named := func(word string) bool { return filepath.Base(word) == program }
	controls := func(a serviceAction) bool {
		script := a.Name
		if !filepath.IsAbs(script) {
			script = "/etc/init.d/" + script
		}
		return a.loads() && system.IsScript(a.Name) && (named(script) || slices.ContainsFunc(decide.Words(readStart(script)), named))
	}
	return slices.ContainsFunc(t.Actions, controls) || len(t.services.restoredInputs(&system.ServiceStatus{Name: program})) > 0
}

// foresee gives a preview the failures that are certain.
func (t *transaction) foresee(down []system.ServiceStatus) {
	for _, s := range down {
		if !t.does(s.Name, verbStart, verbRestart) {
			t.Failures = append(t.Failures, baseline.Failure{Name: s.Name, Reason: baseline.NotRunning, Stopped: true})
		}
	}
}

// remaining returns the expected services that the undo does not mean to stop.
func (t *transaction) remaining() []baseline.Expected {
	return slices.DeleteFunc(slices.Clone(t.Expected), func(s baseline.Expected) bool {
		return t.does(s.Name, verbStop, verbRemove)
	})
}

// watch returns the expected services that do not work.
func (t *transaction) watch(ctx context.Context, expected []baseline.Expected, beforeRun *system.Running) []baseline.Failure {
	c := baseline.Check{Expected: expected, BeforeRun: beforeRun, Settle: t.store.settle, Patience: baseline.Patience, Read: baseline.Reader(expected)}
	c.EndedUnrelated = func(s *baseline.Expected) bool { return t.endedUnrelated(ctx, s) }
	affected := slices.ContainsFunc(expected, func(s baseline.Expected) bool { return s.Affected })
	if !affected && len(t.Actions) == 0 && !t.req.Handlers && !t.Committed {
		c.Settle /= 3
	}
	if t.req.Lockout {
		c.Patience = lockoutPatience
	}
	return failuresOf(ctx, &c)
}

// endedUnrelated reports whether a service that worked and that the undo leaves alone has finished,
// or was stopped by somebody else. Handlers and the scripts of packages may stop any service.
func (t *transaction) endedUnrelated(ctx context.Context, s *baseline.Expected) bool {
	if !s.Worked || s.Affected || s.Unmanaged || t.req.Handlers || len(t.h.steps) == 0 {
		return false
	}

	stops := baseline.Stops{
		Since:   time.Unix(0, t.h.steps[len(t.h.steps)-1].time),
		Touched: func(name string) bool { return t.does(name, verbStart, verbRestart, verbStop, verbRemove) },
		Read:    baseline.Read,
		LastJob: system.LastJob,
	}
	return stops.Finished(ctx, s) || (!t.Committed && stops.ByUser(ctx, s.Name))
}

// checkFinished adds the failures of the services that seem to have finished since the run began,
// if a port that was open before the run is closed. One of them may have been its server.
func (t *transaction) checkFinished(ctx context.Context) {
	s := t.services
	if !t.checks() || t.req.Lockout || s.beforeRun == nil { // a guard has yet to restart sshd
		return
	}

	for i := range s.list {
		v := &s.list[i]
		candidate := v.Unit.Finished && !v.Unit.Static && !v.OnDemand && !v.Temporary && s.ranBefore(v) && !s.retired(v)
		if !candidate || failureOf(t.Failures, v.Name) != nil || t.does(v.Name, verbStart, verbRestart, verbStop, verbRemove) {
			continue
		}
		if verb, _ := system.LastJob(ctx, v.Name); verb != verbStop && baseline.LostPort(s.beforeRun.Ports, system.ReadRunning().Ports) {
			t.Failures = append(t.Failures, baseline.Failure{Name: v.Name, Reason: baseline.NotRunning, Stopped: true})
		}
	}
}

// failuresOf runs a check. One that cannot be completed is a failure too.
func failuresOf(ctx context.Context, c *baseline.Check) []baseline.Failure {
	failures, err := c.Run(ctx)
	if err != nil {
		return []baseline.Failure{{Name: "systemd", Reason: "it did not report its services (" + err.Error() + ")", Worked: true}}
	}
	return failures
}

// noteFailedRestarts adds the failed restarts and reloads of services that worked to the failures.
// It reports whether there are any.
func (t *transaction) noteFailedRestarts() bool {
	for _, s := range t.remaining() {
		i := slices.IndexFunc(t.items, func(it wire.UndoItem) bool { return failedOn(&it, &s.ServiceStatus) })
		if i >= 0 && s.Worked && t.checks() {
			t.Failures = append(t.Failures, baseline.Failure{Name: s.Name, Reason: "it failed (" + t.items[i].Reason + ")", Worked: true})
		}
	}
	return len(t.Failures) > 0
}

func failedOn(it *wire.UndoItem, s *system.ServiceStatus) bool {
	return it.Status == wire.UndoFailed && ofService(it.Change.Kind) && s.Is(it.Change.Name)
}

// checkAfterRemoval restarts the services that have the removed groups or files of the removed
// packages, or that those may have kept from starting, and checks again.
func (t *transaction) checkAfterRemoval(ctx context.Context) {
	changed := removalsOf(t.plan).packageFiles()
	for _, n := range t.Deferred {
		if i, ok := t.plan.index[subject{wire.ChangeFile, n.Name}]; ok && !t.plan.host.Items[i].Dir {
			changed = append(changed, n.Name)
		}
	}

	regrouped := removalsOf(t.plan).regroupedUsers()
	for _, a := range t.Actions {
		s := baseline.Find(t.services.list, a.Name)
		down := slices.ContainsFunc(t.Failures, func(f baseline.Failure) bool { return f.Name == a.Name })
		hasOldGroups := slices.Contains(regrouped, s.Unit.User) || hasProcessOf(t.plan, a.Name, regrouped)
		outdated := hasOldGroups || slices.ContainsFunc(changed, t.services.inputsOf(s).Has)
		if !a.loads() || (!down && !outdated) {
			continue
		}

		known := len(t.items)
		t.items = slices.DeleteFunc(t.items, func(it wire.UndoItem) bool { return failedOn(&it, s) })
		if err := t.act(ctx, a); err != nil || len(t.items) < known {
			t.reportAction(a, err)
		}
	}
	t.check(ctx)
}

// reportFailure adds the item of a service that did not pass the check.
func (t *transaction) reportFailure(name, reason string) {
	item := t.report(t.serviceEntry(wire.ChangeUnit, name), outcome{})
	item.Status = wire.UndoFailed
	item.Action = wire.UndoChecked
	item.Reason = clip(reason)
}

func isAccessService(name string) bool { return resource.DecidesAccess(wire.ChangeUnit, name) }

// lostBothServices reports whether a service that the run stopped has failed to start, while the
// undo has stopped a new one that worked in its place.
func (j *journal) lostBothServices() bool {
	failedToReturn := func(f baseline.Failure) bool {
		return !isAccessService(f.Name) && slices.Contains(j.Actions, serviceAction{Name: f.Name, Verb: verbStart})
	}
	stoppedByUndo := func(s baseline.Expected) bool {
		mayReplace := s.Worked && !isAccessService(s.Name) && serves(&s.ServiceStatus)
		return mayReplace && hasAction(j.Actions, s.Name, verbStop, verbRemove)
	}
	return slices.ContainsFunc(j.Failures, failedToReturn) && slices.ContainsFunc(j.Expected, stoppedByUndo)
}

// serves reports whether a unit is a service or a socket, rather than a timer or a path unit.
func serves(v *system.ServiceStatus) bool { return !system.IsTrigger(v.Name) || isSocket(v) }

// hasProcessOf reports whether a service has a process of one of users. Its workers may have
// another user than its unit.
func hasProcessOf(p *plan, service string, users []string) bool {
	return len(users) > 0 && slices.ContainsFunc(p.processes(), func(process usage.Process) bool {
		return process.Unit == system.UnitFileName(service) && slices.Contains(users, p.accounts.UserNames[process.UID])
	})
}
