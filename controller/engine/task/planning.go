package task

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/change/plan"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// This file has what a task does differently while it makes a plan: it tracks which of the values
// that it reads may differ at apply, and continues where check mode cannot know.

// Collector returns the collector of the plan that the run makes; nil if it makes none.
func (r *Runner) Collector() *plan.Collector {
	c, _ := r.opt.Plan.(*plan.Collector)
	return c
}

// watch notes that a template has read a variable. host is "" for the task's own.
func (x *HostTask) watch(host, name string) {
	d, inLoop := x.localUncertainties[name]
	switch {
	case x.asAtApply && name == "ansible_check_mode":
		return
	case !inLoop || host != "":
		d = x.runner.Collector().Read(cmp.Or(host, x.Host), name)
	}
	if d.StatusOnly && !plan.TestsStatus(x.Task, x.Step.Keywords) {
		x.statusReads.AddResult(d)
		return
	}
	d.StatusOnly = false
	x.uncertainty = x.uncertainty.Or(d)
}

// planRelevance implements template.Relevance for HostTask.watch and HostTask.planSecrets.
type planRelevance struct{ task *HostTask }

// MayBeUncertain implements template.Relevance.
func (r planRelevance) MayBeUncertain(name string) bool {
	return r.task.runner.Collector().MayBeUncertain(name)
}

// SecretsRead implements template.Relevance.
func (r planRelevance) SecretsRead() int { return r.task.planSecrets().Reads() }

// SecretsVersion implements template.Relevance.
func (r planRelevance) SecretsVersion() uint64 { return r.task.planSecrets().Version() }

// takeUncertainty returns the uncertainty about what was read since the last call.
func (x *HostTask) takeUncertainty() plan.Uncertainty {
	d := x.uncertainty.Or(x.statusReads.Take())
	x.uncertainty = plan.Uncertainty{}
	return d
}

// trackUncertainty prepares the task for tracking what it reads.
func (x *HostTask) trackUncertainty() {
	if c := x.runner.Collector(); c != nil {
		x.statusReads = plan.StatusReads{}
		x.uncertainty, x.localUncertainties = plan.Uncertainty{}, c.LocalUncertainties(x.planItem(), x.Step)
	}
}

// around returns the uncertainty about whether the host reaches an item at all.
func (x *HostTask) around(it *plan.Item) plan.Uncertainty {
	if x.Rescue {
		return plan.Uncertainty{Level: plan.Unknown, Reason: plan.CaveatRescue, False: true}
	}
	around := x.runner.Collector().Around(it)
	if x.Postponed {
		return around.Or(plan.PostponedUncertainty())
	}
	return around
}

// Standbys is plan.Collector.Standbys for a task with run_once, in a run that makes a plan.
// An include has none, because each wave could then repeat its tasks.
func Standbys(x *HostTask, later []string) map[string]bool {
	it := x.planItem()
	if x.Task.Include != playbook.NotInclude || !it.MayChange() {
		return nil
	}
	return x.runner.Collector().Standbys(it, x.Step, later)
}

// newTrial returns nil unless the run makes a plan.
func (it *item) newTrial() *plan.Trial {
	if it.runner.Collector() == nil {
		return nil
	}
	it.takeUncertainty()
	t := &plan.Trial{Loop: it.loopUncertainty, When: it.around(it.planned), LoopVariables: it.localUncertainties, Rescue: it.Rescue, Step: it.Step, Strict: it.runner.strictCheck}
	t.Postponed = it.Postponed
	// A wave may divide the batches of serial differently, which only moves a handler to another
	// host.
	hold := it.runner.opt.Hold
	t.StandbyFor = hold.StandbyFor(it.planned)
	if hold == nil || !it.Task.Handler {
		t.StandbyFor = cmp.Or(t.StandbyFor, it.StandbyFor)
	}
	if t.StandbyFor != "" {
		t.When.Level, t.When.Reason, t.When.False = plan.Unknown, plan.CaveatStandby, true
	}
	t.Assumed = t.When.Level > plan.Certain
	return t
}

// condition evaluates `when`, and returns the expression that is false.
func (it *item) condition(ctx context.Context) (ok bool, at any, err error) {
	if it.try == nil {
		return it.when(ctx, it.vars, it.Step.Keywords.Conditions())
	}
	it.try.Args = it.takeUncertainty() // of delegate_to
	return it.tryConditions(ctx, it.vars, it.Step.Keywords.Conditions(), it.try)
}

// tryConditions is when for a plan: it takes an expression to hold if it may hold at apply.
func (x *HostTask) tryConditions(ctx context.Context, v *vars.Context, list []any, t *plan.Trial) (ok bool, at any, err error) {
	for i, condition := range list {
		ok, _, err = x.when(ctx, v, list[i:i+1])
		uncertainty := x.takeUncertainty()
		if !ok && uncertainty.Level > plan.Certain && strings.Contains(value.Str(condition), "ansible_check_mode") || !ok && uncertainty.Level == plan.CheckMode {
			real := v.Clone()
			real.Set("ansible_check_mode", false, false)
			ok, _, err = x.when(ctx, real, list[i:i+1])
			uncertainty, t.Guarded = uncertainty.Or(x.takeUncertainty()), true
		}
		switch settled := uncertainty.Settles(condition); {
		case ctx.Err() != nil:
			return false, condition, ctx.Err()
		case ok && settled:
		case ok, !settled, err != nil && (uncertainty.Level == plan.Predicted || t.Assumed):
			uncertainty.Level, uncertainty.False = plan.Unknown, !ok
			t.When, t.Assumed = t.When.Or(uncertainty), t.Assumed || !ok
		default:
			return false, condition, err
		}
	}
	return true, nil, nil
}

