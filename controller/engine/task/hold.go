package task

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"volant/actions"
	"volant/controller/change/plan"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/wire"
)

// held is what Shared.Hold allows an item.
type held struct {
	decided bool
	binding *plan.Binding // nil: it must not change anything, unless free
	free    bool          // it cannot change anything
	why     string        // see plan.Hold.Allow
	refusal error
}

// alwaysActs are the actions that make their change without a module that could refuse it.
var alwaysActs = map[string]bool{"fetch": true, "raw": true, "reboot": true}

// Refused reports whether a plan refused the task or one of its items. That ends the host's run.
func (o *Outcome) Refused() bool {
	return o.refused || slices.ContainsFunc(o.Items, (*Outcome).Refused)
}

// refuse fails the item for good, whatever its action makes of the error.
func (it *item) refuse(text string) error { return it.refuseWith(nil, text) }

// refuseWith is refuse for an item that has already run. It keeps the result, so that the recap
// and the record do not hide a change.
func (it *item) refuseWith(res actions.Result, text string) error {
	if it.held.refusal == nil {
		it.held.refusal = &actions.Failure{Msg: "Refused by the plan: " + text + ".", Result: res}
		it.out.refused, it.out.IgnoreErrors = true, false
	}
	return it.held.refusal
}

func (it *item) refuseChange() error {
	return it.refuse("the task would make a change, but " + it.held.why)
}

// refuseHost refuses an item on a host that cannot be held to a plan.
func (it *item) refuseHost(why string) error {
	it.runner.opt.Hold.Unfit(it.Host, why)
	return it.refuse(why)
}

// plannedElsewhere returns the result of an item with run_once that belongs to a host outside the limit, or nil.
func (it *item) plannedElsewhere(ctx context.Context) *value.Dict {
	hold := it.runner.opt.Hold
	if hold == nil {
		return nil
	}
	if it.runner.opt.Check {
		hold.Note(it.planned, it.useKeywords().Local(ctx) && it.Step.Keywords.Has(playbook.Connection))
	}
	if readOnly, _ := compile.ReadOnly(it.Task); readOnly || !it.runsOnce(ctx) {
		return nil
	}
	host := hold.RunOnce(it.planned, it.runner.opt.Check)
	if host == "" {
		return nil
	}
	reason := "The plan runs this run_once task on " + host + ", which is outside the limit."
	register := it.Task.Keywords.Text(playbook.Register)
	if register != "" {
		without := func(places string) plan.Terms { return it.termsWithout(ctx, places) }
		it.out.ChangedEarlier = hold.ChangesOn(host, it.planned, it.runner.opt.Check, without)
	}
	effect := skippedOnceEffect(register, it.out.ChangedEarlier)
	it.warn(events.Warning{Msg: "Skipping " + value.Repr(it.Shown.Name) + ". " + reason + effect})
	return value.DictOf("changed", false, "skipped", true, "skip_reason", reason)
}

// skippedOnceEffect returns the sentences that say what a wave lacks without a run_once task.
func skippedOnceEffect(register string, changed bool) string {
	switch {
	case changed:
		return " Later tasks of this wave see " + value.Repr(register) + " as changed, without its output."
	case register != "":
		return " Later tasks of this wave see " + value.Repr(register) + " as skipped and unchanged."
	}
	return ""
}

// cannotChange reports whether the item is in check mode, or is certain to only read.
func (it *item) cannotChange() bool {
	readOnly, certain := compile.ReadOnly(it.Task)
	reads := (readOnly && certain) || actions.Question(it.resolved) || actions.Short(it.resolved) == "async_status"
	return it.keywords.check || (reads && !it.foreign)
}

// startHeld is start, unless something holds the item back.
func (it *item) startHeld(ctx context.Context, run *actions.Run) (res actions.Result, onAgent bool, err error) {
	if err := it.inputs.Missing(); err != nil {
		return nil, false, err
	}
	if err := it.requireStorage(); err != nil {
		return nil, false, err
	}
	if guard := (onceGuard{it}); guard.applies(ctx) {
		return guard.startGuarded(ctx, run)
	}
	return it.startPlanned(ctx, run)
}

// startPlanned is start for a run that may be held to a plan. An item without a binding runs too,
// since it may change nothing: its sub-tasks then have NoChange.
func (it *item) startPlanned(ctx context.Context, run *actions.Run) (res actions.Result, onAgent bool, err error) {
	hold, h := it.runner.opt.Hold, &it.held
	if hold == nil {
		return it.start(ctx, run)
	}
	if !h.decided {
		h.decided, h.free = true, it.runner.opt.Check || it.cannotChange()
		if !h.free {
			readContent := func() { _, _ = it.trial(ctx, run) } // the real run reports errors
			h.binding, h.why = hold.Allow(it.planned, readContent, func(places string) plan.Terms { return it.termsWithout(ctx, places) })
		}
	}
	if h.binding != nil && h.binding.Commit != "" {
		plannedItem{it}.pinCommit(ctx, run)
	}
	barred := !h.free && h.binding == nil
	switch {
	case barred && it.foreign:
		res, err = it.trial(ctx, run)
		if errors.As(err, new(*actions.Skip)) || err == nil && (IsChanged(res) || value.Truth(res.Lookup("skipped"))) {
			return nil, false, it.refuseChange()
		}
		if err != nil || value.Truth(res.Lookup("failed")) {
			return res, false, cmp.Or(h.refusal, err)
		}
	case barred && alwaysActs[actions.Short(it.resolved)]:
		return nil, false, it.refuseChange()
	}
	res, onAgent, err = it.start(ctx, run)
	if barred && err == nil && IsChanged(res) {
		err = it.refuseWith(res, "the task made a change that check mode did not predict, and "+h.why)
	}
	return res, onAgent, cmp.Or(h.refusal, err)
}

// trial runs the item's action in check mode.
func (it *item) trial(ctx context.Context, run *actions.Run) (actions.Result, error) {
	actual, keywords, task, check := it.keywords, *it.keywords, *run.Task, *run
	defer func() { it.keywords = actual }()
	defer it.used.sum.Store(it.used.sum.Load()) // the real run adds the same files
	keywords.check, keywords.diff, task.Check, task.Diff, task.Args = true, false, true, false, task.Args.Clone()
	it.keywords, check.Task = &keywords, &task
	res, _, err := it.start(ctx, &check)
	if res == nil {
		res = value.NewDict(0)
	}
	return res, err
}

// holdSubTask keeps a sub-task within the plan. h is connected.
func (h *managedHost) holdSubTask(t *wire.Task) error {
	hold := h.runner.opt.Hold
	if hold == nil || h.held.refusal != nil {
		return h.held.refusal
	}
	switch b := h.held.binding; {
	case h.held.free || h.keywords.check || t.Native && inspects(t):
	case t.Module == rawModule && (h.foreign || actions.Short(h.resolved) != "script"): // for a home or temporary directory
	case b == nil:
		t.NoChange = true
	case !h.foreign && hold.HasContent(b) && !hold.SameContent(b, h.planned): // it changed after the trial
		t.NoChange, h.held.why = true, plan.OtherContent
	}
	return nil
}
