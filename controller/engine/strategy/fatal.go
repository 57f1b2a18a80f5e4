package strategy

import (
	"context"
	"slices"

	"volant/controller/engine/task"
	"volant/controller/project/compat"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// anyErrorsFatal returns the keyword's value for a task, which the first host of the group
// decides. first has that host's variables.
func (b *batch) anyErrorsFatal(ctx context.Context, first *task.HostTask, group []*host) (bool, error) {
	step := first.Step
	raw, set := step.Keywords.Get(playbook.AnyErrorsFatal)
	if !set {
		return b.runner.opt.Config.Bool("ANY_ERRORS_FATAL"), nil
	}
	if !playbook.MaybeTemplate(raw) || !b.runner.opt.Behavior.Has(compat.AnyErrorsFatalRendered) {
		return value.Truth(raw), nil
	}
	v, _, err := first.Scope(ctx, first.Vars).Render(raw)
	if err != nil {
		return false, err
	}
	for _, h := range group[1:] {
		vars, err := b.vars.For(ctx, h.name, step.Task, nil)
		if err != nil {
			return false, err
		}
		other, _, err := b.newExec(step, h, nil, func(events.Event) {}).Scope(ctx, vars).Render(raw)
		if err != nil {
			return false, err
		}
		if !value.Equal(v, other) {
			b.runner.tasks.Report().Warning(usererr.New(usererr.Generic, step.Task.Pos,
				"The value of any_errors_fatal changed on a subsequent host and will be ignored.").
				WithHelp("The value of any_errors_fatal must not change between hosts for the same task."))
			break
		}
	}
	return v != value.Omit && value.Truth(v), nil
}

// errorsIgnored reports whether ignore_errors keeps a failure from stopping the other hosts.
func (b *batch) errorsIgnored(step *compile.Step, done []finished) bool {
	stops := func(f finished) bool {
		return f.unreachable || (f.failed && !f.ignoreErrors)
	}
	if b.runner.opt.Compare != nil && !slices.ContainsFunc(done, stops) { // it ignores what no block rescues
		return true
	}
	raw := step.Keywords.Value(playbook.IgnoreErrors)
	if _, literal := raw.(bool); literal || !b.runner.opt.Behavior.Has(compat.AnyErrorsFatalRendered) {
		return value.Truth(raw)
	}
	return !slices.ContainsFunc(done, func(f finished) bool { return !f.ignoreErrors })
}
