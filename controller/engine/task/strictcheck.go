package task

import (
	"fmt"
	"path/filepath"

	"volant/controller/change/plan"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// enforceCheckMode puts an item back in check mode if its keywords turn that off, in a run that
// must change nothing. It returns true if the item must not run.
func (it *item) enforceCheckMode(f *keywords) (skip bool) {
	if t := it.try; t != nil { // startTrial decides
		t.Forced, f.check = !f.check, true
		if it.uncertainty.Level == plan.CheckMode { // as in ignore_errors
			it.takeUncertainty()
		}
	}
	if f.check || !it.runner.readOnlyCheck {
		return false
	}
	readOnly, certain := compile.ReadOnly(it.Task)
	f.check = !readOnly || !certain // a module that only reads does the same in check mode
	if !it.runner.strictCheck {
		it.heldInCheck = !readOnly
		return false
	}
	it.out.NotEvaluated = !readOnly
	return !readOnly
}

// releaseReader lets an item with heldInCheck run for real if its rendered arguments show that it
// only reads. It skips any other one that check mode cannot run: the made-up result of a command
// would let later tasks find the host in sync.
func (it *item) releaseReader() {
	if !it.heldInCheck {
		return
	}
	k, kw, names := it.keywords, it.Step.Keywords, it.runner.opt.Names
	environment := value.NewDict(len(k.environment))
	for _, variable := range k.environment {
		environment.Set(variable.Name, variable.Value)
	}
	if !plan.RunsInCheck(it.Task, kw, it.args.Dict, environment, names) {
		it.out.NotEvaluated = k.async > 0 || compile.LacksCheckMode(names, it.Task, kw)
		return
	}
	shown := *it.out.Shown
	k.check, shown.Check = false, false
	it.out.Shown = &shown
}

// CheckModeOf returns what finds the tasks that a check run cannot evaluate.
func CheckModeOf(opt Shared) compile.CheckMode {
	mode := compile.CheckMode{Names: opt.Names, Strict: opt.Config.Bool("VOLANT_STRICT_CHECK")}
	if opt.Config.ReadOnlyCheck() && opt.Plan == nil {
		mode.RunsInCheck = func(t *playbook.Task, kw playbook.Keywords) bool {
			return plan.RunsInCheck(t, kw, t.Args, nil, opt.Names)
		}
	}
	return mode
}

// notEvaluated returns the result of an item that is skipped although it has `check_mode: false`.
func (x *HostTask) notEvaluated() *value.Dict {
	at := x.Task.Pos
	if at.IsZero() {
		at = x.Step.Keywords.PosOf(playbook.CheckMode)
	}
	reason := compile.MayChangeReason
	if x.runner.strictCheck {
		reason = compile.NotEvaluatedReason
	} else if plan.MayDeclareReading(x.Task) {
		reason += " " + compile.ReaderAdvice
	}
	x.warn(events.Warning{Msg: fmt.Sprintf("%s (%s:%d)", reason, filepath.Base(at.File), at.Line)})
	result := value.DictOf("changed", false, "skipped", true, "not_evaluated", true, "skip_reason", reason)
	if playbook.Is(x.Task.ActionName(), "tempfile") {
		result.Set("path", missingTempfile)
	}
	return result
}

// missingTempfile is the path in the result of a skipped tempfile, without which the first task
// that names it would end the check. A real one would stay on the host after every check, since
// the task that removes it does not run either.
const missingTempfile = "/nonexistent/tempfile"
