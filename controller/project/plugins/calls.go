package plugins

import (
	"errors"

	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/trust"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// Filter implements jinja.Table.
func (h *Helper) Filter(name string) (*jinja.Plugin, bool) {
	if p, ok := h.nativeFilter(name); ok {
		return p, true
	}
	return h.plugin("filter", name)
}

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
	call := func(c *jinja.Context, a jinja.Args) (any, error) {
		repeat(template.SinkOf(c.Data()), found.messages(c.Ctx()))
		return h.apply(c, kind, found.name, name, a)
	}
	return &jinja.Plugin{Name: found.name, Markers: found.markers, Context: found.context, Lazy: true, Texts: true, Changes: true, Call: call}, true
}

// loadError is the error of a plugin that exists but does not load.
func loadError(kind, name string, err error) error {
	return &usererr.Error{Kind: usererr.Template, Class: "AnsibleTemplatePluginLoadError", Msg: "The " + kind + " plugin " + value.Repr(name) + " failed to load.", Cause: err}
}

// viewOf begins a call from a template. The caller calls done.
func (h *Helper) viewOf(c *jinja.Context) (w *view, done func(), err error) {
	out, ok := template.OutsideOf(c)
	if !ok {
		return nil, nil, errors.New("a Python plugin was called outside of a task")
	}
	s, done := h.session(c.Ctx())
	w = &view{s: s, out: out, c: c, sink: template.SinkOf(c.Data()), keeps: !h.opt.NoFastPaths}
	w.noteSecrets()
	return w, done, nil
}

// invoke runs a filter, test or lookup. Only those texts of its result are known as the operator's
// that cannot be a managed host's. original has the arguments in which the template sees the
// plugin's changes.
func (h *Helper) invoke(c *jinja.Context, kind, name string, pos []any, named *value.Dict, original jinja.Args, untrusted bool, more *value.Dict) (any, error) {
	if watch := stopwatch.From(c.Ctx()); watch != nil {
		watch.Relabel(stopwatch.Filter, stopwatch.PythonFilter)
		watch.Relabel(stopwatch.Test, stopwatch.PythonTest)
		watch.Relabel(stopwatch.Lookup, stopwatch.PythonLookup)
	}
	w, done, err := h.viewOf(c)
	if err != nil {
		return nil, err
	}
	defer done()
	args, err := codec{view: w}.encodeItems(pos, 0)
	if err != nil {
		return nil, err
	}
	kwargs, err := codec{view: w}.encodeNamed(named)
	if err != nil {
		return nil, err
	}
	frame := value.DictOf("op", kind, "name", name, "args", args, "kwargs", kwargs)
	frame.Update(more)
	if c.Lends() {
		frame.Set("changes", true)
	}
	own := w.textsOf()
	if untrusted = untrusted || c.Untrusted(); untrusted {
		own = w.textsOf(pos...)
		for _, v := range named.All() {
			own.add(v, false, 0)
		}
	}
	v, err := w.call(c.Ctx(), kind+" "+name, frame, own, w.answer)
	if err != nil {
		return nil, err
	}
	if !own.untrusted && w.s.tainted {
		own.keep(value.ListOf(pos...))
		own.keep(named)
	}
	judge := func(v any) any { return v }
	switch {
	case w.s.tainted: // also by an earlier call, whose text the plugin may have kept
		w.out.Taint()
		if w.own != nil {
			own.further = append(own.further, w.own)
		}
		judge = own.relink
	case untrusted: // another part of the template read a host's
		judge = trust.KeepAll
	}
	if c.Lends() {
		return w.carryBack(v, originals(original, named), judge)
	}
	return judge(v), nil
}

// apply runs a filter or test.
func (h *Helper) apply(c *jinja.Context, kind, full, name string, a jinja.Args) (any, error) {
	named := value.NewDict(len(a.Kw))
	for _, k := range a.Kw {
		named.Set(k.Name, k.Value)
	}
	v, err := h.invoke(c, kind, name, a.Pos, named, a.Original(), false, value.NewDict(0))
	if err != nil {
		return nil, explain(err, value.Repr(full)+" "+kind, c.Data())
	}
	if d, ok := v.(*value.Dict); ok && kind == "test" {
		class, _ := d.Str("type")
		dep := usererr.Deprecation{Version: "2.23"}
		dep.Pos = c.Pos()
		dep.Msg = "The test plugin " + value.Repr(full) + " returned a non-boolean result of type " + class + ". Test plugins must have a boolean result."
		template.SinkOf(c.Data()).Deprecated(dep)
		return d.Bool("truth"), nil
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
		repeat(template.SinkOf(l.Scope), found.messages(l.C.Ctx()))
		return h.lookup(l, name, native)
	}}, true
}

func (h *Helper) lookup(l *template.LookupCall, name string, flattened bool) ([]any, error) {
	if flattened && l.Opts.Len() == 0 {
		if items, ok := flattenedHere(l); ok {
			return items, nil
		}
	}
	if flattened {
		stopwatch.From(l.C.Ctx()).Explain("options, or values that JSON lacks")
	}
	more := value.NewDict(1)
	if l.Untrusted || l.C.Untrusted() {
		if dirs, ok, err := l.Variable("ansible_search_path"); ok && err == nil {
			more.Set("search", dirs)
		}
	}
	v, err := h.invoke(l.C, "lookup", name, l.Terms, l.Opts, l.Original, l.Untrusted, more)
	if err != nil {
		return nil, explain(err, value.Repr(l.Name)+" lookup", l.Scope)
	}
	if l.With {
		v = plainTexts(v)
	}
	list, ok := v.(*value.List)
	if !ok {
		return nil, &usererr.Error{Msg: "the lookup did not return a list"}
	}
	return list.Items, nil
}

// plainTexts returns v with strings in place of the texts that need no rendering, as loops expect them.
func plainTexts(v any) any {
	switch v := v.(type) {
	case *value.Template:
		if !jinja.LooksTemplate(v.Text) {
			return v.Text
		}
	case *value.List:
		for i, e := range v.Items {
			v.Items[i] = plainTexts(e)
		}
	case *value.Dict:
		for i := range v.Len() {
			_, e := v.At(i)
			v.SetAt(i, plainTexts(e))
		}
	}
	return v
}
