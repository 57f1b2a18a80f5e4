package task

import (
	"cmp"

	"volant/actions"
	"volant/controller/link/reach"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/internal/py/value"
)

// PluginScope returns a scope over the task's variables for an action plugin in Python.
// The action calls done with whether it read text of a managed host.
func (c *controllerSide) PluginScope() (s *template.Scope, done func(untrusted bool)) {
	if !c.foreign && actions.Short(c.resolved) != "template" { // ansible-core's executor reads only for the connection
		opt := scopeOptions(c.HostTask, c.vars, c.search)
		opt.Secrets = &unwatched
		return c.runner.opt.Engine.Scope(c.ctx, c.vars, opt), c.read
	}
	return c.Scope(c.ctx, c.vars), c.read
}

// PluginTask returns the task of an action plugin, and the names of its connection and shell
// plugins.
func (c *controllerSide) PluginTask() (task *playbook.Task, connection, shell string) {
	connection, _ = c.reached(c.ctx).Connection(c.ctx) // an error fails the task when it connects
	return c.Task, reach.ExecutorConnection(connection), cmp.Or(c.connText(c.ctx, "ansible_shell_type"), "sh")
}

// PluginKeywords returns the keywords of the task with the inherited ones, as written; the values
// of those that are rendered before an action runs; and the values that may hold a host's text.
func (c *controllerSide) PluginKeywords() (written playbook.Keywords, resolved *value.Dict, untrusted []any) {
	k, written := c.keywords, c.Step.Keywords
	resolved = value.DictOf("resolved_action", c.resolved, "timeout", k.timeoutSeconds, "environment", value.ListOf(c.pluginEnvironment()))
	for _, s := range written {
		if v, ok := k.get(s.Key); ok && s.Value != nil {
			resolved.Set(s.Key.String(), v)
		}
	}
	if k.noLog {
		resolved.Set("no_log", true)
	}
	for _, s := range written {
		if k.untrusted && hasTemplate(s.Value) {
			untrusted = append(untrusted, resolved.Lookup(s.Key.String()))
		}
	}
	// The controller does not render these for each item, as ansible-core does.
	for _, key := range []playbook.Keyword{playbook.Name, playbook.Tags} {
		if !hasTemplate(written.Value(key)) {
			continue
		}
		v, marked, err := c.Scope(c.ctx, c.vars).Render(written.Value(key))
		if err != nil || v == value.Omit { // the name of a task may use an undefined variable
			continue
		}
		resolved.Set(key.String(), v)
		if marked {
			untrusted = append(untrusted, v)
		}
	}
	return written, resolved, untrusted
}

// PluginSetDiff changes whether callbacks show the diff of the item. With --diff they still do.
func (c *controllerSide) PluginSetDiff(diff bool) {
	shown := *c.out.Shown
	shown.Diff = diff || c.runner.opt.Diff
	c.out.Shown = &shown
}

// pluginEnvironment returns the task's environment. Numbers and booleans that are written as such
// keep their types.
func (c *controllerSide) pluginEnvironment() *value.Dict {
	d := value.NewDict(len(c.keywords.environment))
	for _, v := range c.keywords.environment {
		d.Set(v.Name, v.Value)
	}
	for _, entry := range c.Step.Keywords.List(playbook.Environment) {
		written, _ := entry.(*value.Dict)
		if written == nil {
			continue
		}
		for name, v := range written.All() {
			if !needsRender(v) && d.Lookup(textOf(name)) == textOf(v) {
				d.Set(textOf(name), v)
			}
		}
	}
	return d
}

// get is the inverse of set. ok is false for a keyword that has no field.
func (f *keywords) get(k playbook.Keyword) (v any, ok bool) {
	text := func(s string) any {
		if s == "" { // it was omitted
			return nil
		}
		return s
	}
	optional := func(s *string) any {
		if s == nil {
			return nil
		}
		return *s
	}
	var port any
	if f.Port != 0 {
		port = int64(f.Port)
	}
	v, ok = map[playbook.Keyword]any{
		playbook.Connection: cmp.Or(f.Connection, "ssh"), playbook.RemoteUser: text(f.RemoteUser), playbook.Port: port,
		playbook.Become: f.Become, playbook.BecomeMethod: text(f.BecomeMethod), playbook.BecomeUser: text(f.BecomeUser),
		playbook.BecomeFlags: optional(f.BecomeFlags), playbook.BecomeExe: optional(f.BecomeExe),
		playbook.NoLog: f.noLog, playbook.IgnoreErrors: f.ignoreErrors, playbook.IgnoreUnreachable: f.ignoreUnreachable,
		playbook.RunOnce: f.runOnce, playbook.DelegateFacts: f.delegateFacts, playbook.AnyErrorsFatal: f.anyErrorsFatal,
		playbook.Throttle: f.throttle, playbook.Debugger: text(f.debugger), playbook.Retries: int64(f.retries),
		playbook.Delay: f.delay, playbook.Notify: value.Strings(f.notify...),
	}[k]
	return v, ok
}

// PluginLogin returns what the task and the command line give to connection and become plugins, and
// the named variables of the host that the task connects to. untrusted are the values that hold
// text of a managed host.
func (c *controllerSide) PluginLogin(names []string) (keywords, variables *value.Dict, untrusted []any, err error) {
	host := c.reached(c.ctx)
	if keywords, err = host.PluginKeywords(c.ctx); err != nil {
		return nil, nil, nil, err
	}
	variables, untrusted, err = host.PluginVariables(c.ctx, names)
	return keywords, variables, untrusted, err
}
