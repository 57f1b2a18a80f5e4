package importer

import (
	"slices"
)

// inventory gives a job the inventory that one of AWX becomes.
func (a *awx) inventory(p *project, j *job, name, id string) {
	o := a.inventoryOf[id]
	if o == nil {
		j.lack("Its inventory %s is not in the export. Set another one under inventory.", name)
		return
	}
	about := "inventory " + name
	if kind := o.text("kind"); kind != "" {
		j.lack("Its inventory %s is a %s inventory, which is not supported. Use a pattern under limit, or the constructed inventory plugin.", name, kind)
		return
	}
	if a.useSources(p, j, o, name, id) {
		return
	}
	if path, ok := p.paths[id]; ok {
		j.inventory = []string{path}
		return
	}
	vars, hosts, groups := a.hosts(o, about)
	all := map[string]any{"hosts": hosts}
	if len(vars) > 0 {
		all["vars"] = vars
	}
	if len(groups) > 0 {
		all["children"] = groups
	}
	a.staticInventory(p, j, name, id, all)
}

// staticInventory gives a job an inventory file with the group all.
func (a *awx) staticInventory(p *project, j *job, name, id string, all map[string]any) {
	text, left, err := structured(map[string]any{"all": all})
	if err != nil {
		j.lack("Its inventory %s was omitted: %s.", name, err)
		return
	}
	if len(left) > 0 {
		a.noteOnce("inventory "+name, "%s: omitted because they look like secrets. Move them to files encrypted with ansible-vault.", quoted(left))
	}
	j.inventory = []string{p.file(id, name, ".yml", text)}
}

// hosts reads variables, hosts and groups of an inventory. Groups have their hosts and
// children by name.
func (a *awx) hosts(o *object, about string) (vars, hosts, groups map[string]any) {
	read := func(o *object, what string) map[string]any {
		vars, err := a.variables(o.get("variables"))
		if err != nil {
			a.note(about, "The variables of %s were omitted: %s.", what, err)
		}
		return vars
	}
	vars, hosts, groups = read(o, "all hosts"), map[string]any{}, map[string]any{}
	related := o.object("related")
	member := func(group, kind, name string) {
		g, ok := groups[group].(map[string]any)
		if !ok {
			g = map[string]any{}
			groups[group] = g
		}
		list, ok := g[kind].(map[string]any)
		if !ok {
			list = map[string]any{}
			g[kind] = list
		}
		list[name] = nil
	}
	var off []string
	for _, h := range related.objects("hosts") {
		name := h.text("name")
		if on, ok := h.get("enabled").(bool); ok && !on {
			off = append(off, name)
			continue
		}
		hosts[name] = read(h, "the host "+name)
		for _, g := range h.object("related").objects("groups") {
			member(g.text("name"), "hosts", name)
		}
	}
	for _, g := range related.objects("groups") {
		name := g.text("name")
		if vars := read(g, "the group "+name); len(vars) > 0 {
			made, ok := groups[name].(map[string]any)
			if !ok {
				made = map[string]any{}
				groups[name] = made
			}
			made["vars"] = vars
		} else if groups[name] == nil {
			groups[name] = map[string]any{}
		}
		members := g.object("related")
		for _, h := range members.objects("hosts") {
			if name := h.text("name"); !slices.Contains(off, name) {
				member(g.text("name"), "hosts", name)
			}
		}
		for _, c := range members.objects("children") {
			member(name, "children", c.text("name"))
		}
	}
	if len(off) > 0 {
		a.note(about, "Disabled hosts were omitted: %s.", quoted(off))
	}
	return vars, hosts, groups
}
