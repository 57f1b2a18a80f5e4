package plugins

import (
	"context"
	"errors"
	"slices"
	"strings"

	"volant/controller/project/inventory"
	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/internal/py/value"
)

// managed is the template.Hosts of a task in a run. It answers for the variable manager and the
// inventory of actions, lookups, filters and tests, and notes what they read.
type managed interface {
	VariablesOf(ctx context.Context, host string, inPlay bool, t *playbook.Task) (template.Vars, error)
	Sources() []string
	WholeInventory(f func(all inventory.From, untrusted []any))
}

var errNoRun = errors.New("a Python plugin used the inventory or the variable manager outside of a run")

// selection is the arguments of a call of get_vars. task is a _uuid, or "".
type selection struct {
	host, task string
	inPlay     bool
}

// selected returns the variables that the "of" of a question selects.
func (w *view) selected(of *value.Dict) (template.Outside, error) {
	key := selection{inPlay: of.Bool("play")}
	key.host, _ = of.Str("host")
	key.task, _ = of.Str("task")
	if out, ok := w.selections[key]; ok {
		return out, nil
	}
	run, ok := w.out.Hosts().(managed)
	if !ok {
		return w.out, errNoRun
	}
	task := w.outline.task(key.task)
	if task == nil && key.task != "" {
		return w.out, errors.New("get_vars was given a task that is not part of the playbook")
	}
	if key.host != "" && !w.out.Hosts().Known(key.host) {
		return w.out, errors.New("get_vars was given the host " + value.Repr(key.host) + ", which is not in the inventory")
	}
	variables, err := run.VariablesOf(w.context().Ctx(), key.host, key.inPlay, task)
	if err != nil {
		return w.out, err
	}
	if w.selections == nil {
		w.selections = map[selection]template.Outside{}
	}
	w.selections[key] = w.out.Beside(key.host, variables)
	return w.selections[key], nil
}

// written returns the variables, as they were written, that a plugin gets at once when it lists
// those of get_vars. It must ask for each of the others: texts of managed hosts, passwords, and
// values that grow with the inventory.
func (w *view) written(variables template.Vars) *value.Dict {
	d := value.NewDict(0)
	for _, name := range slices.Collect(variables.Names()) {
		if name == "groups" || name == "ansible_facts" || strings.HasSuffix(name, "_hosts") ||
			strings.HasPrefix(name, "ansible_play_") || strings.Contains(name, "pass") {
			continue
		}
		if _, marked, ok := variables.Lookup(name); marked || !ok {
			continue
		}
		v, untrusted, _ := w.out.Read(func(*jinja.Context) (any, error) { // it returns no error
			v, _ := w.out.Raw(variables, name)
			return v, nil
		})
		if !untrusted {
			d.Set(name, v)
		}
	}
	return d
}

// aboutInventory answers the question for the inventory, or for its sources.
func (w *view) aboutInventory(question *value.Dict) *value.Dict {
	run, ok := w.out.Hosts().(managed)
	if !ok {
		return refusal(errNoRun.Error())
	}
	if question.Lookup("ask") == "sources" {
		return value.DictOf("value", value.Strings(run.Sources()...))
	}
	var answer *value.Dict
	run.WholeInventory(func(all inventory.From, untrusted []any) {
		d, err := everything(all)
		if err != nil {
			answer = refusal(err.Error())
			return
		}
		visible := make(map[any]bool, len(all.Hosts))
		for _, h := range all.Hosts {
			visible[h.Name] = true
			w.out.HandOut(h.Vars)
		}
		groups, _ := d.Lookup("groups").(*value.List)
		for i, g := range groups.Items {
			w.out.HandOut(all.Groups[i].Vars)
			group, _ := g.(*value.Dict)
			members, _ := group.Lookup("hosts").(*value.List)
			members.Items = slices.DeleteFunc(members.Items, func(name any) bool { return !visible[name] })
		}
		answer = w.withForeign(d, untrusted)
	})
	return answer
}
