package task

import (
	"context"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// Scope returns a scope over v: one per phase, since variables change between.
func (x *HostTask) Scope(ctx context.Context, v *vars.Context) *template.Scope {
	return x.scopeIn(ctx, v, x.search)
}

// scopeIn is scope with another search path.
func (x *HostTask) scopeIn(ctx context.Context, v *vars.Context, search []string) *template.Scope {
	return x.runner.opt.Engine.Scope(ctx, v, scopeOptions(x, v, search))
}

// loginScope is HostTask.Scope for the variables of the connection.
func loginScope(ctx context.Context, x *HostTask, v *vars.Context) *template.Scope {
	opt := scopeOptions(x, v, x.search)
	opt.Secrets = &unwatched
	if opt.Vaults != nil {
		opt.Vaults = vaultReads{task: x, forLogin: true}
	}
	return x.runner.opt.Engine.Scope(ctx, v, opt)
}

func scopeOptions(x *HostTask, v *vars.Context, search []string) template.ScopeOptions {
	opt := x.runner.opt.Store.ScopeOptions(v, search)
	opt.Sink, opt.Subdir, opt.Detached = x, subdir(x.Task), true
	opt.Trust, opt.Source, opt.Secrets = x.trusted(), x.sourceOf, x.readers.current
	if x.runner.Collector() != nil {
		opt.Reads, opt.Values, opt.Relevance = x.watch, x.planSecrets(), planRelevance{x}
		opt.Texts = x.statusReads.AddText
	} else if x.reads != nil {
		opt.Reads, opt.Vaults, opt.Values = x.reads.add, vaultReads{task: x}, x.runner.opt.CompareValues
	}
	if x.Task.Role != nil {
		opt.RolePath = x.Task.Role.Path
	}
	return opt
}

// subdir is the directory that a task's action reads from: a word wherever it is
// in the action's name, as written.
func subdir(t *playbook.Task) string {
	for _, word := range []string{"template", "var"} {
		if strings.Contains(value.Str(t.Action), word) {
			return word + "s"
		}
	}
	return "files"
}

// Conditions reports whether all conditions hold.
func (x *HostTask) Conditions(ctx context.Context, v *vars.Context, list []any) (bool, error) {
	ok, _, err := x.when(ctx, v, list)
	return ok, err
}

// when is conditions with the one that was false.
func (x *HostTask) when(ctx context.Context, v *vars.Context, list []any) (ok bool, at any, err error) {
	if len(list) == 0 {
		return true, nil, nil
	}
	outer := x.readers.beginCondition()
	defer func() { x.readers.endCondition(outer, err) }()
	s := x.Scope(ctx, v)
	for _, c := range list {
		ok, err := s.Condition(c)
		if err != nil || !ok {
			return false, c, err
		}
	}
	return true, nil, nil
}

func (x *HostTask) warn(w events.Warning) {
	for _, o := range x.warnings {
		if o.Msg == w.Msg && o.Pos == w.Pos && o.Help == w.Help {
			return
		}
	}
	x.warnings = append(x.warnings, w)
}

func (x *HostTask) deprecate(d events.Deprecation) {
	if x.deprecationsOff() {
		return
	}
	if !slices.Contains(x.deprecations, d) {
		x.deprecations = append(x.deprecations, d)
	}
}

// Report tells the operator something about the task on this host at once, before
// what waits for the host's turn.
func (x *HostTask) Report() events.Reporter {
	return events.Reporter{To: x.runner.opt.Bus, Host: x.Host, Task: x.Shown, Secret: x.readers.current.Suspects()}
}

// TellWarnings reports the warnings and deprecations that no result will have.
func (x *HostTask) TellWarnings() {
	for _, w := range x.warnings {
		x.Report().Warn(w)
	}
	for _, d := range x.deprecations {
		x.Report().Deprecate(d)
	}
	x.warnings, x.deprecations = nil, nil
}

// Warning implements usererr.Sink for the scopes of this task.
func (x *HostTask) Warning(err error) {
	w := events.Warning{Msg: err.Error()}
	if e, ok := err.(*usererr.Error); ok { //nolint:errorlint // the outermost link is the warning
		w = events.Warning{Msg: e.Msg, Help: e.Help, Pos: e.Pos, Excerpt: e.Excerpt, Cause: e.Cause}
	}
	x.warn(w)
}

// Deprecated implements usererr.Sink.
func (x *HostTask) Deprecated(d usererr.Deprecation) {
	x.deprecate(events.DeprecationOf(d))
}

// Verbose implements usererr.Sink.
func (x *HostTask) Verbose(level int, msg string) { x.Report().Verbose(level, msg) }
