package task

import (
	"volant/actions"
	"volant/controller/lang/template"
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

// PluginCollections returns the task's search list, which action plugins in Python see as _task.collections.
func (c *controllerSide) PluginCollections() []string { return c.collections() }
