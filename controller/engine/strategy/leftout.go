package strategy

import (
	"cmp"
	"strings"

	"volant/actions"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/internal/py/value"
)

// noteLeftOut tells the store what a play would have produced on its hosts other than the selected
// ones. It does not see the tasks of dynamic includes.
func (r *Runner) noteLeftOut(p *playbook.Play, v *playbook.Values, selected []string) error {
	left := &vars.LeftOut{Hosts: map[string]bool{}, Entirely: len(selected) == 0}
	r.opt.Store.Inventory(func(inv *inventory.Inventory) {
		matched, _ := inv.Match(v.Hosts...) // selecting them has reported the error
		for _, h := range matched {
			left.Hosts[h.Name] = true
		}
	})
	for _, name := range selected {
		delete(left.Hosts, name)
	}
	if len(left.Hosts) == 0 {
		return nil
	}

	compiled, err := r.compile(p)
	if err != nil {
		return err
	}
	left.Facts = r.opt.Config.String("DEFAULT_GATHERING") != "explicit"
	if v.GatherFacts != nil {
		left.Facts = *v.GatherFacts
	}
	for step := range compiled.Steps() {
		if step != compiled.Setup {
			addProducts(left, step.Task)
		}
	}
	r.opt.Store.AddLeftOut(left)
	return nil
}

// addProducts adds the facts, variables and groups that a task gives its hosts.
func addProducts(left *vars.LeftOut, t *playbook.Task) {
	left.Variables = append(left.Variables, t.RegisteredNames()...)
	switch actions.Short(t.Resolved) {
	case "setup", "gather_facts":
		left.Facts = true
	case "set_fact":
		for name := range t.Args.All() {
			left.Variables = append(left.Variables, value.Str(name))
		}
	case "group_by":
		left.GroupPrefixes = append(left.GroupPrefixes, groupPrefixes(t.Args.Lookup("key"))...)
		left.GroupPrefixes = append(left.GroupPrefixes, groupPrefixes(t.Args.Lookup("parents"))...)
	case "add_host":
		if left.Entirely { // otherwise it runs once, on any host of the play
			groups := cmp.Or(t.Args.Lookup("groups"), t.Args.Lookup("group"), t.Args.Lookup("groupname"))
			left.GroupPrefixes = append(left.GroupPrefixes, groupPrefixes(groups)...)
		}
	}
}

// groupPrefixes returns the text before the first template of each group in a raw argument.
func groupPrefixes(raw any) (prefixes []string) {
	switch raw := playbook.Plain(raw).(type) {
	case nil:
	case *value.List:
		for _, item := range raw.Items {
			prefixes = append(prefixes, groupPrefixes(item)...)
		}
	default:
		literal, _, _ := strings.Cut(value.Str(raw), "{")
		for name := range strings.SplitSeq(literal, ",") {
			prefixes = append(prefixes, strings.TrimSpace(name))
		}
	}
	return prefixes
}
