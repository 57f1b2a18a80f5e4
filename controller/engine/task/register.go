package task

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/plural"
	"volant/internal/py/value"
)

// Variable is a variable that a task registers with a projection.
type Variable struct {
	Name      string
	Value     any  // a *value.Undefined if the expression failed
	Untrusted bool // the value contains text that a managed host sent
}

// The properties of the variable _task.
const (
	resultProperty      = "result"
	loopResultProperty  = "loop_result"
	polymorphicProperty = "polymorphic_result"
)

// progress is what a task has produced so far. The variable _task shows it.
type progress struct {
	latest  *Outcome      // of the last attempt or item; nil before the first
	vars    *vars.Context // of the item that latest belongs to
	loop    *Outcome      // collects the items that are done; nil without a loop
	final   *Outcome      // of the whole task, once it is done
	running bool          // an item is under way
	// discovered says that an earlier item has returned the Python that was found on the host.
	discovered bool
}

// record makes o the task's latest result. v has the variables of its item.
func (x *HostTask) record(o *Outcome, v *vars.Context) {
	first := x.progress.latest == nil
	x.progress.latest, x.progress.vars = o, v
	if !first {
		return
	}
	for k, expression := range x.Task.Projections().All() {
		lazy := x.runner.opt.Engine.Projection(expression)
		x.Vars.Set(value.Str(k), lazy, false)
		v.Set(value.Str(k), lazy, false)
	}
}

// setRegistered shows o under the name of a plain `register` in v.
func (x *HostTask) setRegistered(v *vars.Context, o *Outcome) {
	name := x.Task.Keywords.Text(playbook.Register)
	switch {
	case name == "":
	case x.has(compat.UniformResults):
		v.SetLazy(name, o.Untrusted, func() any { return x.current(o) })
	default:
		v.Set(name, withoutTraceback(o.Value), o.Untrusted)
	}
}

// current returns the result of an item, which may still be running, as expressions see it.
func (x *HostTask) current(o *Outcome) *value.Dict {
	running := x.progress.running
	if running && o.exported != nil {
		return o.exported
	}
	now := *o
	now.Value = withoutTraceback(o.Value).Clone()
	if !o.done {
		now.setWarnings(x.warnings, x.deprecations)
	}
	if running && x.has(compat.UniformResults) {
		setDefault(now.Value, "warnings", value.ListOf())
		setDefault(now.Value, "deprecations", value.ListOf())
	}
	res := x.runner.Registered(&now)
	if running && o.done {
		o.exported = res
	}
	return res
}

// TaskVariable implements vars.Running.
func (x *HostTask) TaskVariable(defined bool) any {
	if !x.has(compat.TaskVariableReserved) && x.Task.Projections() == nil && (defined || !x.readsTaskVariable()) {
		return nil
	}
	return &template.CurrentTask{Property: x.property}
}

// readsTaskVariable reports whether the task expects _task to be the current task. In any other
// task, playbooks for older versions may use the name for an optional variable of their own.
func (x *HostTask) readsTaskVariable() bool {
	written := []any{x.Task.Args, x.Task.Vars}
	for _, k := range x.Step.Keywords {
		written = append(written, k.Value)
	}
	if c := x.Task.LoopControl; c != nil {
		written = append(written, c.BreakWhen, c.Label)
	}
	return taskProperty.MatchString(value.Repr(value.ListOf(written...)))
}

// taskProperty matches _task.result and _task['result'], and likewise the other properties, in the
// repr of a task. There a quote may have a backslash before it, and a line break is two characters.
var taskProperty = lazyregexp.New(`(^|[^\w.]|\\[nt])_task(\.|\[\s*\\?['"])(` + resultProperty + `|` + loopResultProperty + `|` + polymorphicProperty + `)\b`)

