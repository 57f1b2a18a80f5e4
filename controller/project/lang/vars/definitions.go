package vars

import (
	"cmp"
	"slices"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// Level is a number in Ansible's documented list of variable precedence. It only labels a
// layer: the order is that of walkFrom.
type Level int

// The levels, and Magic for variables that the list does not have.
const (
	CommandLine Level = iota + 1
	RoleDefaults
	InventoryGroup
	InventoryAll
	PlaybookAll
	InventoryGroupVars
	PlaybookGroupVars
	InventoryHost
	InventoryHostVars
	PlaybookHostVars
	HostFacts
	PlayVars
	PlayPrompt
	PlayFiles
	RoleVars
	BlockVars
	TaskVars
	IncludeVars
	SetFacts
	RoleParams
	IncludeParams
	ExtraVars
	Magic
)

// String is the name of the level.
func (l Level) String() string {
	return [...]string{
		"", "command line values", "role defaults", "inventory file or script group vars", "inventory group_vars/all",
		"playbook group_vars/all", "inventory group_vars/*", "playbook group_vars/*", "inventory file or script host vars",
		"inventory host_vars/*", "playbook host_vars/*", "host facts and cached set_facts", "play vars", "play vars_prompt",
		"play vars_files", "role vars", "block vars", "task vars", "include_vars", "set_facts and registered vars",
		"role and include_role params", "include params", "extra vars", "magic variable",
	}[l]
}

// groupLevels has the levels of the entries of VARIABLE_PRECEDENCE.
var groupLevels = map[string]Level{
	"all_inventory": InventoryGroup, "groups_inventory": InventoryGroup, "all_plugins_inventory": InventoryAll,
	"all_plugins_play": PlaybookAll, "groups_plugins_inventory": InventoryGroupVars, "groups_plugins_play": PlaybookGroupVars,
}

// Definition is the unrendered value of a variable in one layer.
type Definition struct {
	Value any
	Level Level
	From  *value.Dict // nil for a value that is computed
	// Replaced says that hash_behaviour=merge leaves the value out, as it does with block vars under task vars.
	Replaced bool
}

// Definitions returns the layers that define a variable, the winner first. It is meant for a
// Store in which no task has run.
func (c *Context) Definitions(name string) []Definition {
	var out []Definition
	_, magic := c.magicVar(name)
	if magic || c.store.opt.Run.Has(name) || slices.ContainsFunc(c.overlay, func(o overlay) bool { return o.name == name }) {
		v, _, _ := c.Own(name)
		out = append(out, Definition{Value: v, Level: Magic})
	}
	var levels map[*value.Dict]Level
	c.walkFrom(name, func(v any, _ bool, from *value.Dict) bool {
		if levels == nil {
			levels = c.levels()
		}
		out = append(out, Definition{v, cmp.Or(levels[from], Magic), from, c.step.replaced(from, name)})
		return true
	})
	return out
}

// levels labels the layers. A mapping that is in several has the highest of its levels.
func (c *Context) levels() map[*value.Dict]Level {
	levels := map[*value.Dict]Level{}
	label := func(l Level, dicts ...*value.Dict) {
		for _, d := range dicts {
			levels[d] = l
		}
	}
	label(RoleDefaults, c.step.below...)
	if c.state != nil {
		_, _ = c.store.buildHost(c.host, c.layer.basedir, c.layer.roots, levels) // bind has reported errors
	}
	label(HostFacts, c.facts.top)
	if c.play != nil {
		label(PlayVars, c.play.vars)
	}
	label(PlayFiles, c.files...)
	label(RoleVars, c.step.roles...)
	label(RoleVars, c.step.task...)
	if t := c.task; t != nil {
		label(BlockVars, t.Chain()...)
		for _, s := range append(t.Includes(), t) {
			switch s.Include {
			case playbook.IncludeRole:
				label(RoleParams, s.Vars)
			case playbook.IncludeTasks:
				label(IncludeParams, s.Vars)
			default:
				label(TaskVars, s.Vars)
			}
		}
		_, parents := t.IncludeParams()
		for _, r := range append(slices.Concat(parents, t.DepChain()), t.Role) {
			if r != nil {
				label(RoleParams, r.Params)
			}
		}
	}
	label(ExtraVars, c.store.extra)
	return levels
}
