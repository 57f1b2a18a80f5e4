package jinja

import (
	"context"
	"errors"
	"strings"

	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// Context is one template being rendered. Filters, tests and functions get it
// to read lazily rendered values and to call each other.
type Context struct {
	r          *Render
	run        *running
	t          *Template
	names      []slot         // the values of t.names that are known so far
	exported   map[string]any // top-level assignments, which blocks and includes see
	locals     map[string]any // names that were passed to an include or a scoped block
	outer      *Context       // set for an include or import with context: whose names it sees, too
	novars     bool           // an import without context sees no variables
	parent     *Template      // what the template extends
	blocks     map[string][]*block
	superDepth int
	state      *state // memory that later renders use again; may be nil
}

// use sets the template whose names are looked up.
func (c *Context) use(t *Template) {
	c.t = t
	c.names = nil
	if len(t.names) > 0 {
		c.names = make([]slot, len(t.names))
	}
}

// begin prepares c for running c.t from its root.
func (c *Context) begin() {
	if c.t.shares {
		c.exported = map[string]any{}
		c.blocks = make(map[string][]*block, len(c.t.blocks))
	}
	for n, b := range c.t.blocks {
		c.blocks[n] = []*block{b}
	}
}

// runRoot runs the template and those that it extends, and writes to out. It returns the
// frame of the template itself.
func (c *Context) runRoot(out *output) (*frame, error) {
	if err := c.run.enter(); err != nil {
		return nil, err
	}
	defer c.run.leave()
	if c.t.bindsBeforeLoad && !c.Mutates() && loadsMutator(c) {
		copyVariables(c)
	}
	beginLending(c)
	f := c.frame()
	err := c.t.root(c, f, out)
	if err == nil && c.parent != nil {
		pc := *c
		pc.parent = nil
		pc.use(c.parent)
		out.mute = false
		_, err = pc.runRoot(out)
	}
	return f, err
}

// sub is the context of a template included or imported.
func (c *Context) sub(t *Template, withContext bool) *Context {
	if t.mutates && !c.Mutates() {
		copyVariables(c)
	}
	s := &Context{r: c.r, run: c.run, novars: c.novars || !withContext}
	if withContext {
		s.outer = c
	}
	s.use(t)
	s.begin()
	return s
}

func (c *Context) withLocals(locals map[string]any) *Context {
	n := *c
	n.locals = locals
	outer := *c
	n.outer = &outer
	n.names = make([]slot, len(c.t.names))
	return &n
}

func (c *Context) export(name string, v any) {
	if c.exported != nil {
		c.exported[name] = v
	}
}

// Data is what the caller of the render passed as Render.Data.
func (c *Context) Data() any { return c.r.Data }

// Untrusted reports whether what is being evaluated holds text of a managed host.
func (c *Context) Untrusted() bool { return *c.run.untrusted }

// Ctx is the context.Context of the render.
func (c *Context) Ctx() context.Context { return c.r.Ctx }

// Pos is where the template being rendered was written.
func (c *Context) Pos() value.Pos { return c.r.Pos }

// Limits are the limits of the render.
func (c *Context) Limits() Limits { return c.run.limits }

// Mutates reports whether the template may change containers, so that what is
// shared has to be copied before it gets it.
func (c *Context) Mutates() bool { return c.t.mutates || c.run.loadedMutator }

// Template is the name of the template being rendered, "" for one without.
func (c *Context) Template() string { return c.t.name }

// name returns the variable or global with the given id, a marker if there is
// none.
func (c *Context) name(id int) (any, error) {
	if s := &c.names[id]; s.set && c.exported == nil {
		return s.read(c), nil
	}
	name := c.t.names[id]
	v, ok, err := c.find(name, &c.names[id])
	if err != nil {
		return nil, err
	}
	if !ok {
		return &value.Undefined{Name: name, Hint: value.Repr(name) + " is undefined", Pos: c.r.Pos}, nil
	}
	return v, nil
}

// Lookup returns the variable or global name as an expression would see it.
func (c *Context) Lookup(name string) (v any, ok bool, err error) { return c.find(name, nil) }

// find looks name up. A value that cannot change during the render is also stored in
// keep.
func (c *Context) find(name string, keep *slot) (any, bool, error) {
	if c.exported != nil {
		if v, ok := c.exported[name]; ok {
			c.run.reread()
			return v, true, nil
		}
	}
	if c.locals != nil {
		if v, ok := c.locals[name]; ok {
			c.run.reread()
			return v, true, nil
		}
	}
	if keep != nil && keep.set {
		return keep.read(c), true, nil
	}
	if c.outer != nil {
		return c.outer.find(name, nil)
	}
	if c.r.Vars != nil && !c.novars {
		outer := *c.run.untrusted
		*c.run.untrusted = false
		v, ok, err := resolveVariable(c, name)
		if err == nil && ok {
			v, err = c.Read(v)
		} else if err != nil {
			err = &fatal{err}
		}
		untrusted := *c.run.untrusted
		*c.run.untrusted = outer || untrusted
		if err != nil {
			return nil, false, err
		}
		if ok {
			if c.Mutates() {
				// Everything inside is rendered first, so that the copy shares no
				// container with the result of a nested template.
				if r, err := c.Realize(v); err == nil {
					v = r
				}
			}
			if c.Mutates() || c.run.lends {
				v = c.run.own(name, v)
			}
			if keep != nil {
				*keep = slot{v, true, untrusted}
			}
			return v, true, nil
		}
	}
	if v, ok := lookupGlobal(c.table(), name); ok {
		if keep != nil {
			*keep = slot{v, true, false}
		}
		return v, true, nil
	}
	return nil, false, nil
}

// own returns the render's own copy of a variable's container, so that the
// template can change it.
func (r *running) own(key, v any) any {
	switch v.(type) {
	case *value.List, *value.Dict, *value.Set:
	default:
		return v
	}
	if c, ok := r.copies[key]; ok {
		r.reread()
		return c
	}
	if r.copies == nil {
		r.copies = map[any]any{}
	}
	var c any
	if r.lends {
		c = r.adopt(v, false, 0)
	} else {
		c = value.Copy(v)
	}
	r.copies[key] = c
	return c
}

func (c *Context) table() Table {
	if c.r.Table != nil {
		return c.r.Table
	}
	return c.t.table
}

// fatal is an error that ends the whole render.
type fatal struct{ error }

func (e *fatal) Unwrap() error { return e.error }

func isFatal(err error) bool {
	switch err.(type) {
	case *fatal, *LimitError:
		return true
	}
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// marker turns an error of the template into a marker. An error that ends the whole
// render is returned as err.
func (c *Context) marker(err error) (any, error) {
	if u, ok := err.(*value.Undefined); ok {
		return u, nil
	}
	if isFatal(err) {
		if f, ok := err.(*fatal); ok {
			err = f.error
		}
		return nil, err
	}
	return &value.Undefined{Hint: err.Error(), Pos: c.r.Pos, Err: err}, nil
}

// caught is marker for a call that failed, but errors that end the render stay wrapped
// in fatal.
func (c *Context) caught(err error) (any, error) {
	if isFatal(err) {
		return nil, err
	}
	return c.marker(err)
}

// Undefined makes a marker with the given hint, or "'name' is undefined".
func (c *Context) Undefined(name, hint string) *value.Undefined {
	if hint == "" {
		hint = value.Repr(name) + " is undefined"
	}
	return c.undefined(name, hint)
}

func (c *Context) undefined(name, hint string) *value.Undefined {
	return &value.Undefined{Name: name, Hint: hint, Pos: c.r.Pos}
}

// noAttr is the marker for v.name that is not there.
func (c *Context) noAttr(v any, name string) *value.Undefined {
	return c.undefined(name, "object of type '"+typeName(v)+"' has no attribute "+value.Repr(name))
}

// NoAttribute is the AttributeError of Python code that reads a missing attribute of v.
func NoAttribute(v any, name string) error {
	kind := typeName(v)
	if kind == "method" { // it forwards attributes to its function
		kind = "function"
	}
	return value.Raise("AttributeError", "'%s' object has no attribute '%s'", kind, name)
}

func typeName(v any) string { return value.TypeName(v) }

// firstMarker returns the first argument that is a marker.
func (a Args) firstMarker() *value.Undefined {
	for _, v := range a.Pos {
		if u, ok := v.(*value.Undefined); ok {
			return u
		}
	}
	for _, k := range a.Kw {
		if u, ok := k.Value.(*value.Undefined); ok {
			return u
		}
	}
	return nil
}

// kindOfArgs is what a function's arguments may be, see Plugin.
type kindOfArgs struct{ lazy, embedded, markup, keys, texts bool }

func (p *Plugin) args() kindOfArgs {
	return kindOfArgs{p.Lazy, p.Embedded, p.Lazy || p.Markup, p.Keys, p.Texts}
}

// ready prepares arguments for a function. Texts become strings. Containers are rendered
// with all that is in them, unless lazy. The error is a marker that was found there.
func (c *Context) ready(a *Args, k kindOfArgs) error {
	one := func(v any) (any, error) {
		switch x := v.(type) {
		case string, int64, bool, nil, *value.Undefined:
			return v, nil
		case *value.Template:
			if k.texts || k.embedded && LooksTemplate(x.Text) {
				return v, nil
			}
			return x.Text, nil
		case value.Markup:
			if !k.markup {
				return string(x), nil
			}
		case *value.List, *value.Dict, value.Tuple, *value.Set, *Group, Mapping:
			if !k.lazy {
				if _, ok := x.(Mapping); ok {
					return v, nil
				}
				return c.Realize(v)
			}
		}
		return v, nil
	}
	for i, v := range a.Pos {
		if _, isDict := v.(*value.Dict); isDict && i == 0 && k.keys {
			continue
		}
		n, err := one(v)
		if err != nil {
			return err
		}
		a.Pos[i] = n
	}
	for i, kw := range a.Kw {
		n, err := one(kw.Value)
		if err != nil {
			return err
		}
		a.Kw[i].Value = n
	}
	return nil
}

// plugin calls a filter or test. If that fails, the result is a marker.
func (c *Context) plugin(pl *Plugin, kind string, a Args) (any, error) {
	if err := admit(c.r, pl); err != nil {
		return nil, err
	}
	if !pl.Markers {
		if u := a.firstMarker(); u != nil {
			return u, nil
		}
	}
	v, err := any(nil), c.ready(&a, pl.args())
	if err == nil {
		span := c.measure(pl, kind)
		v, err = pl.Call(c, a)
		span.End()
	} else if u, ok := err.(*value.Undefined); ok {
		v, err = c.withMarker(pl, a, u)
	}
	if err != nil {
		if _, ok := err.(*value.Undefined); !ok && !isFatal(err) {
			err = &PluginError{Kind: kind, Name: pl.Name, Err: err}
		}
		return c.caught(err)
	}
	if kind == "filter" {
		if len(a.Pos) > 0 {
			c.applied(pl.Name, a.Pos[0], Args{Pos: a.Pos[1:], Kw: a.Kw}, v)
		}
		if err := c.run.made(v); err != nil {
			return nil, err
		}
		return c.settle(c.run.derived(v, a))
	}
	return v, nil
}

// measure begins the span of a filter or test.
func (c *Context) measure(pl *Plugin, kind string) stopwatch.Span {
	switch {
	case c.r.Stopwatch == nil:
		return stopwatch.Span{}
	case kind == "test":
		return c.r.Stopwatch.Begin(stopwatch.Test, pl.Name)
	}
	return c.r.Stopwatch.Begin(stopwatch.Filter, pl.Name)
}

// withMarker calls a plugin whose arguments hold the marker u. ansible-core finds the marker only
// when the plugin reads it. So if the plugin rejects the type of the argument before that, that
// error counts, and so does the result of a Shallow plugin. Otherwise the marker is the error.
func (c *Context) withMarker(pl *Plugin, a Args, u *value.Undefined) (any, error) {
	r := realizer{c, true}
	for i, v := range a.Pos {
		n, _, err := r.realize(v, 0)
		if err != nil {
			return nil, u
		}
		a.Pos[i] = n
	}
	for i, k := range a.Kw {
		n, _, err := r.realize(k.Value, 0)
		if err != nil {
			return nil, u
		}
		a.Kw[i].Value = n
	}
	v, err := pl.Call(c, a)
	if pl.Shallow && !c.old() {
		for i := 0; i < len(a.Pos) && err == nil; i++ {
			err = UndefinedItem(a.Pos[i])
		}
		return v, err
	}
	if err == nil || isFatal(err) || errors.As(err, new(*value.Undefined)) {
		return nil, u
	}
	if text := err.Error(); strings.Contains(text, "Undefined") || strings.Contains(text, "CapturedExceptionMarker") {
		return nil, u
	}
	return nil, err
}

// UndefinedItem returns the first marker among the items of a list or the values of a dict, or nil.
func UndefinedItem(v any) error {
	if d, ok := v.(*value.Dict); ok {
		for _, item := range d.All() {
			if u, ok := item.(*value.Undefined); ok {
				return u
			}
		}
	}
	return unread(v)
}

// settle turns the result range(...) into a list, as ansible-core does.
func (c *Context) settle(v any) (any, error) {
	if r, ok := v.(*Range); ok {
		items, err := r.Iterate(c)
		if err != nil {
			return c.caught(err)
		}
		return &value.List{Items: items}, nil
	}
	return v, nil
}

// CallFilter applies the filter name to a.Pos[0].
func (c *Context) CallFilter(name string, a Args) (any, error) {
	pl, ok := lookupFilter(c.table(), name)
	if !ok {
		return nil, value.Raise("TemplateRuntimeError", "No filter named %s.", value.Repr(name))
	}
	return c.plugin(pl, "filter", a)
}

// CallTest applies the test name to a.Pos[0]. A marker that comes out is the
// error.
func (c *Context) CallTest(name string, a Args) (bool, error) {
	pl, ok := lookupTest(c.table(), name)
	if !ok {
		return false, value.Raise("TemplateRuntimeError", "No test named %s.", value.Repr(name))
	}
	v, err := c.plugin(pl, "test", a)
	if err != nil {
		return false, err
	}
	return c.Truth(v)
}

// Call calls a function that a template can call: a macro, a method or a global. If it
// fails, the result is a marker.
func (c *Context) Call(fn any, a Args) (any, error) {
	switch fn := fn.(type) {
	case *value.Undefined:
		return fn, nil
	case *bound:
		return c.callMethod(fn.recv, fn.m, a)
	case *Plugin:
		if err := admit(c.r, fn); err != nil {
			return nil, err
		}
		if fn.Direct {
			a.unmarked()
		} else {
			if !fn.Markers {
				if u := a.firstMarker(); u != nil {
					return u, nil
				}
			}
			if err := c.ready(&a, fn.args()); err != nil {
				return c.caught(err)
			}
		}
		v, err := fn.Call(c, a)
		if err != nil {
			return c.caught(err)
		}
		if !fn.Direct {
			v = c.run.derived(v, a)
		} else if c.run.lends { // a lookup may return the value of a variable
			v = c.run.adopt(v, false, 0)
		}
		return v, nil
	case Caller:
		switch fn.(type) {
		case *macro, *blockRef:
		default:
			if u := a.firstMarker(); u != nil {
				return u, nil
			}
		}
		v, err := fn.Call(c, a)
		if err != nil {
			return c.caught(err)
		}
		return c.settle(v)
	}
	if u := a.firstMarker(); u != nil {
		return u, nil
	}
	name := typeName(fn)
	switch fn.(type) { // as ansible-core's values are
	case *value.Template:
		name = value.TaggedName(fn)
	case *value.List:
		name = "_AnsibleLazyTemplateList"
	case *value.Dict:
		name = "_AnsibleLazyTemplateDict"
	}
	return c.caught(value.TypeErrorf("'%s' object is not callable", name))
}

func (c *Context) callMethod(recv any, m *method, a Args) (any, error) {
	if u := a.firstMarker(); u != nil {
		return u, nil
	}
	if err := c.ready(&a, kindOfArgs{lazy: m.lazy, markup: true}); err != nil {
		return c.caught(err)
	}
	v, err := m.call(c, recv, a)
	if err != nil {
		return c.caught(err)
	}
	if isScalar(recv) { // the methods of a container only move its items
		c.applied(m.name, recv, a, v)
	}
	if *c.run.untrusted && trust.All(recv) {
		v = c.run.derived(v, a)
	}
	return c.settle(v)
}