// MetaCondition evaluates the condition of a meta task. A plan does not end a play, role or host
// unless it is certain to end at apply.
func (x *HostTask) MetaCondition(ctx context.Context, v *vars.Context) (bool, error) {
	list, c := x.Step.Keywords.Conditions(), x.runner.Collector()
	if x.runner.opt.Compare != nil {
		return comparedTask{x}.metaCondition(ctx, v, list)
	}
	if c == nil {
		return x.Conditions(ctx, v, list)
	}
	if x.Rescue && x.Task.Meta() != "flush_handlers" {
		return false, nil
	}
	x.trackUncertainty()
	t := &plan.Trial{When: x.around(x.planItem())}
	ok, _, err := x.tryConditions(ctx, v, list, t)
	x.MayBeSkipped = t.When.Level > plan.Certain || c.MayFailBefore(x.Host, x.Step)
	if !ok || t.When.Level == plan.Certain || !strings.HasPrefix(x.Task.Meta(), "end_") {
		return ok, err
	}
	if !t.Assumed {
		c.PassOver(x.Host)
	}
	return false, nil
}

// startTrial decides how a plan runs an item whose arguments are rendered. It returns the result
// of one that does not run.
func (it *item) startTrial(ctx context.Context) *value.Dict {
	t, k := it.try, it.keywords
	if t == nil {
		return nil
	}
	t.Started, t.Async, t.Args = true, k.async > 0, t.Args.Or(it.takeUncertainty())
	if t.Args.Level > plan.Certain && (it.planned.MayChange() || actions.Short(it.resolved) == "set_fact") {
		t.Known = it.knownTerms(ctx)
		if t.Known.Complete(it.planned) { // the uncertainty is about a keyword such as delay
			t.Args, t.Known = plan.Uncertainty{}, nil
		}
	}
	if it.runner.opt.Actions != nil {
		_, t.Plugin = it.runner.opt.Actions(it.resolved)
	}
	switch t.Mode = plan.Decide(it.planned, t); t.Mode {
	case plan.NotAtAll:
		return value.DictOf("changed", false, "skipped", true, "skip_reason", "Not evaluated in a plan.")
	case plan.ForReal:
		k.check = false
	case plan.InCheckMode:
		if t.Args.Level == plan.CheckMode && t.Known.Check(it.planned) {
			it.args.Dict, t.Args, t.Known = t.Known.Args, plan.Uncertainty{}, nil
		}
	}
	return nil
}

// tried notes what the action said. It reports whether further attempts would be useless.
func (it *item) tried(res *value.Dict) bool {
	t := it.try
	if t == nil {
		return false
	}
	t.Content = t.Content.Or(it.takeUncertainty()).Or(it.runner.Collector().Source(it.planned))
	t.Args, t.Changed, t.Skipped = t.Args.Or(t.Content), res.Bool("changed"), res.Bool("skipped")
	plan.MarkOutput(it.planned, t, res)
	return it.runner.Collector().Unsettled(it.planned, t)
}

// judge has the plan classify an item, and returns its result: a skip if its failure is excused.
func (it *item) judge(ctx context.Context, res *value.Dict) *value.Dict {
	t, p, o := it.try, it.planned, it.out
	if t == nil || ctx.Err() != nil {
		return res
	}
	status := it.statusOf(res)
	if status == events.Unreachable && t.When.False && it.delegate != "" { // apply may never need that host
		status = events.Failed
	}
	t.Skipped = t.Skipped || t.Started && t.Mode != plan.NotAtAll && status == events.Skipped // an action may skip with an error
	late := it.takeUncertainty()
	if status == events.Failed { // else it is of changed_when and the like
		t.Args = t.Args.Or(late)
	}
	if !t.Started && status == events.Failed && p.MayChange() {
		t.Known = it.knownTerms(ctx)
		p.Module = it.resolved
	}
	t.RunOnce, t.Ignored, t.Reached = it.runsOnce(ctx), o.IgnoreErrors, it.host != nil && (it.host.sent > 0 || it.changes.ran)
	if k := it.keywords; k != nil {
		t.Notify, t.NoLog = k.notify, k.noLog
	} else if status == events.Failed {
		t.NoLog = it.Step.Keywords.Has(playbook.NoLog) && it.Step.Keywords.Value(playbook.NoLog) != false || it.runner.defaultKeywords().noLog
		t.Notify = slices.DeleteFunc(playbook.TextList(it.Step.Keywords.Value(playbook.Notify)), func(name string) bool { return strings.Contains(name, "{{") })
	}
	if at := it.position; at != nil && t.Started && (t.Changed || t.Skipped) && t.Known == nil && at.opt.label != plan.UnknownValue {
		t.Label = at.value
		if at.opt.label != nil {
			t.Label, _, _ = it.Scope(ctx, it.vars).Render(at.opt.label) // label reports the error
		}
	}
	p.Delegate, p.Shown = it.delegate, o.Shown
	p.Outcome = &events.Outcome{Status: status, Value: res, Args: it.args.Dict, Files: o.Files}
	p.Mark = it.mark(res).Or(it.labelMark(t.Label))
	if t.Started && status != events.Unreachable {
		plannedItem{it}.inspect(ctx)
	}
	v := it.runner.Collector().Judge(p, t)
	o.MayNotify, o.MayFail = v.Notify, v.MayFail
	if v.Excused == "" {
		return res
	}
	o.Err = nil
	return value.DictOf("changed", false, "skipped", true, "skip_reason", v.Excused)
}
