package jinja

import (
	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
)

// A render knows whether a value contains text that a managed host sent. Example:
//
//	{{ role_path }}/{{ ansible_facts.hostname }}
//
// Reading ansible_facts sets Render.Untrusted. apart evaluates each of the two
// expressions with a flag of its own, so that the host's text in the second does not
// count for the first. A list or dict may contain texts of both the operator and a
// host. Package trust tells which text is whose.

// taint tracks where a render has text of a managed host.
type taint struct {
	untrusted *bool // Render.Untrusted, or unasked
	unasked   bool
	// localsTainted: text of a host was put into a container or namespace of the template, so any of its
	// local names may hold some.
	localsTainted bool
	// slashes: text of a host that has a slash was put into the output, see
	// trust.KeepPath.
	slashes bool
}

// asked makes the render set r.Untrusted when it reads text of a managed host. If that is nil, a private flag
// is used.
func (t *taint) asked(r *Render) {
	t.untrusted = r.Untrusted
	if t.untrusted == nil {
		t.untrusted = &t.unasked
	}
}

// apart evaluates e with a flag of its own, and reports whether the value may contain
// text that a managed host sent.
func (c *Context) apart(e eval, f *frame) (v any, untrusted bool, err error) {
	m := c.run.untrusted
	outer := *m
	*m = false
	v, err = e(c, f)
	untrusted = *m && !harmless(v)
	*m = outer
	return v, untrusted, err
}

// decides evaluates e for a condition. Only true or false of it gets into the output, so
// it does not matter whether it read a managed host's text.
func (c *Context) decides(e eval, f *frame) (any, error) {
	outer := *c.run.untrusted
	v, err := e(c, f)
	*c.run.untrusted = outer
	return v, err
}

// harmless reports whether v is certainly no text of a managed host: a number, a bool, omit,
// or text that is known as the operator's. It does not look into lists and dicts, which
// takes longer.
func harmless(v any) bool {
	switch v := v.(type) {
	case nil, bool, int64, float64, value.Omitted:
		return true
	case string:
		return trust.Known(v)
	case value.Markup:
		return trust.Known(string(v))
	case *value.Template:
		return true // text that stays the operator's
	}
	return false
}

// puts notes that v is written to the output. untrusted is what apart returned with it.
func (t *taint) puts(v any, untrusted bool) {
	if untrusted {
		*t.untrusted = true
		t.slashes = t.slashes || !isPath(v)
	}
}

// putsChanged notes that the lists and dicts of an output may have got text of a managed host after
// they were written to it, as in {{ names }}{% set _ = names.append(ansible_hostname) %}.
func (c *Context) putsChanged(nodes []any) {
	if !c.run.localsTainted || (!c.Mutates() && !c.run.lends) {
		return
	}
	for _, v := range nodes {
		switch v.(type) {
		case *value.List, *value.Dict, value.Tuple, *value.Set:
			c.run.puts(v, true)
		}
	}
}

// isPath reports whether no text of a host in v has a slash, see trust.KeepPath.
func isPath(v any) bool {
	switch v := v.(type) {
	case nil, bool, int64, float64:
		return true
	case string:
		return trust.Path(v)
	}
	return false
}

func allPaths(vs []any) bool {
	for _, v := range vs {
		if !isPath(v) {
			return false
		}
	}
	return true
}

// parts remembers which parts of an expression, such as the items of a list, contain
// text of a managed host.
type parts struct {
	untrusted uint64 // a bit for each of the first 64
	any       bool
}

func (p *parts) add(i int, untrusted bool) {
	if untrusted {
		p.any = true
		if i < 64 {
			p.untrusted |= 1 << i
		}
	}
}

// keep marks the texts of all other parts as the operator's. Afterward they are in one
// value with text of a managed host, and could not be told apart without the mark.
func (p *parts) keep(vs []any) {
	if !p.any {
		return
	}
	for i := range min(len(vs), 64) {
		if p.untrusted&(1<<i) == 0 {
			vs[i] = trust.KeepAll(vs[i])
		}
	}
}

// derived returns the result v of a filter or function. If all arguments were the
// operator's texts, the result is marked as the operator's, too.
func (t *taint) derived(v any, a Args) any {
	if !*t.untrusted || harmless(v) {
		return v
	}
	switch v.(type) {
	case string, value.Markup, *value.List, value.Tuple, *value.Dict:
	default:
		return v
	}
	for _, e := range a.Pos {
		if !trust.All(e) {
			return v
		}
	}
	for _, k := range a.Kw {
		if !trust.All(k.Value) {
			return v
		}
	}
	return trust.KeepAll(v)
}

// reread is called when a name is read from another template. Whether its value came
// from a managed host is not known there, so it counts as such if any value did.
func (t *taint) reread() {
	if t.localsTainted {
		*t.untrusted = true
	}
}

// taintLocals notes that a container of the template may now contain text of a managed host.
func (t *taint) taintLocals() {
	if *t.untrusted {
		t.localsTainted = true
	}
}

// local is v as the value of a name that the template assigns, with a note whether it
// may contain text of a managed host.
func (t *taint) local(v any) slot { return slot{v, true, *t.untrusted && !harmless(v)} }

// put assigns v. untrusted is what apart returned with it.
func (c *Context) put(store assign, f *frame, v any, untrusted bool) error {
	m := c.run.untrusted
	outer := *m
	*m = untrusted
	err := store(c, f, c.assigned(v))
	*m = outer
	return err
}
