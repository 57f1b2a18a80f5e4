package task

import (
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/link/fleet"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/reads"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/wire"
)

// reportReads adds what the task has read to the reads of its host, and of those that it affects.
func reportReads(x *HostTask, o *Outcome) {
	if x.inputs == nil {
		return
	}
	action := actions.Short(x.Task.Resolved)
	tracker := x.runner.opt.Store.Tracker()
	task := reads.Task{Stores: declaredVariables(x, action), Failed: o.Status == events.Failed}
	includes := x.Task.Includes()
	for _, include := range includes {
		task.Includes = append(task.Includes, include.Pos)
	}
	if handler := handlerOf(x, includes); handler != nil {
		DefineHandler(tracker, handler)
		if o.Status != events.Skipped || x.Task.Handler { // else it has only read its loop
			task.Handler = handler.Pos
		}
	}
	task.Computes = action == "set_fact" || action == "include_vars"
	for _, tag := range x.Step.Keywords.List(playbook.Tags) {
		task.Tags = append(task.Tags, value.Str(tag))
	}
	addsHost, addsGroup := action == "add_host", action == "group_by" // also if it is skipped
	items := o.Items
	if !o.Loop {
		items = []*Outcome{o}
	}
	for _, it := range items {
		task.Unevaluated = task.Unevaluated || it.unevaluated()
		addsHost = addsHost || it.Value.Has("add_host")
		addsGroup = addsGroup || it.Value.Has("add_group")
		if action == "setup" || action == "gather_facts" { // these facts depend on the host alone
			continue
		}
		task.Stores = append(task.Stores, it.storedVariables(action)...)
		if it.Delegate != "" && it.DelegateFacts {
			task.FactsFor = append(task.FactsFor, x.runner.HostNamed(it.Delegate))
		}
	}
	if addsHost { // it can set variables of any host
		task.FactsFor = append(task.FactsFor, "")
	}
	tracker.End(x.inputs, task)
	if addsHost || addsGroup {
		tracker.Regroup(x.Host, x.playVars.Groups())
	}
}

// handlerOf returns nil unless a task only runs after a change. It then returns the dynamic include
// that decides on that, or else the task.
func handlerOf(x *HostTask, includes []*playbook.Task) *playbook.Task {
	triggered := false
	for _, include := range includes {
		triggered = triggered || isTriggered(include, include.Keywords)
		if triggered && (include.Include == playbook.IncludeTasks || include.Include == playbook.IncludeRole) {
			return include
		}
	}
	if triggered || isTriggered(x.Task, x.Step.Keywords) {
		return x.Task
	}
	return nil
}

// DefineHandler tells a tracker about a task that only runs after a change. It is identified by its
// text, since its position differs between commits.
func DefineHandler(tracker *reads.Tracker, t *playbook.Task) {
	tracker.DefineHandler(t.Pos, func() string {
		return value.Repr(value.ListOf(t.Title(t.RawName(), true), t.Args, t.Keywords.Value(playbook.When)))
	})
}

// isTriggered reports whether a task only runs after another one has changed something.
func isTriggered(t *playbook.Task, keywords playbook.Keywords) bool {
	return t.Handler || slices.ContainsFunc(keywords.List(playbook.When), testsChanged)
}

// declaredVariables returns what reads.Task.Stores has whatever the task's result is.
func declaredVariables(x *HostTask, action string) (stores []any) {
	for _, name := range x.Task.RegisteredNames() {
		stores = append(stores, name)
	}
	if action == "set_fact" {
		for name := range x.Task.Args.All() {
			stores = append(stores, value.Str(name))
		}
	}
	if x.Task.Include != playbook.NotInclude {
		stores = append(stores, x.Task.Pos)
	}
	return stores
}

// storedVariables returns the names of the variables and facts that a result sets.
func (o *Outcome) storedVariables(action string) (stores []any) {
	facts, _ := o.Value.Lookup("ansible_facts").(*value.Dict)
	layers := []*value.Dict{facts}
	for _, layer := range []string{actions.CacheableFactLayer, actions.IncludeVarsLayer, actions.EphemeralFactLayer, actions.RegisterVarsLayer} {
		layers = append(layers, o.HostVariables(layer))
	}
	for _, layer := range layers {
		for key := range layer.All() {
			if name := value.Str(key); !strings.HasPrefix(name, "discovered_interpreter_") {
				stores = append(stores, name)
			}
		}
	}
	onlyVariables := (action == "set_fact" || action == "include_vars") && !value.Truth(o.Value.Lookup("_ansible_facts_cacheable"))
	if len(stores) > 0 && !onlyVariables {
		stores = append(stores, "ansible_facts")
	}
	return stores
}

// unevaluated reports whether a result in check mode leaves open what the task would do.
func (o *Outcome) unevaluated() bool {
	skippedItself := o.Status == events.Skipped && !o.Value.Has("false_condition")
	return skippedItself || o.NotEvaluated || o.Status == events.Failed || o.Status == events.Unreachable
}

// noteAnswer reports the machine on which a sub-task has run, and whether it could read the
// controller's environment.
func (h *managedHost) noteAnswer(ans *fleet.Answer) {
	if h.inputs == nil || h.target == nil {
		return
	}
	if h.target.Local {
		switch actions.Short(h.resolved) {
		case "command", "shell", "script", "raw":
			h.inputs.Add(reads.Environment, reads.Everything)
		}
		if ans != nil && ans.Outcome != nil && strings.HasPrefix(ans.Path, "python") {
			h.inputs.Add(reads.Environment, reads.Everything)
		}
		return // the machine is the controller's, which differs between the servers of a fleet
	}
	if link, ok := h.transport.(interface{ Info() wire.Hello }); ok && h.targetName() == h.Host {
		h.runner.opt.Store.Tracker().Machine(h.Host, link.Info().Machine)
	}
}
