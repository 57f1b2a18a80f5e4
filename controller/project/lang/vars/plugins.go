package vars

import (
	"context"
	"slices"

	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/reads"
	"volant/internal/py/value"
)

// VariablesOf returns the variables that a plugin asks its variable manager for: those of a host,
// which may be "", with or without those of the running play and of the task t. What is looked up
// in them counts as read by the running task.
func (h hosts) VariablesOf(ctx context.Context, host string, inPlay bool, t *playbook.Task) (template.Vars, error) {
	if h.c.play == nil || (!inPlay && t == nil) {
		c, err := h.s.Host(host, h.basedir())
		if err != nil {
			return nil, err
		}
		h.c.reader.Add(reads.Peer, host)
		c.reader = h.c.reader
		return c, nil
	}
	var env any
	if t == h.c.task {
		env = h.c.env
	}
	c, err := h.c.play.ForReader(ctx, h.c.reader, host, t, env)
	if err != nil {
		return nil, err
	}
	c.peer = host != h.c.host && host != ""
	return c, nil
}

// Sources returns the sources of the inventory.
func (h hosts) Sources() (sources []string) {
	h.s.Inventory(func(inv *inventory.Inventory) { sources = inv.Sources })
	return sources
}

// WholeInventory calls f with the groups and the visible hosts, and with those of their names and
// values that a managed host may have chosen. All of it counts as read by the running task.
func (h hosts) WholeInventory(f func(all inventory.From, untrusted []any)) {
	var groups []string
	h.s.Inventory(func(inv *inventory.Inventory) {
		for _, g := range inv.Groups() {
			groups = append(groups, g.Name)
		}
	})
	h.c.reader.Add(reads.Variable, reads.Everything)
	h.ReadGroup(reads.Everything)
	for _, name := range groups {
		h.ReadGroup(name)
		h.ReadOrder(name)
	}
	names, states := h.Hosts(), map[string]*hostState{}
	for _, name := range names {
		h.c.reader.Add(reads.Peer, name)
		states[name] = h.s.host(name)
	}
	h.s.Inventory(func(inv *inventory.Inventory) {
		// Another task may have added a host meanwhile.
		all := inventory.From{Groups: inv.Groups(), Hosts: slices.DeleteFunc(slices.Clone(inv.VisibleHosts()), func(x *inventory.Host) bool {
			return states[x.Name] == nil
		})}
		var untrusted []any
		note := func(variables *value.Dict, state *hostState) {
			for k, v := range variables.All() {
				name, _ := value.Text(k)
				if _, distrusted := h.s.distrusted.get(name); distrusted || (state != nil && state.marked(name)) {
					untrusted = append(untrusted, v)
				}
			}
		}
		for _, x := range all.Hosts {
			note(x.Vars, states[x.Name])
		}
		for _, g := range all.Groups {
			note(g.Vars, nil)
		}
		if h.s.named.Load() {
			untrusted = append(untrusted, value.Strings(names...))
			for _, g := range all.Groups {
				untrusted = append(untrusted, g.Name)
			}
		}
		f(all, untrusted)
	})
}
