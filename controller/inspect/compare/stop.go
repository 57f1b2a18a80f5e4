package compare

import (
	"slices"

	"volant/controller/inspect/compare/evidence"
	"volant/internal/py/value"
)

// A task that fails under one engine only keeps that engine from later tasks, so those are not the
// same even if the check runs match. That holds for all hosts, because a failure can end the play
// or the playbook. It also holds in a block, because the rescue section can fail too.

// noteStop notes a task after which a real run may stop under one engine only.
func (s *state) noteStop(r *record) {
	if s.firstStop == nil {
		s.firstStop = r
	}
}

// mayStopBefore reports whether only one engine may reach a task in a real run.
func (s *state) mayStopBefore(r *record, v *view) bool {
	first := s.firstStop
	if first == nil {
		return false
	}
	sameTask := r.place == first.place && r.repetition == first.repetition
	return !sameTask || v.hasKeyword("serial") // the hosts of a batch all begin the task
}

// mayStopOne reports whether a task that both engines have reached may stop only one in a real run.
// own is the uncertainty about its result, and w has its mismatches.
func (c *comparison) mayStopOne(r *record, ansible, volant *view, in inputs, own uncertainty, w *walker) bool {
	uncertainInputs := in.all().level > certain
	failsForReal := r.onController() && volant.status == "failed"
	uncertainResult := own.level > certain && !failsForReal
	mayNotifyLater := volant.hasKeyword("notify") && volant.status != "changed"
	if mayNotifyLater && (uncertainInputs || uncertainResult) { // so the handler was not compared
		return true
	}
	if ansible.ignoresErrors() && volant.ignoresErrors() && in.byStage[evidence.Keywords].level == certain {
		return false
	}
	hasRunInFull := volant.exact && ansible.gap() == noGap && volant.gap() == noGap
	switch {
	case uncertainInputs, ansible.unreadable, volant.unreadable:
		return true
	case len(w.found) > 0 && !hasRunInFull:
		return true
	case uncertainResult && (c.state.testsResult[r.place] || volant.all.Bool("rescuable")):
		return true
	}
	return c.state.meetsDivergence(r, volant) || c.intendedDifference(r, volant) != noGap
}

// ignoresErrors reports whether every item has ignore_errors.
func (v *view) ignoresErrors() bool {
	return len(v.endings) > 0 && !slices.ContainsFunc(v.endings, func(e ending) bool {
		return !value.Truth(dict(e.call.Lookup("keywords")).Lookup("ignore_errors"))
	})
}
