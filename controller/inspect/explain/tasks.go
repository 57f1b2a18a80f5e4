package explain

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/internal/py/value"
)

// maxItems bounds the loops whose items are resolved one by one.
const maxItems = 200

// step explains the variable in a task, and then notes what the task may define.
func (w *walk) step(ctx context.Context, step *compile.Step) error {
	t := step.Task
	if t.Meta() == "flush_handlers" && w.notified && !t.Handler {
		w.notified = false
		w.splices[w.plan.Flush(step, w.hosts)] = maybe
	}
	if t.Implicit || step == w.plan.Setup || step == w.plan.Validate {
		return nil
	}
	s, err := w.site(ctx, w.host, step)
	if err != nil {
		return err
	}
	included := w.splices[step.Splice]
	if w.shown != nil && included != never {
		scope := w.scope(ctx, s)
		task := &Task{Name: w.title(t.Title(t.RawName(), true), t.Pos), Location: locate(t.Pos)}
		if !slices.ContainsFunc(scope.Tasks, func(o *Task) bool { return *o == *task }) {
			scope.Tasks = append(scope.Tasks, task)
		}
	}
	w.notified = w.notified || step.Keywords.Has(playbook.Notify)
	like := setter{reason: "register", def: definition{level: vars.SetFacts, pos: cmp.Or(t.Keywords.PosOf(playbook.Register), t.Pos)}, hosts: w.members}
	shared := value.Truth(step.Keywords.Value(playbook.RunOnce)) || value.Truth(step.Keywords.Value(playbook.DelegateFacts))
	if included == never && !shared {
		like.except = w.host
	}
	defer func(like setter) { // also when the task is skipped
		for _, name := range t.RegisteredNames() {
			w.define(like, name)
		}
	}(like)

	runs := max(w.chanceOf(step), s.condition(ctx))
	switch {
	case runs == never && len(w.members) == 1:
		return nil
	case runs == never && !shared:
		like.except = w.host
	case shared && len(w.members) != 1:
		runs = maybe
	}
	if value.Truth(step.Keywords.Value(playbook.DelegateFacts)) {
		like.hosts = nil
	}
	action := strings.TrimPrefix(strings.TrimPrefix(t.Resolved, "ansible.builtin."), "ansible.legacy.")
	like.reason, like.def.pos = action, t.Pos
	if runs == maybe {
		like.reason = "conditional " + action
	}
	switch action {
	case "set_fact":
		w.setFact(t, like)
	case "include_vars":
		w.includeVars(ctx, s, t, like)
	case "include_tasks", "include_role":
		w.include(ctx, s, step, runs, like)
	case "group_by":
		return w.groupBy(ctx, step, like)
	case "add_host":
		w.addHost(ctx, s, t, like)
	case "meta":
		w.meta(t, runs, like)
	default:
		w.moduleFacts(action, like)
	}
	return nil
}

// chanceOf says whether the host reaches a step, whatever its conditions are.
func (w *walk) chanceOf(step *compile.Step) chance {
	if inRescue(step) {
		return max(maybe, w.splices[step.Splice])
	}
	return max(w.chance, w.splices[step.Splice])
}

// condition evaluates `when`.
func (s *site) condition(ctx context.Context) chance {
	result := always
	for _, when := range s.keywords.Conditions() {
		ev := s.evaluate(ctx, func(scope *template.Scope) (any, error) { return scope.Condition(when) })
		if !ev.known() {
			result = maybe
		} else if ev.value == false {
			return never
		}
	}
	return result
}

func (w *walk) define(like setter, name string) {
	like.name = name
	w.setters.add(&like)
}

func (w *walk) setFact(t *playbook.Task, like setter) {
	for _, s := range w.settersOf(t.Args, like) {
		switch s.name {
		case "cacheable":
			if s.def.raw != false {
				w.define(like, "ansible_facts")
			}
		case "_raw_params", "_variable_params":
			w.define(like, "*")
		default:
			w.setters.add(s)
		}
	}
}

// factModules has the variables that modules return as facts.
var factModules = map[string]string{
	"setup": factNames, "gather_facts": factNames, "hostname": factNames, "package_facts": "packages", "service_facts": "services",
	"getent": "getent_*", "mount_facts": "*mount*",
}

func (w *walk) moduleFacts(action string, like setter) {
	name, ok := factModules[action]
	if !ok && !strings.HasSuffix(action, "_facts") {
		return
	}
	like.def.level = vars.HostFacts
	w.define(like, cmp.Or(name, factNames))
	if !ok {
		w.unread(action+" may return any fact", like.def.pos)
	} else if name != factNames {
		w.define(like, "ansible_facts")
	}
}

func (w *walk) meta(t *playbook.Task, runs chance, like setter) {
	switch what := t.Meta(); {
	case what == "clear_facts":
		w.moduleFacts("setup", like)
	case what == "refresh_inventory":
		w.unread("refresh_inventory reads the inventory again", t.Pos)
	case strings.HasPrefix(what, "end_") && runs != never:
		w.chance = maybe
	}
}

// loopVariable returns the name of the variable that holds the item.
func loopVariable(t *playbook.Task) string {
	if t.LoopControl != nil && t.LoopControl.LoopVar != nil {
		return templatePart.ReplaceAllString(value.Str(t.LoopControl.LoopVar), "*")
	}
	return "item"
}

func loopSetters(t *playbook.Task) (out []*setter) {
	if t.Keywords.Value(playbook.Loop) == nil {
		return nil
	}
	names := []string{loopVariable(t), "ansible_loop*", "ansible_index_var"}
	if t.LoopControl != nil && t.LoopControl.IndexVar != nil {
		names = append(names, value.Str(t.LoopControl.IndexVar))
	}
	for _, name := range names {
		out = append(out, &setter{reason: "loop", name: name, def: definition{level: vars.Magic, pos: cmp.Or(t.Keywords.PosOf(playbook.Loop), t.Pos)}})
	}
	return out
}

// items returns a site for each item of the task's loop. It returns s alone if there is no loop,
// or if only a run knows the items; known is false then.
func (s *site) items(ctx context.Context, t *playbook.Task, dir string) (sites []*site, known bool) {
	raw := t.Keywords.Value(playbook.Loop)
	if raw == nil {
		return []*site{s}, true
	}
	ev := s.evaluate(ctx, func(scope *template.Scope) (any, error) {
		if with := t.Keywords.Text(playbook.LoopWith); with != "" {
			items, _, err := scope.With(with, raw, dir)
			return value.ListOf(items...), err
		}
		v, _, err := scope.Render(raw)
		return v, err
	})
	list, ok := ev.value.(*value.List)
	if !ok || !ev.known() || list.Len() > maxItems {
		return []*site{s}, false
	}
	name := loopVariable(t)
	for _, item := range list.Items {
		one := *s
		one.vars = s.vars.Clone()
		one.vars.Set(name, item, false)
		one.local = slices.DeleteFunc(slices.Clone(s.local), func(set *setter) bool { return set.name == name })
		sites = append(sites, &one)
	}
	return sites, true
}
