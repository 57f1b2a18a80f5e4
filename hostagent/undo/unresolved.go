package undo

import (
	"context"
	"slices"
	"time"

	"volant/hostagent/baseline"
	"volant/hostagent/baseline/sites"
	"volant/hostagent/undo/system"
)

// unresolved is what was still wrong with services when an undo ended. It was found by way of the
// files that the undo restored, so a repetition, which restores none, would not find it again.
// Each repetition examines these services anew.
type unresolved struct {
	// Down are the services that did not pass the check.
	Down []baseline.Expected `cbor:"1,keyasint,omitempty"`
	// Actions are those that were left out or failed, of services that kept running.
	Actions []serviceAction `cbor:"2,keyasint,omitempty"`
	// Differing are the services that listened on other addresses than before the run.
	Differing []baseline.Reloaded `cbor:"3,keyasint,omitempty"`
	// Time is when the Actions were last found to be outstanding, in Unix nanoseconds.
	Time int64 `cbor:"4,keyasint,omitempty"`
	// Sites are those that answered with a server error, or not at all.
	Sites []sites.Site `cbor:"5,keyasint,omitempty"`
}

func (u *unresolved) empty() bool {
	return len(u.Down)+len(u.Actions)+len(u.Differing)+len(u.Sites) == 0
}

// outstanding returns the Actions whose services still have the same process, unless one of the
// planned actions takes care of that.
func (u *unresolved) outstanding(services []system.ServiceStatus, planned []serviceAction) []serviceAction {
	return slices.DeleteFunc(slices.Clone(u.Actions), func(a serviceAction) bool {
		v := baseline.Find(services, a.Name)
		sameProcess := hasProcess(v) && !v.Unit.Started.After(time.Unix(0, u.Time))
		installedAgain := a.Verb == verbStop && v.Unit.File != "" && !missing(v.Unit.File)
		return !sameProcess || installedAgain || hasAction(planned, a.Name, a.Verb, verbStart, verbRestart, verbStop, verbRemove)
	})
}

func hasProcess(v *system.ServiceStatus) bool {
	return v.Up() || v.Condition == system.ServiceChanging
}

// settles reports whether the unresolved state of a service is not to be examined. Either the undo
// stops it, or this is a preview of an undo that has it load its files.
func (t *transaction) settles(name string) bool {
	return t.does(name, verbStop, verbRemove) || (t.opt.Check && t.does(name, verbStart, verbRestart, verbReload))
}

// checkUnresolved adds the failures of the services that an earlier undo left down and that still
// do not work. A preview does so too.
func (t *transaction) checkUnresolved(ctx context.Context) {
	var expected []baseline.Expected
	for _, s := range t.Unresolved.Down {
		if failureOf(t.Failures, s.Name) != nil || t.settles(s.Name) {
			continue
		}
		if !s.Unmanaged {
			t.services.add(ctx, s.Name)
			if v := baseline.Find(t.services.list, s.Name); v.Condition == system.ServiceAbsent || t.services.retired(v) {
				continue
			}
		}

		s.Worked = false
		s.Started = false
		expected = append(expected, s)
	}

	// They have had time to start.
	c := baseline.Check{Expected: expected, BeforeRun: t.h.beforeRun(), Settle: t.store.settle, Patience: t.store.settle, Read: baseline.Reader(expected)}
	t.Failures = append(t.Failures, failuresOf(ctx, &c)...)
}

// leftDown reports whether an earlier undo ended with a service that did not work.
func (t *transaction) leftDown(name string) bool {
	return slices.ContainsFunc(t.Unresolved.Down, func(s baseline.Expected) bool { return s.Name == name })
}

// noteDown makes the services that have a failure the unresolved ones that are down.
func (t *transaction) noteDown(failures []baseline.Failure) {
	known := slices.Concat(t.Unresolved.Down, t.Expected) // the first have the ports that were lost
	t.Unresolved.Down = nil
	for _, s := range known {
		if failureOf(failures, s.Name) != nil && !t.leftDown(s.Name) {
			t.Unresolved.Down = append(t.Unresolved.Down, s)
		}
	}
}

// noteOutstanding notes the actions that the undo added but has not achieved. Those of the run
// itself are in its log and in the dueFile.
func (t *transaction) noteOutstanding(ctx context.Context) {
	t.Unresolved.Actions = nil
	t.Unresolved.Time = time.Now().UnixNano()
	for _, a := range t.Actions {
		succeeded := a.loads() && failureOf(t.Failures, a.Name) == nil
		if t.opt.Check || !a.Added || succeeded {
			continue
		}
		if now, err := baseline.Read(ctx, []string{a.Name}); err != nil || hasProcess(baseline.Find(now, a.Name)) {
			t.Unresolved.Actions = append(t.Unresolved.Actions, a)
		}
	}
}