// property returns a property of the variable _task.
func (x *HostTask) property(name string) (v any, marked, ok bool) {
	p := &x.progress
	o, missing := p.latest, "No task result has been recorded."
	switch name {
	case resultProperty:
	case polymorphicProperty:
		if p.final != nil {
			o = p.final
		}
	case loopResultProperty:
		if p.loop != nil {
			v, marked = x.loopSoFar()
			return v, marked, true
		}
		o, missing = nil, "The current task is not a loop."
	default:
		return nil, false, false
	}
	if o == nil {
		return &value.Undefined{Name: name, Hint: "The _task." + name + " property is unavailable: " + missing}, false, true
	}
	return x.current(o), o.Untrusted, true
}

// loopSoFar returns the result of the loop if it ended with the latest item.
func (x *HostTask) loopSoFar() (res *value.Dict, marked bool) {
	p := &x.progress
	sum := &Outcome{Items: p.loop.Items, done: true}
	if p.latest != nil && !p.latest.done {
		sum.Items = append(slices.Clip(sum.Items), p.latest)
	}
	sum.Value = value.DictOf("results", value.ListOf())
	sum.JoinItems(x.Shown, x.runner.opt.Behavior)
	results := &value.List{Items: make([]any, len(sum.Items))}
	for i, io := range sum.Items {
		results.Items[i] = x.current(io)
	}
	res = x.current(sum)
	res.Delete("results")
	res.Set("results", results)
	return res, sum.Untrusted
}

// project evaluates the projections of a task that ended with o. If one of them fails, so
// does the task, and the variable is undefined.
func (x *HostTask) project(ctx context.Context, o *Outcome) {
	projections := x.Task.Projections()
	if projections.Len() == 0 || ctx.Err() != nil {
		return
	}
	o.done, x.progress.final = true, o
	if x.progress.loop == nil && x.progress.latest != o { // it ended before any item
		x.record(o, x.Vars)
	}
	var errs []error
	for k, expression := range projections.All() {
		v := Variable{Name: value.Str(k)}
		var err error
		if v.Value, v.Untrusted, err = x.projection(ctx, expression); err != nil {
			reason := usererr.Brief(err)
			if value.Truth(o.Value.Lookup("_ansible_no_log")) { // the error may quote the result, and later tasks show the hint
				reason = "The error is hidden because the task has no_log."
			}
			hint := fmt.Sprintf("The variable '%s' is undefined because its register expression failed: %s", v.Name, reason)
			v.Value, v.Untrusted = &value.Undefined{Name: v.Name, Hint: hint, Pos: value.PosOf(expression)}, true
			errs = append(errs, &usererr.Error{Msg: fmt.Sprintf("Register projection '%s' failed.", v.Name), Cause: err})
		}
		o.Projections = append(o.Projections, v)
	}
	o.Warnings, o.Deprecations = append(o.Warnings, x.warnings...), append(o.Deprecations, x.deprecations...)
	if len(errs) == 0 {
		return
	}
	if !value.Truth(o.Value.Lookup("failed")) { // the loop of 2.19 takes ignore_errors only from items that failed
		o.IgnoreErrors = o.IgnoreErrors || slices.ContainsFunc(o.Items, func(item *Outcome) bool { return item.IgnoreErrors })
	}
	o.Value = o.Value.Clone() // a projection may hold the result as it was
	o.Fail(&usererr.Error{
		Msg: fmt.Sprintf("Task failed due to errors in %d out of %d register projections. (%s)",
			len(errs), projections.Len(), plural.Count(len(errs), "sub-exception")),
		Parts: errs, Cause: o.Err, Reason: "The original task error before register failed was:",
	})
}

// projection evaluates one expression of `register`.
func (x *HostTask) projection(ctx context.Context, expression any) (v any, marked bool, err error) {
	s := x.Scope(ctx, x.progress.vars)
	// A whole result is stored as a plain `register` stores it: its deprecated values are not read.
	if t, ok := expression.(*value.Template); ok {
		if name, ok := strings.CutPrefix(t.Text, "_task."); ok {
			if v, marked, _ := x.property(name); value.TypeName(v) == "dict" {
				return v, marked, nil
			}
		}
	}
	raw := x.runner.opt.Engine.Projection(expression)
	v, marked, err = s.Render(raw)
	return s.Held(raw, v), marked, err
}
