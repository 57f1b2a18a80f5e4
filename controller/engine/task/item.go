package task

import (
	"context"
	"fmt"
	"time"

	"volant/actions"
	"volant/controller/change/plan"
	"volant/controller/inspect/compare/evidence"
	"volant/controller/link/reach"
	"volant/controller/project/compat"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// item is one item of a task's loop, or the task itself without one.
type item struct {
	*HostTask
	vars     *vars.Context // of the host, the item's on top
	connVars *vars.Context // connection variables: the delegate's when delegated
	keywords *keywords
	action   string
	resolved string
	delegate string
	out      *Outcome
	args     template.Args
	raw      *value.Dict          // arguments before rendering
	names    map[string]value.Pos // of set_fact: where names that were templates are written
	host     *managedHost
	index    uint32    // of a loop, from 1
	position *loopItem // nil without a loop
	attempt  uint32
	// connUntrusted: user, connection or become options were made of text that a
	// managed host sent.
	connUntrusted bool
	// delegateChosen: a managed host named the delegate, which is not in the inventory.
	delegateChosen bool
	// untrusted: the loop's item holds text that a managed host sent.
	untrusted bool
	reach     *reach.Host // how the host is reached; see reached
	used      inputFiles
	changes   itemChanges
	foreign   bool       // the action is a plugin in Python
	planned   *plan.Item // nil without Shared.Plan
	held      held
	try       *plan.Trial // nil unless the run makes a plan

	stopped       error // why a plan or strict check has skipped the action; see readOnlyItem
	heldInCheck   bool  // it has `check_mode: false`, which applies only if releaseReader agrees
	withoutAgent  bool  // admitToExecutor is running
	ranInExecutor bool  // ansible-core has run the action
	conditionErr  error // of changed_when or failed_when, which the result has only as text
}

// runItem runs one item of the task's loop, or the task itself if it has none. It
// returns an outcome, also if the item fails. at is nil without a loop.
func (x *HostTask) runItem(ctx context.Context, v *vars.Context, at *loopItem) *Outcome {
	it := &item{HostTask: x, vars: v, out: &Outcome{Shown: x.Shown}, position: at}
	if at != nil {
		it.index, it.untrusted = uint32(at.index+1), at.untrusted
	}
	x.readers.beginItem()
	it.takeRawKeywords()
	it.planned = x.planItem()
	if it.planned != nil {
		it.planned.ModuleFile = it.moduleFile
	}
	it.try = it.newTrial()
	begin := time.Now()
	x.progress.running = true
	res, err := it.run(ctx)
	x.progress.running = false
	if res != nil && err == nil {
		x.takeWarnings(res)
		if block := x.normalize(res); block != nil {
			it.out.Err = block
		}
	}
	if err != nil {
		res, it.out.Err = x.failedDict(err)
		x.takeWarnings(res)
	}
	it.noteOwnSecrets(res)
	it.noteEnclosure(res)
	res = it.judge(ctx, res)
	o := it.out
	if x.has(compat.UniformResults) {
		completeKeys(res)
	}
	if o.Value != res {
		it.recordResult(ctx, res)
	}
	o.Args = it.args.Dict
	if it.keywords != nil && it.keywords.templated != nil {
		o.Keywords = it.keywords
	}
	x.noLog(ctx, it)
	failedItem{it}.addSuggestion()
	x.putWarnings(o)
	o.Status = x.statusOf(res)
	o.Mark = it.mark(res)
	it.noteMarkedFile()
	x.runner.passOnMark(x.Task, o, x.readers.current)
	it.recordChanges(res, o.Status)
	if tracker := x.runner.opt.Managed; tracker != nil && it.host != nil {
		it.noteManaged(ctx, tracker, res, o.Status)
	}
	if collector := x.runner.opt.Updates; collector != nil && it.host != nil {
		noteReached(it, collector, o.Status)
	}
	it.afterPlanned()
	o.Planned = it.listed(ctx)
	o.UntrustedArgs = it.args.Marked
	o.Untrusted, o.UntrustedAnswer = it.marked(), it.untrustedAnswer
	if in := x.runner.opt.Inputs; in != nil && o.Status == events.OK {
		o.Input = it.input(in)
		o.Target = in.target(actions.Short(it.resolved), it.delegate, it.args.Dict, it.used.opened)
		o.Kept = it.keptFile(res)
	}
	o.OnlyRestarts = o.Status == events.OK && onlyRestarts(it.resolved, it.args.Dict, res)
	if x.runner.opt.Explain && o.Status == events.OK {
		o.ChangedBy = it.changedBy(ctx, res)
	}
	comparedItem{it}.noteEnd(ctx)
	o.Timing.Total = time.Since(begin)
	return o
}

// recordResult makes res the item's result, which its later expressions can read.
func (it *item) recordResult(ctx context.Context, res *value.Dict) {
	it.out.Value, it.out.Untrusted = res, it.marked()
	it.record(it.out, it.vars)
	it.setRegistered(it.vars, it.out)
	if it.position != nil && it.has(compat.LabelBeforeFacts) {
		it.label(ctx, it.vars, it.position, res)
	}
}

// marked reports whether a managed host influenced the item's result, which
// also tells its arguments and which item of the loop it is.
func (it *item) marked() bool { return it.untrustedAnswer || it.untrusted || len(it.args.Marked) > 0 }

// takeRawKeywords takes the keywords that matter to a failed item as they are
// written: they hold until the item gets as far as rendering them.
func (it *item) takeRawKeywords() {
	kw := it.Step.Keywords
	it.out.IgnoreErrors = value.Truth(kw.Value(playbook.IgnoreErrors))
	it.out.IgnoreUnreachable = value.Truth(kw.Value(playbook.IgnoreUnreachable))
	if it.has(compat.IgnoreNeedsBoolean) {
		it.out.IgnoreErrors = kw.Value(playbook.IgnoreErrors) == true
		it.out.IgnoreUnreachable = kw.Value(playbook.IgnoreUnreachable) == true
	}
	it.out.RunOnce = value.Truth(kw.Value(playbook.RunOnce))
	if d := kw.Value(playbook.DelegateTo); value.Truth(d) {
		ev := *it.out.Shown
		ev.DelegateTo = value.Str(d)
		it.out.Shown = &ev
	}
}

// noLog marks the result of an item that must not be shown.
func (x *HostTask) noLog(ctx context.Context, it *item) {
	hide := false
	switch {
	case it.keywords != nil:
		hide = it.keywords.noLog
	default:
		// The item ended before its keywords were known: this one alone.
		if k := x.Step.Keywords.Setting(playbook.NoLog); k != nil && k.Value != nil {
			v, err := keyword(x.Scope(ctx, it.vars), k)
			if err != nil {
				v = true
				x.warn(events.Warning{Msg: "Invalid no_log value for task, output will be masked.", Cause: err})
			}
			hide, _ = v.(bool)
		} else {
			d := x.runner.defaultKeywords()
			hide = d.noLog
		}
	}
	if hide {
		it.out.Value.Set("_ansible_no_log", true)
	}
	if it.out.Shown.NoLog != hide {
		ev := *it.out.Shown
		ev.NoLog = hide
		it.out.Shown = &ev
	}
}

// run finds the host that the item runs on, evaluates `when`, renders keywords and
// arguments, and runs the action. An error fails the item.
func (it *item) run(ctx context.Context) (*value.Dict, error) {
	it.reads.enter(evidence.Keywords)
	delegateErr := it.delegation(ctx)
	if delegateErr != nil && (it.has(compat.DelegateMustBeDefined) || !usererr.Is(delegateErr, usererr.Undefined)) {
		return nil, delegateErr
	}
	it.addConnectionVars(ctx)
	it.reads.enter(evidence.Condition)
	ok, at, err := it.condition(ctx)
	if ok {
		it.reads.enter(evidence.Keywords)
	}
	if err != nil && it.has(compat.ConditionResults) && !isCancel(ctx, err) {
		err = conditionError("when", err)
	}
	switch {
	case err != nil && it.loopErr != nil && it.has(compat.ConditionResults):
		it.Report().Error(err)
		return nil, it.loopErr
	case err != nil && it.loopErr != nil:
		it.Verbose(1, usererr.Brief(err))
		return nil, it.loopErr
	case err != nil:
		return nil, err
	case !ok:
		return value.DictOf("changed", false, "skipped", true, "skip_reason", "Conditional result was False", "false_condition", plain(at)), nil
	case it.loopErr != nil:
		return nil, it.loopErr
	case delegateErr != nil:
		return nil, delegateErr
	}
	if err := it.validate(ctx); err != nil {
		return nil, err
	}
	it.releaseReader()
	comparedItem{it}.noteCall(ctx)
	if it.out.NotEvaluated {
		noteNotEvaluated(it)
		return it.notEvaluated(), nil
	}
	if err := it.beforePlanned(); err != nil {
		return nil, err
	}
	if res := it.plannedElsewhere(ctx); res != nil {
		return res, nil
	}
	if res := it.startTrial(ctx); res != nil {
		return res, nil
	}
	switch it.Task.Include {
	case playbook.IncludeTasks:
		args := it.args.Dict.Clone()
		file, ok := args.Get("_raw_params")
		args.Delete("_raw_params")
		if !ok || !value.Truth(file) {
			return value.DictOf("failed", true, "msg", "No include file was specified to the include"), nil
		}
		if err := it.mayRead("_raw_params", value.Str(file)); err != nil {
			return nil, err
		}
		it.out.Include = &Include{File: value.Str(file), Args: args}
		return it.included("include", file, "include_args", args), nil
	case playbook.IncludeRole:
		if _, err := it.Task.RoleOptions(it.args.Dict); err != nil {
			return nil, err
		}
		for arg := range it.args.Marked {
			if v, _ := it.args.Dict.Str(arg); arg != "apply" && v != "" {
				if err := it.mayRead(arg, v); err != nil {
					return nil, err
				}
			}
		}
		it.out.Include = &Include{Args: it.args.Dict}
		return it.included("include_args", it.args.Dict), nil
	}
	return it.attempts(ctx)
}

// included is the result of an include, made of keys and values that say what it includes.
func (x *HostTask) included(kv ...any) *value.Dict {
	if x.has(compat.UniformResults) {
		return value.NewDict(2)
	}
	return value.DictOf(kv...)
}

// plain is an operator's text as data.
func plain(v any) any {
	if t, ok := v.(*value.Template); ok {
		return t.Text
	}
	return v
}

// delegation finds the host the item works on.
func (it *item) delegation(ctx context.Context) error {
	it.connVars = it.vars
	k := it.Step.Keywords.Setting(playbook.DelegateTo)
	if k == nil || k.Value == nil || !value.Truth(k.Value) && !it.has(compat.EmptyDelegateFails) {
		return nil
	}
	v, marked, err := it.Scope(ctx, it.vars).Render(k.Value)
	if err != nil {
		return err
	}
	if v == value.Omit {
		ev := *it.out.Shown
		ev.DelegateTo = ""
		it.out.Shown = &ev
		return nil
	}
	if !value.Truth(v) {
		return fmt.Errorf("Empty hostname produced from delegate_to: \"%s\"", value.Str(k.Value)) //nolint:staticcheck // shown to users
	}
	name, ok := value.Text(v)
	if !ok {
		return fmt.Errorf("expected string or bytes-like object, got '%s'", value.TypeName(v))
	}
	it.delegate = name
	if known, ok := it.vars.Named(name); ok {
		name = known
	} else {
		it.delegateChosen = marked
	}
	cv, err := it.playVars.ForReader(ctx, it.inputs, name, it.Task, it.Step.Keywords.Value(playbook.Environment))
	if err != nil {
		return err
	}
	cv.ShowAs(it.Host)
	it.connVars = cv
	delegate := it.delegate
	it.vars.SetLazy("ansible_delegated_vars", true, func() any { return value.DictOf(delegate, it.delegateVars(ctx)) })
	it.out.Delegate = delegate
	ev := *it.out.Shown
	ev.DelegateTo = delegate
	it.out.Shown = &ev
	return nil
}

// validate renders the task's keywords and arguments.
func (it *item) validate(ctx context.Context) error {
	s := it.Scope(ctx, it.vars)
	it.action, it.resolved = it.Task.ActionName(), it.Task.Resolved
	facts := actions.Short(it.resolved) == "gather_facts" || actions.Short(it.resolved) == "setup"
	f, failed, err := it.runner.renderKeywords(s, it.Task, it.Step.Keywords, facts)
	if err != nil {
		// ansible-core renders keywords in the order of their constants.
		if k := it.Step.Keywords.Setting(playbook.IgnoreErrors); k != nil && failed > k.Key && it.has(compat.IgnoreNeedsBoolean) {
			v, _ := keyword(s, k)
			it.out.IgnoreErrors = v == true
		}
		return err
	}
	it.keywords = f
	it.warnNotTemplatable()
	comparedItem{it}.noteKeywords()
	f.warnOfEnvironment(it.HostTask)
	skip := it.enforceCheckMode(f)
	skip = skip && it.runner.opt.Compare == nil // its arguments are compared
	it.out.IgnoreErrors, it.out.IgnoreUnreachable = f.ignoreErrors, f.ignoreUnreachable
	it.out.RunOnce, it.out.DelegateFacts = f.runOnce, f.delegateFacts
	if was := it.out.Shown; was.Check != f.check || was.Diff != f.diff || was.NoLog != f.noLog || was.IgnoreUnreachable != f.ignoreUnreachable {
		ev := *was
		ev.Check, ev.Diff, ev.NoLog, ev.IgnoreUnreachable = f.check, f.diff, f.noLog, f.ignoreUnreachable
		it.out.Shown = &ev
	}
	if skip { // its arguments may need the results of other skipped tasks
		return nil
	}
	it.reads.enter(evidence.Arguments)
	err = it.renderArgs(ctx, s)
	it.connUntrusted = it.connUntrusted || s.Saw()
	return err
}
