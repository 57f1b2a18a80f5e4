package plugins

import (
	"volant/controller/jinja"
	"volant/controller/template"
	"volant/controller/trust"
	"volant/controller/usererr"
	"volant/internal/py/value"
)

// Filter implements jinja.Table.
func (h *Helper) Filter(name string) (*jinja.Plugin, bool) { return h.plugin("filter", name) }

// Test implements jinja.Table.
func (h *Helper) Test(name string) (*jinja.Plugin, bool) { return h.plugin("test", name) }

// Global implements jinja.Table: there are no global functions in Python.
func (h *Helper) Global(string) (any, bool) { return nil, false }

func (h *Helper) plugin(kind, name string) (*jinja.Plugin, bool) {
	found := h.find(kind, name)
	if found == nil {
		return nil, false
	}
	if found.err != nil {
		return &jinja.Plugin{Name: name, Markers: true, Call: func(*jinja.Context, jinja.Args) (any, error) {
			return nil, loadError(kind, name, found.err)
		}}, true
	}
	return &jinja.Plugin{Name: found.name, Markers: found.markers, Call: func(c *jinja.Context, a jinja.Args) (any, error) {
		return h.apply(c, kind, found.name, name, a)
	}}, true
}

// loadError is a plugin that is there and does not load.
func loadError(kind, name string, err error) error {
	return &usererr.Error{Kind: usererr.Template, Class: "AnsibleTemplatePluginLoadError", Msg: "The " + kind + " plugin " + value.Repr(name) + " failed to load.", Cause: err}
}

// apply runs a filter or test.
func (h *Helper) apply(c *jinja.Context, kind, full, name string, a jinja.Args) (any, error) {
	args, err := given(c, a.Pos)
	if err != nil {
		return nil, err
	}
	kwargs := value.NewDict(len(a.Kw))
	for i, k := range a.Kw {
		one := []any{k.Value}
		e, err := given(c, one)
		if err != nil {
			return nil, err
		}
		a.Kw[i].Value = one[0]
		kwargs.Set(k.Name, e.Items[0])
	}
	frame := op(kind)
	frame.Set("name", name)
	frame.Set("args", args)
	frame.Set("kwargs", kwargs)
	var own *ownTexts
	if c.Untrusted() {
		own = textsOf(a.Pos...)
		for _, k := range a.Kw {
			own.add(k.Value, trust.Known, 0)
		}
		if own.untrusted {
			own.tell(frame)
		}
	}
	sink := template.SinkOf(c.Data())
	v, err := h.call(c.Ctx(), frame, notes(sink))
	if err != nil {
		return nil, explain(err, value.Repr(full)+" "+kind, c.Data())
	}
	if d, ok := v.(*value.Dict); ok && kind == "test" {
		class, _ := d.Str("type")
		dep := usererr.Deprecation{Version: "2.23"}
		dep.Pos = c.Pos()
		dep.Msg = "The test plugin " + value.Repr(full) + " returned a non-boolean result of type " + class + ". Test plugins must have a boolean result."
		sink.Deprecated(dep)
		return d.Bool("truth"), nil
	}
	if own != nil && own.untrusted {
		v = own.relink(v)
	}
	return v, nil
}

// Lookup returns a lookup in Python.
func (h *Helper) Lookup(name string) (*template.Lookup, bool) {
	found, native := &plugin{}, h.isFlattened(name)
	if !native {
		found = h.find("lookup", name)
	}
	if found == nil {
		return nil, false
	}
	return &template.Lookup{Markers: found.markers, Nested: true, Run: func(l *template.LookupCall) ([]any, error) {
		if found.err != nil {
			return nil, loadError("lookup", name, found.err)
		}
		return h.lookup(l, name, native)
	}}, true
}

func (h *Helper) lookup(l *template.LookupCall, name string, flattened bool) ([]any, error) {
	terms, err := given(l.C, l.Terms)
	if err != nil {
		return nil, err
	}
	opts := []any{l.Opts}
	kwargs, err := given(l.C, opts)
	if err != nil {
		return nil, err
	}
	frame := op("lookup")
	frame.Set("name", name)
	frame.Set("terms", terms)
	frame.Set("kwargs", kwargs.Items[0])
	frame.Set("basedir", l.Basedir())
	own := textsOf()
	if l.Untrusted || l.C.Untrusted() {
		own = textsOf(l.Terms...)
		if d, ok := opts[0].(*value.Dict); ok {
			for _, v := range d.All() {
				own.add(v, trust.Known, 0)
			}
		}
		if own.untrusted {
			own.tell(frame)
			if dirs, ok, err := l.Variable("ansible_search_path"); ok && err == nil {
				frame.Set("search", dirs)
			}
		}
	}
	q := &questions{l: l}
	var v any
	if leaves := value.ListOf(); flattened && l.Opts.Len() == 0 && flatten(leaves, terms.Items...) {
		v, err = decode(leaves, 0)
	} else {
		v, err = h.call(l.C.Ctx(), frame, q.answer)
	}
	if err != nil {
		return nil, explain(err, value.Repr(l.Name)+" lookup", l.Scope)
	}
	if q.untrusted && !own.untrusted {
		own.keep(value.ListOf(l.Terms...))
		own.keep(l.Opts)
	}
	switch {
	case own.untrusted || q.untrusted:
		v = own.relink(v)
	case l.C.Untrusted(): // another part of the template read a host's
		v = trust.KeepAll(v)
	}
	list, ok := v.(*value.List)
	if !ok {
		return nil, &usererr.Error{Msg: "the lookup returned no list"}
	}
	return list.Items, nil
}
