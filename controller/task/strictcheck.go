package task

import (
	"fmt"
	"path/filepath"

	"volant/controller/change/plan"
	"volant/controller/events"
	"volant/controller/lang/compile"
	"volant/controller/lang/playbook"
	"volant/internal/py/value"
)

// enforceCheckMode applies strict_check to an item whose keywords turn check mode off. It
// returns true if the item must not run.
func (it *item) enforceCheckMode(f *keywords) (skip bool) {
	if t := it.try; t != nil { // startTrial decides
		t.Forced, f.check = !f.check, true
		if it.uncertainty.Level == plan.CheckMode { // as in ignore_errors
			it.takeUncertainty()
		}
	}
	if f.check || !it.runner.strictCheck {
		return false
	}
	readOnly, certain := compile.ReadOnly(it.Task)
	f.check = !readOnly || !certain // a module that only reads does the same in check mode
	it.out.NotEvaluated = !readOnly
	return !readOnly
}

// notEvaluated returns the result of an item that strict_check skips.
func (x *HostTask) notEvaluated() *value.Dict {
	at := x.Task.Pos
	if at.IsZero() {
		at = x.Step.Keywords.PosOf(playbook.CheckMode)
	}
	x.warn(events.Warning{Msg: fmt.Sprintf("%s (%s:%d)", compile.NotEvaluatedReason, filepath.Base(at.File), at.Line)})
	return value.DictOf("changed", false, "skipped", true, "not_evaluated", true, "skip_reason", compile.NotEvaluatedReason)
}
