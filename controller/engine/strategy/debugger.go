package strategy

import (
	"context"
	"errors"
	"io"
	"strings"

	"volant/controller/engine/task"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// ErrQuit ends a run that the operator quit in the task debugger.
var ErrQuit = errors.New("User interrupted execution") //nolint:staticcheck // shown to users

// wantsDebugger reports whether the operator is asked about a task's outcome.
func (b *batch) wantsDebugger(j *running, o *task.Outcome) bool {
	cfg := b.runner.opt.Config
	ignored := o.IgnoreErrors && cfg.Bool("TASK_DEBUGGER_IGNORE_ERRORS")
	failed := o.Status == events.Failed && !ignored
	switch j.step.Keywords.Text(playbook.Debugger) {
	case "always":
		return true
	case "never":
		return false
	case "on_failed":
		if failed {
			return true
		}
	case "on_unreachable":
		if o.Status == events.Unreachable {
			return true
		}
	case "on_skipped":
		if o.Status == events.Skipped {
			return true
		}
	}
	return b.debugsFailures() && (failed || o.Status == events.Unreachable)
}

// debugsFailures reports whether the debugger is on for tasks without the keyword.
func (b *batch) debugsFailures() bool {
	strategy := strings.TrimPrefix(strings.TrimPrefix(b.strategy, "ansible.builtin."), "ansible.legacy.")
	return strategy == "debug" || b.runner.opt.Config.Bool("ENABLE_TASK_DEBUGGER")
}

// completeWithDebugger is apply with the operator asked what to do; redo says that
// the task runs again on the host as if it had not run.
func (b *batch) completeWithDebugger(ctx context.Context, j *running, o *task.Outcome) (redo bool, err error) {
	counts := b.runner.stats.Host(j.h.name)
	before := *counts
	if o.Status == events.OK {
		err = b.apply(j, o) // what it leaves does not hinder another try
	} else {
		b.runner.opt.Bus.Event(events.Result{Host: j.h.name, Task: o.Shown, IgnoreErrors: o.IgnoreErrors, Outcome: &o.Outcome})
		o.Announced = true
	}
	if err == nil {
		redo, err = debugger{b, j, o}.interact(ctx)
	}
	switch {
	case err != nil:
	case redo:
		*counts = before
	case o.Status != events.OK:
		err = b.apply(j, o)
	}
	return redo, err
}

// debugger is the task debugger, stopped at the outcome of a task on one host.
type debugger struct {
	batch   *batch
	job     *running
	outcome *task.Outcome
}

// interact reads commands until one of them ends the debugger.
func (d debugger) interact(ctx context.Context) (redo bool, err error) {
	tell := events.Reporter{To: d.batch.runner.opt.Bus, Host: d.job.h.name, Task: d.job.task}
	t := d.job.step.Task
	name := "TASK: " + t.Title(t.RawName(), true)
	prompt := "[" + d.job.h.name + "] " + name + " (debug)> "
	if d.batch.runner.opt.Line == nil {
		tell.Print(prompt + ErrQuit.Error())
		return false, ErrQuit
	}
	for {
		line, err := d.batch.runner.opt.Line(ctx, prompt)
		if errors.Is(err, io.EOF) {
			err = nil
			if line == "" {
				line = "q"
			}
		}
		if err != nil {
			return false, err
		}
		command, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch command {
		case "":
		case "c", "continue":
			return false, nil
		case "r", "redo":
			return true, nil
		case "q", "quit":
			tell.Print(ErrQuit.Error())
			return false, ErrQuit
		case "p", "pprint":
			if rest = strings.TrimSpace(rest); rest == "task" {
				tell.Print(name)
				continue
			}
			v, err := d.inspect(ctx, rest)
			if err != nil {
				tell.Print("***" + usererr.Brief(err))
				continue
			}
			tell.Print(value.Repr(v))
		case "u", "update_task":
			if d.job.edits != nil {
				d.job.edits = &task.Edits{Vars: d.job.edits.Vars}
			}
		default:
			ok, err := d.edit(ctx, line)
			switch {
			case err != nil:
				tell.Print("***" + usererr.Brief(err))
			case !ok:
				tell.Print("***unknown command " + command + ": p EXPRESSION (Jinja, over host, result, task and task_vars), " +
					"task.args[KEY] = EXPRESSION, task_vars[KEY] = EXPRESSION, u(pdate_task), c(ontinue), r(edo), q(uit)")
			}
		}
	}
}

// inspect evaluates an expression over the task and its outcome.
func (d debugger) inspect(ctx context.Context, expr string) (any, error) {
	x := d.batch.newExec(d.job.step, d.job.h, d.outcome.Shown, func(events.Event) {})
	v, err := d.batch.vars.For(ctx, d.job.h.name, d.job.step.Task, d.job.step.Keywords.Value(playbook.Environment))
	if err != nil {
		return nil, err
	}
	d.job.edits.Apply(v)
	all := v.Clone()
	v.SetLazy("task_vars", true, func() any { return all.All() })
	v.Set("result", events.StripInternal(d.outcome.Value), true)
	v.Set("host", d.job.h.name, false)
	v.Set("task", value.DictOf("name", d.job.step.Task.RawName(), "action", d.job.step.Task.ActionName(), "args", d.job.edits.ArgsOf(d.job.step.Task)), false)
	out, _, err := x.Scope(ctx, v).Expression(value.NewTemplate(expr, value.Pos{}))
	return out, err
}

// assignment is what an operator may write to change a task: Python's
// assignment to an item of the arguments or of the variables.
var assignment = lazyregexp.New(`^(task\.args|task_vars)\[([^\[\]]+)\]\s*=\s*([^=].*)$`)

// quoted matches a plain string literal. The operator wrote it, so it is a template.
var quoted = lazyregexp.New(`^(?:'[^'\\]*'|"[^"\\]*")$`)

// edit carries out a line that is an assignment; ok says that it is one.
func (d debugger) edit(ctx context.Context, line string) (ok bool, err error) {
	m := assignment.FindStringSubmatch(strings.TrimSpace(line))
	if m == nil {
		return false, nil
	}
	key, err := d.inspect(ctx, m[2])
	if err != nil {
		return true, err
	}
	var val any
	if quoted.MatchString(m[3]) {
		val = value.NewTemplate(m[3][1:len(m[3])-1], value.Pos{})
	} else if val, err = d.inspect(ctx, m[3]); err != nil {
		return true, err
	}
	next := task.Edits{}
	if d.job.edits != nil {
		next = *d.job.edits
	}
	if m[1] == "task_vars" {
		next.Vars = with(next.Vars, key, val)
	} else {
		next.Args = with(d.job.edits.ArgsOf(d.job.step.Task), key, val)
	}
	d.job.edits = &next
	return true, nil
}

// with is a copy of d, which may be nil, with one more entry.
func with(d *value.Dict, key, val any) *value.Dict {
	out := value.NewDict(1)
	if d != nil {
		out = d.Clone()
		out.Places = d.Places
	}
	out.Set(key, val)
	return out
}
