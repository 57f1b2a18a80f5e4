package task

import "volant/controller/lang/template"

// PluginScope returns a scope over the task's variables for an action plugin in Python.
// The action calls done with whether it read text of a managed host.
func (c *controllerSide) PluginScope() (s *template.Scope, done func(untrusted bool)) {
	return c.Scope(c.ctx, c.vars), c.read
}

// PluginCollections returns the task's search list, which action plugins in Python see as _task.collections.
func (c *controllerSide) PluginCollections() []string { return c.collections() }
