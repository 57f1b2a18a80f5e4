package explain

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/inventory"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
)

// groupBy adds the hosts to their groups where that is certain, and notes the other groups.
func (w *walk) groupBy(ctx context.Context, step *compile.Step, like setter) error {
	t := step.Task
	certain := w.chanceOf(step) == always && (step.Splice == nil || len(w.members) == 1) && !step.Keywords.Has(playbook.RunOnce)
	uncertain := map[string]map[string]bool{} // hosts by pattern of groups
	for _, host := range w.hosts {
		s, err := w.site(ctx, host, step)
		if err != nil {
			return err
		}
		sites, known := s.items(ctx, t, "files")
		var joins [][]string // a group and its parents; the items do not see each other's groups
		for _, item := range sites {
			runs := item.condition(ctx)
			if runs == never {
				continue
			}
			names := append(item.patterns(ctx, t.Args.Lookup("key")), item.patterns(ctx, cmp.Or[any](t.Args.Lookup("parents"), "all"))...)
			if certain && known && runs == always && t.Args.Has("key") && !strings.ContainsAny(strings.Join(names, ""), "* ") {
				joins = append(joins, names)
				continue
			}
			for _, name := range names {
				name = strings.ReplaceAll(name, " ", "*")
				if uncertain[name] == nil {
					uncertain[name] = map[string]bool{}
				}
				uncertain[name][host] = true
			}
		}
		for _, names := range joins {
			w.store.Change(func(inv *inventory.Inventory) { _, err = inv.AddToGroup(host, names[0], names[1:]) })
			if err != nil {
				return err
			}
			if host == w.report.Host {
				w.note("group_by at %s adds %s to the group %s.", w.short(locate(t.Pos)), host, names[0])
			}
		}
	}
	for _, pattern := range slices.Sorted(maps.Keys(uncertain)) {
		like.hosts, like.except = uncertain[pattern], ""
		w.mayJoin(pattern, like)
	}
	return nil
}

// patterns is pattern for a name or a list of names.
func (s *site) patterns(ctx context.Context, raw any) (out []string) {
	if ev := s.render(ctx, raw); ev.known() {
		return playbook.TextList(ev.value)
	}
	mapLeaves(raw, func(leaf any) any {
		out = append(out, s.pattern(ctx, leaf))
		return nil
	})
	return out
}

// addHost notes the hosts, groups and variables that add_host may change.
func (w *walk) addHost(ctx context.Context, s *site, t *playbook.Task, like setter) {
	like.hosts, like.except, like.def.level = nil, "", vars.Magic
	w.define(like, "hostvars")
	w.define(like, "groups")
	args := t.Args.Clone()
	args.Places = t.Args.Places
	take := func(aliases ...string) (raw any) {
		for _, key := range aliases {
			raw = cmp.Or(raw, args.Lookup(key))
			args.Delete(key)
		}
		return raw
	}
	name, groups := cmp.Or[any](take("name", "hostname", "host"), "*"), cmp.Or[any](take("groupname", "groups", "group"), "all")
	sites, _ := s.items(ctx, t, "files")
	for _, item := range sites {
		// Other hosts are read through hostvars, which is unknown from here on.
		if host, _, _ := strings.Cut(item.pattern(ctx, name), ":"); !matches(host, w.report.Host) {
			continue
		}
		like.hosts, like.def.level = map[string]bool{w.report.Host: true}, vars.InventoryHost
		w.setters.add(w.settersOf(args, like)...)
		for group := range strings.SplitSeq(strings.Join(item.patterns(ctx, groups), ","), ",") {
			w.mayJoin(strings.TrimSpace(group), like)
		}
	}
}

// mayJoin notes the variables of the groups that match a pattern, which the hosts of like may join.
func (w *walk) mayJoin(pattern string, like setter) {
	if pattern == "all" {
		return
	}
	inv := w.project.Inventory
	like.def.level = vars.Magic
	w.define(like, "group_names")
	w.define(setter{reason: like.reason, def: like.def}, "groups")
	var groups []*inventory.Group
	for _, g := range inv.Groups() {
		if matches(pattern, g.Name) {
			groups = append(append(groups, g), g.Ancestors()...)
		}
	}
	bases := append(inv.Bases(), w.plan.Play.Dir, w.store.Basedir())
	for _, base := range bases {
		entries, _ := os.ReadDir(filepath.Join(base, "group_vars")) // there may be none
		for _, entry := range entries {
			if name := strings.TrimSuffix(entry.Name(), filepath.Ext(entry.Name())); matches(pattern, name) && inv.Group(name) == nil {
				groups = append(groups, &inventory.Group{Name: name})
			}
		}
	}
	own := inv.Seen(w.report.Host).Groups
	if like.hosts[w.report.Host] {
		w.groups = append(w.groups, pattern)
	}
	reason := like.reason + " at " + w.short(locate(like.def.pos))
	for _, g := range groups {
		if g.Name == "all" || g.Name == "ungrouped" {
			continue
		}
		like.reason, like.except = reason+", through the group "+g.Name, ""
		if slices.Contains(own, g) {
			like.except = w.report.Host
		} else if like.hosts[w.report.Host] {
			w.groups = append(w.groups, g.Name)
		}
		like.def.level = vars.InventoryGroup
		w.setters.add(w.settersOf(g.Vars, like)...)
		for i, base := range bases {
			like.def.level = vars.InventoryGroupVars
			if i >= len(inv.Bases()) {
				like.def.level = vars.PlaybookGroupVars
			}
			found, err := w.dirs.Vars(base, nil, g)
			if err != nil {
				w.note("%s", cmp.Or(w.secrets.lockedFile(), err))
				w.define(like, "*")
			}
			for _, d := range found {
				w.setters.add(w.settersOf(d, like)...)
			}
		}
	}
}
