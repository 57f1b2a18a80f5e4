package template

import (
	"slices"

	"volant/controller/project/compat"
	"volant/controller/project/lang/jinja"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// hostVars is the variable `hostvars`: one mapping per host, rendered in that
// host's own scope.
type hostVars struct{ s *Scope }

var (
	_ jinja.Mapping   = (*hostVars)(nil)
	_ jinja.Container = (*hostVars)(nil)
)

// TypeName implements jinja.Object.
func (h *hostVars) TypeName() string { return "HostVars" }

// Item implements jinja.Indexer. An unknown host is undefined.
func (h *hostVars) Item(_ *jinja.Context, key any) (any, bool, error) {
	name, ok := value.Text(key)
	if !ok {
		return nil, false, nil
	}
	if shared := sharedPeer(h.s, name); shared != nil {
		return shared, true, nil
	}
	sub, err := h.s.other(name)
	if err != nil {
		return nil, false, err
	}
	if sub == nil {
		return unknownHost(name), true, nil
	}
	return &allVars{s: sub, reader: h.s, kind: "HostVarsVars"}, true, nil
}

func unknownHost(name string) *value.Undefined {
	return &value.Undefined{Name: name, Hint: "hostvars[" + value.Repr(name) + "]"}
}

// Contains implements jinja.Container.
func (h *hostVars) Contains(_ *jinja.Context, key any) (bool, error) {
	if !value.Hashable(key) {
		return false, value.TypeErrorf("unhashable type: '%s'", value.TypeName(value.Unhashable(key)))
	}
	name, ok := value.Text(key)
	return ok && h.s.opt.Hosts.Known(name), nil
}

// Keys implements jinja.Mapping.
func (h *hostVars) Keys(*jinja.Context) ([]any, error) {
	hosts := h.s.opt.Hosts.Hosts()
	out := make([]any, len(hosts))
	for i, name := range hosts {
		out[i] = name
	}
	if !h.s.has(compat.HostvarsLacksLocalhost) && !slices.Contains(hosts, "localhost") {
		out = append(out, "localhost")
	}
	return out, nil
}

// Len implements jinja.Sized.
func (h *hostVars) Len() int {
	n := len(h.s.opt.Hosts.Hosts())
	if !h.s.has(compat.HostvarsLacksLocalhost) {
		n++ // also if the inventory has localhost
	}
	return n
}

// other is the scope of a host whose variables are read through hostvars; nil when
// there is no such host.
func (s *Scope) other(host string) (*Scope, error) {
	if sub, ok := s.state.others[host]; ok {
		return sub, nil
	}
	vars, err := s.opt.Hosts.HostVars(host)
	if err != nil || vars == nil {
		return nil, err
	}
	sub := &Scope{e: s.e, ctx: s.ctx, vars: vars, opt: s.opt, state: s.state, depth: s.depth, ofHost: !s.state.nestedHostvars, host: host}
	if s.state.others == nil {
		s.state.others = map[string]*Scope{}
	}
	s.state.others[host] = sub
	if len(s.state.others) == stopwatch.ManyHosts {
		s.state.stopwatch.Begin(stopwatch.Template, stopwatch.ReadsManyHosts).End()
	}
	return sub, nil
}

// allVars is every variable of a scope as a mapping: `vars`, or one host's
// entry of hostvars.
type allVars struct {
	s      *Scope
	reader *Scope // whose render reads it, when it is another host's
	kind   string
}

var _ jinja.Mapping = (*allVars)(nil)

// TypeName implements jinja.Object.
func (v *allVars) TypeName() string { return v.kind }

// Item implements jinja.Indexer.
func (v *allVars) Item(c *jinja.Context, key any) (any, bool, error) {
	name, ok := value.Text(key)
	if !ok {
		return nil, false, nil
	}
	if v.reader == nil {
		r, ok, err := v.s.resolve(name)
		if c != nil && c.Lends() {
			return c.Lend([2]any{v.s, name}, r), ok, err
		}
		return private(c, r), ok, err
	}
	r, err := v.reader.from(v.s, func() (r any, err error) {
		r, ok, err = v.s.resolve(name)
		if isUndefined(r) && v.kind == "HostVarsVars" && !v.s.has(compat.HostvarsCanBeUndefined) {
			raw, _, _ := v.s.vars.Lookup(name)
			return old(v.s).undefinedAsText(raw, 0)
		}
		return r, err
	})
	v.reader.warnInjected(v.s.vars, name, r)
	return private(c, r), ok, err
}

// private returns a copy for a template that modifies containers.
func private(c *jinja.Context, v any) any {
	if c == nil || !c.Mutates() {
		return v
	}
	return value.Copy(v)
}

// orNested runs a render. In ansible-core, hostvars is undefined in a variable that is itself
// read through hostvars. A render that fails after it came upon that runs again with hostvars
// defined everywhere, so that it gives a value and never differs from one that succeeds there.
func (s *Scope) orNested(render func() error) error {
	st := s.state
	err := render()
	if err == nil || !st.missedHostvars || st.nestedHostvars || s.depth > 0 || s.ctx.Err() != nil {
		return err
	}
	done, others := s.done, st.others
	s.done, st.others, st.nestedHostvars = nil, nil, true
	err = render()
	s.done, st.others, st.nestedHostvars = done, others, false
	return err
}

// Keys implements jinja.Mapping.
func (v *allVars) Keys(*jinja.Context) ([]any, error) {
	if v.s.opt.Reads != nil {
		v.s.opt.Reads(v.s.host, AllVariables)
	}
	var out []any
	for name := range v.s.vars.Names() {
		out = append(out, name)
	}
	if v.hasHostvars() {
		out = append(out, "hostvars")
	}
	return out, nil
}

// nameSet is Vars that reports whether Names has a name, without listing them.
type nameSet interface{ Has(name string) bool }

// Has implements nameSet.
func (l layered) Has(name string) bool { return l.top.Has(name) || hasName(l.Vars, name) }

func hasName(vars Vars, name string) bool {
	if set, ok := vars.(nameSet); ok {
		return set.Has(name)
	}
	return slices.Contains(slices.Collect(vars.Names()), name)
}

// Contains implements jinja.Container. It renders nothing.
func (v *allVars) Contains(_ *jinja.Context, key any) (bool, error) {
	if !value.Hashable(key) {
		return false, value.TypeErrorf("unhashable type: '%s'", value.TypeName(value.Unhashable(key)))
	}
	name, ok := value.Text(key)
	if ok && v.s.opt.Reads != nil {
		v.s.opt.Reads(v.s.host, name)
	}
	return ok && (name == "hostvars" && v.hasHostvars() || hasName(v.s.vars, name)), nil
}

// hasHostvars reports whether hostvars is an entry besides the scope's own variables, as it is in `vars`.
func (v *allVars) hasHostvars() bool {
	_, _, own := v.s.vars.Lookup("hostvars")
	return v.kind == "dict" && v.s.opt.Hosts != nil && !v.s.ofHost && !own
}

// Len implements jinja.Sized.
func (v *allVars) Len() int {
	n := 0
	for range v.s.vars.Names() {
		n++
	}
	if v.hasHostvars() {
		n++
	}
	return n
}
