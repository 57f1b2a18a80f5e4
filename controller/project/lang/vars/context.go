package vars

import (
	"context"
	"slices"
	"strings"

	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/reads"
	"volant/internal/py/value"
)

// Context has the variables of one host for one task. Only one goroutine may use it at a
// time. It is cheap to make.
type Context struct {
	store *Store
	host  string // empty: no host
	play  *Play  // nil: the view of hostvars
	task  *playbook.Task
	env   any // raw environment keyword
	layer *hostLayers
	step  *stepLayers
	facts *factSet
	state *hostState
	files []*value.Dict
	// shownAs is the host that inventory_hostname names, if that is another: that of
	// the task, for variables of the host that it is delegated to.
	shownAs string
	// localhost is the name that the task first asked for the implicit localhost by. Its
	// items have it in common.
	localhost *string

	overlay []overlay // one for each name

	reader *reads.Set // is notified of what is looked up; may be nil
	peer   bool       // the task of another host reads them, although they have its play

	// Fallback is asked for variables that are not found otherwise: those that
	// ansible-core sets about the connection. It may be nil.
	Fallback func(name string) (v any, marked, ok bool)
	// FallbackNames are the names that Fallback may have.
	FallbackNames []string
	// Running is the task that runs with these variables. It may be nil.
	Running Running
}

// Running is a task while it runs.
type Running interface {
	// TaskVariable returns the variable _task, or nil to leave that name to the playbook.
	// defined says whether the playbook has such a variable.
	TaskVariable(defined bool) any
}

type overlay struct {
	name   string
	v      any
	lazy   func() any
	marked bool
	gone   bool
	fact   bool // see Inject
}

var _ template.Vars = (*Context)(nil)

var (
	noStep   = &stepLayers{}
	noLayers = &hostLayers{groupNames: value.ListOf()}
)

// For returns the variables of a host for the task t. Both may be empty. env is the
// `environment` of the task, not rendered.
func (p *Play) For(ctx context.Context, host string, t *playbook.Task, env any) (*Context, error) {
	reader := p.store.tracker.Host(host)
	if host == "" {
		reader = p.store.PlayReads(p.play)
	}
	return p.ForReader(ctx, reader, host, t, env)
}

// ForReader is For with the set that is notified of what is read, which may be nil.
func (p *Play) ForReader(ctx context.Context, reader *reads.Set, host string, t *playbook.Task, env any) (*Context, error) {
	c := &Context{store: p.store, host: host, play: p, task: t, env: env, step: p.stepFor(t), facts: noFacts, localhost: new(string), reader: reader}
	if host != "" {
		reader.Add(reads.Peer, host)
	}
	if err := c.bind(p.play.Dir); err != nil {
		return nil, err
	}
	files, err := p.varsFiles(ctx, c)
	if err != nil {
		return nil, err
	}
	c.files = files
	p.store.noteReserved(p.vars)
	c.warnReserved()
	return c, nil
}

// Host returns the variables of a host outside of any play, as hostvars sees
// it: no play, role or task variables.
func (s *Store) Host(host, basedir string) (*Context, error) {
	c := &Context{store: s, host: host, step: noStep, facts: noFacts, localhost: new(string), reader: s.tracker.Host(host)}
	err := c.bind(basedir)
	if err == nil {
		c.warnReserved()
	}
	return c, err
}

func (c *Context) bind(basedir string) error {
	c.layer = noLayers
	if c.host == "" {
		return nil
	}
	c.state = c.store.host(c.host)
	c.facts = c.state.facts.Load()
	l, err := c.store.layersOf(c.state, basedir, c.store.rootsOf(c.task))
	if err != nil {
		return err
	}
	c.layer = l
	return nil
}

// HostName is the host the variables are of.
func (c *Context) HostName() string { return c.host }

// ShowAs sets the host that inventory_hostname names: for a delegated task, the host
// that it belongs to.
func (c *Context) ShowAs(host string) { c.shownAs = host }

// All returns every variable, unrendered.
func (c *Context) All() *value.Dict {
	c.reader.Add(reads.Variable, reads.Everything)
	d := value.NewDict(64)
	for n, v := range c.Except(nil) {
		d.Set(n, v)
	}
	return d
}

// Set sets a variable that hides all others of that name in this context.
func (c *Context) Set(name string, v any, marked bool) {
	c.lay(overlay{name: name, v: v, marked: marked})
}

