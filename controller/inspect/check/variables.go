package check

import (
	"context"
	"path/filepath"
	"slices"

	"volant/controller/project/config"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// variableWalker visits each mapping that sets variables once.
type variableWalker struct {
	c      *checker
	looked map[*value.Dict]bool
	visit  func(*value.Dict)
}

func (w *variableWalker) in(d *value.Dict) {
	if d.Len() > 0 && !w.looked[d] {
		w.looked[d] = true
		w.visit(d)
	}
}

// warnInert warns about the variables of a mapping that have no effect.
func (c *checker) warnInert(d *value.Dict) {
	for k, v := range d.All() {
		name, _ := value.Text(k)
		if text := config.VariableWarning(name, v); text != "" && !c.twice(Fault{Text: name}) {
			c.warn(text, d.KeyPos(name))
		}
	}
}

// task looks at the variables of a task, of its blocks and of its role.
func (w *variableWalker) task(t *playbook.Task) {
	for _, d := range t.Chain() {
		w.in(d)
	}
	if r := t.Role; r != nil {
		for _, d := range []*value.Dict{r.Defaults, r.RoleVars, r.Vars, r.Params} {
			w.in(d)
		}
	}
	if playbook.Is(t.ActionName(), "set_fact") {
		w.in(t.Args)
	}
}

// project looks at the settings, the extra variables, the plays and the inventories, by default the configured one.
func (w *variableWalker) project(ctx context.Context, inventories ...string) {
	c := w.c
	for _, text := range append(c.Config.Warnings(), c.Config.OldSettingWarnings()...) {
		c.warn(text, value.Pos{})
	}
	so := c.StoreOptions(ctx, c.Dir, nil)
	so.Sink = usererr.Discard
	w.in(so.Extra)
	if inventories == nil {
		inventories = c.inventories
	}
	if inventories != nil {
		o := c.InventoryOptions(ctx)
		o.Sink, o.Static = nil, true
		if inv, err := inventory.Load(ctx, inventories, o); err == nil {
			so.Inventory = inv
			c.spelling.inventory(inv)
			c.static = inv
		}
	}
	store, dirs := vars.New(so).Quiet(), map[string]bool{c.Dir: true}
	for _, p := range c.plays {
		w.in(p.Vars)
		dirs[p.Dir] = true
		for _, f := range p.VarsFiles {
			name, ok := value.Text(f)
			if !ok || playbook.MaybeTemplate(f) {
				continue
			}
			if !filepath.IsAbs(name) {
				name = filepath.Join(p.Dir, name)
			}
			data, _, _ := c.Files.LoadFile(name) // a run reports the error
			if d, ok := data.(*value.Dict); ok {
				w.in(d)
			}
		}
	}
	names := []string{"localhost"}
	for _, h := range so.Inventory.Hosts() {
		names = append(names, h.Name)
	}
	for dir := range dirs {
		for _, name := range names {
			if host, err := store.Host(name, dir); err == nil {
				for _, d := range host.InventoryLayers() {
					w.in(d)
				}
			}
		}
	}
}

// warnUnreadInventories warns about each source that gives no host, group or variable.
func (c *checker) warnUnreadInventories(ctx context.Context, sources []string) {
	o := c.InventoryOptions(ctx)
	o.Sink, o.Static = nil, true
	for _, source := range sources {
		inv, err := inventory.Load(ctx, []string{source}, o)
		if err != nil || isEmptyInventory(inv) {
			c.warn("No host or group was read from the inventory '"+c.short(source)+"'. Only static inventories are read.", value.Pos{})
		}
	}
}

func isEmptyInventory(inv *inventory.Inventory) bool {
	const builtinGroups = 2 // all and ungrouped
	hasVariables := inv.Group("all").Vars.Len() > 0
	return len(inv.Hosts()) == 0 && len(inv.Groups()) <= builtinGroups && !hasVariables
}

// warnInvalidVariableDirectories checks group_vars and host_vars beside the playbooks and the
// inventories.
func (c *checker) warnInvalidVariableDirectories() {
	var dirs []string
	if c.static != nil {
		dirs = c.static.Bases()
	}
	for _, b := range c.books {
		for _, p := range b.plays {
			if !b.roleAlone && !slices.Contains(dirs, p.Dir) {
				dirs = append(dirs, p.Dir)
			}
		}
	}
	for _, dir := range dirs {
		c.warnInvalidInventoryVariables(dir)
	}
}
