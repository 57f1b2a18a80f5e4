package strategy

import (
	"context"
	"math"
	"slices"

	"volant/controller/change/lockout"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// confirmTaskID is that of no task of a playbook.
const confirmTaskID = math.MaxInt32

// updateLogins tells --revert-on-lockout what the last tasks made of the hosts' variables.
func (b *batch) updateLogins(ctx context.Context) {
	if !b.runner.opt.Lockout.On() {
		return
	}
	ctx = context.WithoutCancel(ctx)
	step := &compile.Step{Task: new(playbook.Task)}
	for _, h := range b.hosts {
		x := b.newExec(step, h, &events.Task{}, func(events.Event) {})
		var err error
		if x.Vars, err = b.vars.For(ctx, h.name, nil, nil); err == nil {
			x.UpdateLogin(ctx)
		}
	}
}

// confirmLogins disarms the hosts of --revert-on-lockout. Those that it cannot confirm, and those that
// another run has armed, fail in a task of their own. It returns the run's new code, and whether a host is locked out.
func (r *Runner) confirmLogins(ctx context.Context, code int) (_ int, lockedOut bool) {
	defer stopwatch.Begin(ctx, stopwatch.Finish, "confirming logins").End()
	failures := slices.DeleteFunc(r.opt.Lockout.Confirm(ctx), func(f lockout.Failure) bool {
		return f.Refused && (r.failed[f.Host] || r.unreachable[f.Host])
	})
	if len(failures) == 0 {
		return code, false
	}
	const name = "Confirm access (--revert-on-lockout)"
	task := &events.Task{ID: confirmTaskID, Name: name, Bare: name, Action: lockout.ConfirmAction, Args: func() string { return "" }}
	r.opt.Bus.Event(events.TaskStart{Task: task})
	for _, f := range failures {
		r.stats.Host(f.Host).Failed++
		r.failed[f.Host] = true
		lockedOut = lockedOut || !f.Refused
		result := value.DictOf("changed", false, "failed", true, "msg", f.Err.Error())
		r.opt.Bus.Event(events.Result{Host: f.Host, Task: task, Outcome: &events.Outcome{Status: events.Failed, Value: result}})
	}
	r.opt.Bus.Event(events.StepDone{Task: task, Hosts: len(failures)})
	return CodeFailed, lockedOut
}
