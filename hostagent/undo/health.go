package undo

import (
	"context"
	"slices"

	"volant/hostagent/baseline"
	"volant/hostagent/baseline/sites"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// healthMatters reports whether the host may be left alone for a change that cannot be reversed.
func (t *transaction) healthMatters() bool {
	h := &t.plan.host
	if h.Override || h.Unhealthy || h.Lockout || h.Begun {
		return false
	}
	ofOtherStore := slices.ContainsFunc(t.req.Keep, func(it wire.UndoItem) bool { return it.Cause == wire.CauseIrreversible })
	own := slices.ContainsFunc(h.Items, func(it decide.Item) bool { return !it.Done && !it.Kept && it.Has(wire.CauseIrreversible) })
	return own || ofOtherStore || h.Irreversible
}

// isUnhealthy reports whether a service that ran before the run is down or keeps crashing, or a web
// site answers with a server error.
func (t *transaction) isUnhealthy(ctx context.Context) bool {
	s := t.services
	working := baseline.Working(ctx, s.list)
	for i := range s.list {
		if v := &s.list[i]; !baseline.Find(working, v.Name).Up() && s.shouldRun(ctx, v) {
			return true
		}
	}
	if !t.asksSites() {
		return false
	}

	var running []string
	for _, v := range working {
		running = append(running, v.Name)
	}
	// A port that gives no answer may not be that of a web site.
	answers := sites.Check{NoMaintenance: true}.Failing(ctx, t.store.findSites(running))
	return slices.ContainsFunc(answers, func(a sites.Answer) bool { return a.Status != 0 })
}

// shouldRun reports whether a service that does not work ran before the run, and nobody has stopped
// it on purpose.
func (s *services) shouldRun(ctx context.Context, v *system.ServiceStatus) bool {
	if v.Temporary || v.Unmanaged || !s.ranBefore(v) || s.retired(v) {
		return false
	}
	if v.Condition != system.ServiceStopped {
		return v.Condition != system.ServiceAbsent
	}

	stoppedByTask := slices.ContainsFunc(s.plan.host.Items, func(it decide.Item) bool {
		return it.Kind == wire.ChangeUnit && v.Is(it.Name) && !it.Cycled
	})
	expected, _ := s.judgeDown(ctx, v)
	return expected && !stoppedByTask
}