// Inject sets the facts that may be variables.
func (c *Context) Inject(facts *value.Dict, marked bool) {
	c.overlay = slices.DeleteFunc(c.overlay, func(o overlay) bool { return injectable(o.name) && facts.Has(o.name) })
	c.overlay = slices.Grow(c.overlay, facts.Len())
	for k, v := range facts.All() {
		if name, ok := value.Text(k); ok && injectable(name) {
			c.overlay = append(c.overlay, overlay{name: name, v: v, marked: marked, fact: true})
		}
	}
}

// lay adds o to the overlay, and replaces an earlier variable of that name. So a loop
// that sets a variable for each item needs no more memory.
func (c *Context) lay(o overlay) {
	for i := range c.overlay {
		if c.overlay[i].name == o.name {
			c.overlay[i] = o
			return
		}
	}
	c.overlay = append(c.overlay, o)
}

// SetLazy is Set for a value that f computes when it is read.
func (c *Context) SetLazy(name string, marked bool, f func() any) {
	c.lay(overlay{name: name, lazy: f, marked: marked})
}

// Unset removes a variable that Set added.
func (c *Context) Unset(name string) {
	c.lay(overlay{name: name, gone: true})
}

// Clone returns a copy. What Set changes in one does not appear in the other.
func (c *Context) Clone() *Context {
	n := *c
	n.overlay = append([]overlay(nil), c.overlay...)
	return &n
}

// Lookup implements template.Vars.
func (c *Context) Lookup(name string) (v any, marked, ok bool) {
	if v, marked, ok = c.Own(name); !ok && c.Fallback != nil {
		v, marked, ok = c.Fallback(name)
	}
	c.noteLookup(name, ok)
	return v, marked, ok
}

// Own is Lookup without Fallback. It serves the settings of connections, and is not tracked as a
// read.
func (c *Context) Own(name string) (v any, marked, ok bool) {
	for i := range c.overlay {
		o := &c.overlay[i]
		if o.name != name {
			continue
		}
		switch {
		case o.gone: // the value of a lower layer counts again
			return c.below(name)
		case o.lazy != nil:
			o.v, o.lazy = o.lazy(), nil
		}
		return o.v, o.marked, true
	}
	v, marked, ok = c.below(name)
	if name == "_task" && c.Running != nil {
		if t := c.Running.TaskVariable(ok); t != nil {
			return t, false, true
		}
	}
	_, distrusted := c.store.distrusted.get(name)
	return v, marked || distrusted && ok, ok
}

func (c *Context) below(name string) (v any, marked, ok bool) {
	if v, ok := c.magicVar(name); ok {
		return v, namesHosts[name] && c.store.named.Load(), true
	}
	if v, ok := c.store.opt.Run.GetText(name); ok {
		return v, false, true
	}
	if !c.store.merge {
		return c.first(name)
	}
	return c.merged(name)
}

// Place is the position in a file where the value of a variable was written, or zero if
// that is not known.
func (c *Context) Place(name string) (pos value.Pos) {
	for i := range c.overlay {
		if c.overlay[i].name == name {
			return pos
		}
	}
	if _, magic := c.magicVar(name); magic || c.store.opt.Run.Lookup(name) != nil {
		return pos
	}
	c.walkFrom(name, func(v any, _ bool, from *value.Dict) bool {
		if from != nil {
			pos = from.EntryPos(name)
		}
		return false
	})
	return pos
}

// InjectedByDefault implements template.InjectedFacts.
func (c *Context) InjectedByDefault(name string) (injected bool) {
	if !c.store.injectByDefault || name == "ansible_local" {
		return false
	}
	if i := slices.IndexFunc(c.overlay, func(o overlay) bool { return o.name == name && !o.gone }); i >= 0 {
		return c.overlay[i].fact
	}
	if _, ok := c.facts.top.GetText(name); !ok {
		return false
	}
	c.walkFrom(name, func(_ any, _ bool, from *value.Dict) bool {
		injected = from == c.facts.top
		return false
	})
	return injected
}

// first returns the value of the topmost layer that has the name.
func (c *Context) first(name string) (out any, marked, ok bool) {
	c.walk(name, func(v any, m bool) bool {
		out, marked, ok = v, m, true
		return false
	})
	return
}

