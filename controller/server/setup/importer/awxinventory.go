package importer

import (
	"slices"

	"volant/internal/lazyregexp"
)

var isRange = lazyregexp.New(`\[\w*:\w+(:\d+)?\]`).MatchString

// disabled reports whether a host or schedule is turned off.
func disabled(o *object) bool { return o.get("enabled") == false }

// inventory converts an AWX inventory for a job.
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
	groups := map[string]any{"all": all}
	text, left, err := structured(groups)
	if err != nil {
		j.lack("Its inventory %s was omitted: %s.", name, err)
		return
	}
	if len(left) > 0 {
		a.noteOnce("inventory "+name, "%s: omitted because they look like secrets. Move them to files encrypted with ansible-vault.", quoted(left))
	}
	j.inventory = []string{p.file(id, name, ".yml", text, a.isPlainInventory(groups))}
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
	var off []string
	for _, h := range related.objects("hosts") {
		name := h.text("name")
		if disabled(h) {
			off = append(off, name)
			continue
		}
		if isRange(name) {
			a.note(about, "The host %s was omitted: AWX takes its name literally, but an inventory file would expand the range.", name)
			continue
		}
		hosts[name] = read(h, "the host "+name)
		for _, g := range h.object("related").objects("groups") {
			child(child(groups, g.text("name")), "hosts")[name] = nil
		}
	}
	for _, g := range related.objects("groups") {
		name := g.text("name")
		made := child(groups, name)
		if vars := read(g, "the group "+name); len(vars) > 0 {
			made["vars"] = vars
		}
		members := g.object("related")
		for _, h := range members.objects("hosts") {
			if name := h.text("name"); !slices.Contains(off, name) && !isRange(name) {
				child(made, "hosts")[name] = nil
			}
		}
		for _, c := range members.objects("children") {
			child(made, "children")[c.text("name")] = nil
		}
	}
	a.noteNames(about, "Disabled hosts were omitted: %s.", off)
	return vars, hosts, groups
}

// child returns the mapping under a key, which it adds if necessary.
func child(parent map[string]any, key string) map[string]any {
	if parent[key] == nil {
		parent[key] = map[string]any{}
	}
	m, _ := parent[key].(map[string]any)
	return m
}
