package vars

import (
	"slices"
	"strings"

	"volant/controller/project/inventory"
	"volant/controller/project/lang/template"
	"volant/internal/py/value"
)

// group are layers, from the top, that ansible-core combines before it merges them over lower ones.
// That matters under hash_behaviour=merge: a value that is no dict hides only the rest of its group
// if a dict is above it.
type group struct {
	dicts   []*value.Dict
	replace bool // only the topmost value counts
}

// endGroup makes a group of the layers that are in none yet.
func (s *Store) endGroup(groups *[]group, layers []*value.Dict, replace bool) {
	if !s.merge {
		return
	}
	for _, g := range *groups {
		layers = layers[len(g.dicts):]
	}
	if len(layers) > 0 {
		*groups = append(*groups, group{layers, replace})
	}
}

// merger merges the values of a variable, from the bottom.
type merger struct {
	name       string
	v          any
	marked, ok bool
}

func (m *merger) add(v any, marked bool) {
	below, wasDict := asDict(m.v)
	if d, isDict := asDict(v); isDict && wasDict {
		v, marked = inventory.MergeDicts(below, d), marked || m.marked
	}
	m.v, m.marked, m.ok = v, marked, true
}

// asDict also accepts ansible_facts. Merged with anything, it is a plain dict, of which no fact is trusted.
func asDict(v any) (*value.Dict, bool) {
	if facts, ok := v.(*template.Facts); ok {
		return facts.Dict, true
	}
	d, ok := v.(*value.Dict)
	return d, ok
}

func (m *merger) dicts(marked bool, dicts ...*value.Dict) {
	for _, d := range slices.Backward(dicts) {
		if v, ok := d.GetText(m.name); ok {
			m.add(v, marked)
		}
	}
}

func (m *merger) groups(marked bool, groups []group) {
	for _, g := range slices.Backward(groups) {
		own := merger{name: m.name}
		own.dicts(marked, g.counted(m.name)...)
		if own.ok {
			m.add(own.v, marked)
		}
	}
}

// counted returns the layers of g that count for a variable.
func (g group) counted(name string) []*value.Dict {
	if !g.replace {
		return g.dicts
	}
	return g.dicts[:1+slices.IndexFunc(g.dicts, func(d *value.Dict) bool { return d.Has(name) })]
}

// merged is the value of a variable under hash_behaviour=merge. It has the layers of walkFrom, in reverse.
func (c *Context) merged(name string) (out any, marked, ok bool) {
	m := merger{name: name}
	m.dicts(false, c.store.opt.Job)
	m.groups(false, c.step.belowGroups)
	m.groups(c.state.marked(name), c.layer.groups)
	if c.host != "" {
		if name == "ansible_facts" {
			m.add(c.facts.variable(), c.facts.named.Len() > 0)
		}
		if v, ok := hostMagic(c, name); ok {
			m.add(v, c.state.marked(name))
		}
	}
	if v, ok := c.facts.top.GetText(name); ok {
		m.add(v, !c.facts.own[name] && !trustedFact(strings.TrimPrefix(name, "ansible_"), v))
	}
	if c.play != nil {
		m.dicts(false, c.play.vars)
		m.dicts(false, c.files...)
		m.groups(false, c.step.roleGroups)
	}
	if !hidden(name) {
		m.groups(false, c.step.taskGroups)
	}
	if c.state != nil {
		for _, t := range []*table{&c.state.included, &c.state.set} {
			if e, ok := t.get(name); ok {
				m.add(e.v, e.marked)
			}
		}
	}
	m.groups(false, c.step.paramGroups)
	m.dicts(false, c.store.extra)
	return m.v, m.marked, m.ok
}

// replaced reports whether a layer of the task gives nothing to a merged variable, because a higher one of its group has it.
func (l *stepLayers) replaced(layer *value.Dict, name string) (replaced bool) {
	for _, g := range slices.Concat(l.paramGroups, l.taskGroups) {
		if slices.Contains(g.counted(name), layer) {
			return false
		}
		replaced = replaced || slices.Contains(g.dicts, layer)
	}
	return replaced
}