// walk calls f with the value of each layer that has name, from the top, until
// f returns false.
func (c *Context) walk(name string, f func(v any, marked bool) bool) {
	c.walkFrom(name, func(v any, marked bool, _ *value.Dict) bool { return f(v, marked) })
}

// walkFrom is walk that also tells which mapping a value is from, nil
// for values that are in none.
func (c *Context) walkFrom(name string, f func(v any, marked bool, from *value.Dict) bool) {
	dicts := func(ds ...*value.Dict) bool {
		for _, d := range ds {
			if v, ok := d.GetText(name); ok && !f(v, false, d) {
				return false
			}
		}
		return true
	}
	if !dicts(c.store.extra) || !dicts(c.step.params...) {
		return
	}
	if c.state != nil {
		if e, ok := c.state.set.get(name); ok && !f(e.v, e.marked, nil) {
			return
		}
		if e, ok := c.state.included.get(name); ok && !f(e.v, e.marked, nil) {
			return
		}
	}
	if !hidden(name) && !dicts(c.step.task...) {
		return
	}
	if c.play != nil && (!dicts(c.step.roles...) || !dicts(c.files...) || !dicts(c.play.vars)) {
		return
	}
	if v, ok := c.facts.top.GetText(name); ok && !f(v, !c.facts.own[name] && !trustedFact(strings.TrimPrefix(name, "ansible_"), v), c.facts.top) {
		return
	}
	if c.host != "" {
		if name == "ansible_facts" {
			f(c.facts.variable(), c.facts.named.Len() > 0, nil)
			return
		}
		if v, ok := hostMagic(c, name); ok && !f(v, c.state.marked(name), nil) {
			return
		}
	}
	for _, d := range c.layer.dicts {
		if v, ok := d.GetText(name); ok && !f(v, c.state.marked(name), d) {
			return
		}
	}
	own, shared := c.step.defaults(name)
	_ = dicts(own...) && dicts(shared...) && dicts(c.store.opt.Job)
}

// hosts implements template.Hosts, for a task.
type hosts struct {
	s *Store
	c *Context
}

// HostVars implements template.Hosts.
func (h hosts) HostVars(host string) (template.Vars, error) {
	name, known := h.c.Named(host)
	h.c.reader.Add(reads.Peer, host)
	if !known {
		return nil, nil //nolint:nilnil // as template.Hosts says it
	}
	c, err := h.s.Host(name, h.basedir())
	if err != nil {
		return nil, err
	}
	c.reader = h.c.reader
	return c, nil
}

// basedir is where hostvars finds group_vars and host_vars: beside the playbook of the play, which
// may be an imported one.
func (h hosts) basedir() string {
	if p := h.c.play; p != nil && p.play.Dir != "" {
		return p.play.Dir
	}
	return h.s.Basedir()
}

// Known implements template.Hosts.
func (h hosts) Known(host string) bool {
	h.c.reader.Add(reads.Peer, host)
	_, known := h.c.Named(host)
	return known
}

// Named returns the inventory's name of a host that the task asks for. Localhost has
// several: where no source and no play named it, the first that is asked for counts.
func (c *Context) Named(host string) (name string, known bool) {
	c.store.Inventory(func(inv *inventory.Inventory) {
		x := inv.Seen(host)
		if x == nil {
			return
		}
		name, known = x.Name, true
		if x.Implicit {
			if *c.localhost == "" {
				*c.localhost = name
			}
			name = *c.localhost
		}
	})
	return name, known
}

// Hosts implements template.Hosts.
func (h hosts) Hosts() []string {
	h.ReadGroup("all")
	h.ReadOrder("all")
	var out []string
	h.s.Inventory(func(inv *inventory.Inventory) {
		for _, x := range inv.VisibleHosts() {
			out = append(out, x.Name)
		}
	})
	return out
}

// Match implements template.Hosts.
func (h hosts) Match(pattern string) (out []string, err error) {
	h.readPattern(pattern)
	h.s.Inventory(func(inv *inventory.Inventory) {
		var found []*inventory.Host
		found, err = inv.MatchVisible(pattern)
		for _, x := range found {
			out = append(out, x.Name)
		}
		if len(found) == 1 && found[0].Implicit {
			out[0] = pattern // the lookup makes a localhost of its own, named as asked for
		}
	})
	return out, err
}
