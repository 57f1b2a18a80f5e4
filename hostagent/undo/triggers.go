package undo

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/wire"
)

func isSocket(v *system.ServiceStatus) bool { return filepath.Ext(v.Name) == ".socket" }

// triggerRanBefore is ranBefore for a timer, socket or path unit. It has no control group that the
// run could have noted, so the times of systemd tell.
func (s *services) triggerRanBefore(v *system.ServiceStatus) bool {
	if first := s.firstEntry(v); first != nil && system.Runs(first.Before) {
		return true
	}

	unit := &v.Unit
	startedBefore := !unit.Started.IsZero() && unit.Started.Before(s.began)
	endedByReload := unit.Ended.Before(unit.Started) && s.regainsUnit(v)
	return startedBefore && (v.Up() || unit.Ended.After(s.began) || endedByReload)
}

// regainsUnit reports whether the plan unmasks a unit, or brings its file back.
func (s *services) regainsUnit(v *system.ServiceStatus) bool {
	name := system.UnitFileName(v.Name)
	scope := "/systemd/system/"
	if system.OfUser(v.Name) {
		scope = "/systemd/user/"
	}

	for i := range s.plan.host.Items {
		it := &s.plan.host.Items[i]
		if it.Kind != wire.ChangeFile || s.plan.decided.Items[i].Verb != decide.Restore || !strings.HasSuffix(it.Name, scope+name) {
			continue
		}
		target, _ := os.Readlink(it.Name) // other files have none
		if target == os.DevNull || (it.Absent && !it.New) {
			return true
		}
	}
	return false
}

// conditionAfterRestore returns the condition of a service once the plan has restored its files.
func (s *services) conditionAfterRestore(v *system.ServiceStatus) system.Condition {
	switch {
	case v.Condition != system.ServiceAbsent || !s.regainsUnit(v):
		return v.Condition
	case v.Unit.Failed:
		return system.ServiceFailed
	}
	return system.ServiceStopped
}

// reopen restarts a socket that lost its unit file while it was active. systemd has closed its
// descriptors, and still reports it as active.
func (s *services) reopen(v *system.ServiceStatus) []serviceAction {
	if !mayControl(v.Name) || slices.Contains(disruptive, decide.UnitName(v.Name)) {
		return []serviceAction{{Name: v.Name, Verb: verbReport, Added: true, Reason: "it may not listen until it is restarted"}}
	}
	return []serviceAction{{Name: v.Name, Verb: verbRestart, Added: true, Reason: "it stopped listening when it lost its unit file"}}
}

// movesSSHSocket reports whether the plan restores the port with which the socket of sshd was
// started. The next reload of systemd would close that socket, and not open the other one.
func (s *services) movesSSHSocket(v *system.ServiceStatus) bool {
	for i, it := range s.plan.host.Items {
		if it.Listens && s.plan.decided.Items[i].Verb == decide.Restore && s.startedWith(v, i) {
			return mayControl(v.Name) && !s.plan.host.Lockout
		}
	}
	return false
}

// stopWithOthers returns the actions for a service that is meant to end with a stopped unit.
// systemd does not stop a service with its trigger, so the undo does if the service loses its unit
// file. Otherwise it may be in use for other reasons, and is reported.
func (s *services) stopWithOthers(v *system.ServiceStatus, stopped func(string) bool) []serviceAction {
	stop := serviceAction{Name: v.Name, Verb: verbStop}
	stoppedTrigger := func(name string) bool { return system.IsTrigger(name) && stopped(name) }
	stoppedWhole := func(name string) bool { return !system.IsTrigger(name) && stopped(name) }
	activated := v.Condition != system.ServiceFailed && slices.ContainsFunc(v.Unit.Follows, stoppedTrigger)
	stoppedBySystemd := slices.ContainsFunc(v.Unit.Needs, stopped) || slices.ContainsFunc(v.Unit.Follows, stoppedWhole)
	switch {
	case !activated, stopped(v.Name):
	case s.losesUnit(v):
		stop.Added = true
		stop.Reason = "its unit file is removed, and the unit that activated it is stopped"
	case v.Unit.Resident && !stoppedBySystemd:
		const reason = "it keeps running, although the unit that activated it is stopped; stop it if nothing needs it"
		return []serviceAction{{Name: v.Name, Verb: verbReport, Added: true, Reason: reason}, stop}
	}
	return []serviceAction{stop}
}

// stopActivated carries out the actions of stopWithOthers, while systemd still knows how to stop
// the services. It records nothing: a trigger that comes back starts its service again.
func (t *transaction) stopActivated(ctx context.Context) {
	for _, a := range t.Actions {
		if !a.Added || a.Verb != verbStop || ctx.Err() != nil {
			continue
		}

		var err error
		if !t.opt.Check {
			err = stopUnlessGone(ctx, a.Name)
		}
		item := t.report(t.serviceEntry(wire.ChangeUnit, a.Name), outcome{err: err})
		if err == nil {
			item.Reason = a.Reason
		}
	}
}

// stopUnlessGone stops a unit. systemd refuses that for one that has ended and has no file.
func stopUnlessGone(ctx context.Context, name string) error {
	stopErr := system.Stop(ctx, name)
	if stopErr == nil {
		return nil
	}

	now, err := baseline.Read(ctx, []string{name})
	if err == nil && baseline.Find(now, name).Condition == system.ServiceAbsent {
		return nil
	}
	return stopErr
}
