package plugins

import (
	"context"
	"encoding/base64"
	"errors"

	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/trust"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// view is what one call of a filter, test, lookup or action sees of its task. As in ansible-core,
// a template in a list or dict is rendered when the plugin reads it, and texts keep their tags.
type view struct {
	s    *session
	out  template.Outside
	c    *jinja.Context // nil for an action
	sink usererr.Sink

	outline    outline // the objects that an action was given
	selections map[selection]template.Outside

	untrusted bool                        // an answer held text of a managed host
	sources   map[string]string           // the trusted texts that were sent
	secrets   map[string]string           // the decrypted texts that were sent, by ciphertext
	own       *ownTexts                   // the operator's texts in arguments that were rendered on demand
	markers   map[string]*value.Undefined // by hint

	keeps    bool               // large values are kept (kept.go)
	kept     map[any]*keptValue // by identityOf
	named    []*keptValue       // in the order in which they were encoded
	attached int                // how many of these belong to earlier frames
}

// ref is a value that is rendered when the plugin reads it: v, or its item key if v is a mapping.
type ref struct {
	scope  *template.Scope
	v, key any
}

func (w *view) refer(v, key any) any {
	w.s.refs = append(w.s.refs, ref{w.out.Scope(), v, key})
	return tagged("ref", int64(len(w.s.refs)-1))
}

func (w *view) source(text string) any {
	if w.sources == nil {
		w.sources = map[string]string{}
	}
	w.sources[text] = text
	return tagged("template", text)
}

// special encodes the values that need the view. ok is false for all others.
func (w *view) special(c codec, v any, depth int) (out any, ok bool, err error) {
	if out, ok := w.keep(v, c.raw, depth); ok {
		return out, true, nil
	}
	switch v := v.(type) {
	case string:
		switch tags := trust.TagsOf(v); {
		case tags.Ciphertext != "":
			if w.secrets == nil {
				w.secrets = map[string]string{}
			}
			w.secrets[tags.Ciphertext] = v
			return value.DictOf(tag, "decrypted", "v", v, "from", tags.Ciphertext), true, nil
		case tags.Source && !jinja.LooksTemplate(v):
			return w.source(v), true, nil
		}
	case *value.Template:
		if c.raw || v.Deprecated == nil && !jinja.LooksTemplate(v.Text) {
			return w.source(v.Text), true, nil
		}
		return w.refer(v, nil), true, nil
	case *value.Vault:
		if !c.raw {
			return w.refer(v, nil), true, nil
		}
	case *value.Undefined:
		if w.markers == nil {
			w.markers = map[string]*value.Undefined{}
		}
		w.markers[v.Hint] = v
		return value.DictOf(tag, "undefined", "v", v.Hint, "failed", v.Err != nil && usererr.KindOf(v.Err) != usererr.Undefined), true, nil
	case value.Omitted:
		return tagged("omit", nil), true, nil
	case *template.CurrentTask:
		return tagged("task", value.DictOf("result", w.refer(v, "result"), "loop_result", w.refer(v, "loop_result"),
			"polymorphic_result", w.refer(v, "polymorphic_result"))), true, nil
	case *template.Facts: // of a delegate
		out, err := c.encode(v.Dict, depth)
		return out, true, err
	case jinja.Mapping:
		out, err := w.mapping(c, v, depth)
		return out, true, err
	case *jinja.Group:
		out, err := c.encode(v.Tuple(), depth)
		return out, true, err
	case jinja.Iterator:
		items, err := v.Iterate(w.context())
		if err != nil {
			return nil, true, err
		}
		out, err := c.encodeItems(items, depth)
		return out, true, err
	}
	return nil, false, nil
}

// context is the render that the plugin is a part of.
func (w *view) context() *jinja.Context { return w.out.Context() }

// mapping encodes hostvars, the variables of a host, and dicts that are made as they are read.
func (w *view) mapping(c codec, m jinja.Mapping, depth int) (any, error) {
	if facts, ok := template.FactsOf(m); ok {
		return c.encode(facts, depth)
	}
	switch value.TypeName(m) {
	case "HostVars":
		return tagged("hostvars", nil), nil
	case "HostVarsVars":
		if host, ok := template.HostOf(m); ok {
			return tagged("hostvars", host), nil
		}
	}
	keys, err := m.Keys(w.context())
	pairs := &value.List{}
	for _, k := range keys {
		key, err := codec{view: w}.encode(k, depth)
		if err != nil {
			return nil, err
		}
		pairs.Items = append(pairs.Items, value.ListOf(key, w.refer(m, k)))
	}
	return tagged("dict", pairs), err
}

// returned decodes the kinds that need the view. A tag counts only on a text that had it when it was
// sent, or if the worker has seen nothing of a managed host. ok is false for other kinds.
func (w *view) returned(kind string, d *value.Dict) (out any, ok bool, err error) {
	text, _ := d.Str("v")
	switch kind {
	case "template":
		sent, known := w.sentText(text)
		if !known && w.s.tainted {
			return text, true, nil
		}
		if !known || !trust.TagsOf(sent).Source {
			sent = trust.LoadSource(text)
		}
		// What a filter or lookup returns is not rendered again. A registered result is.
		if jinja.LooksTemplate(sent) == (w.c == nil) {
			return value.NewTemplate(sent, value.Pos{}), true, nil
		}
		return sent, true, nil
	case "decrypted":
		from, _ := d.Str("from")
		if sent, known := w.sentSecret(from); (known && sent == text) || !w.s.tainted {
			return trust.KeepDecrypted(text, from), true, nil
		}
		return text, true, nil
	case "deprecated":
		return w.out.Deprecate(text, deprecation(d)), true, nil
	case "undefined":
		u, known := w.markers[text]
		return u, known, nil
	case "omit":
		return value.Omit, true, nil
	case "hostvars":
		v, _, err := w.hostVars(w.context(), text)
		return v, true, err
	case "ref":
		r, err := w.ref(d.Lookup("v"))
		if err == nil && (r.key != nil || r.scope != w.out.Scope()) {
			out, _, err = w.resolve(r)
			return out, true, err
		}
		return r.v, true, err
	}
	return nil, false, nil
}

func (w *view) ref(id any) (ref, error) {
	n, ok := id.(int64)
	if !ok || n < 0 || n >= int64(len(w.s.refs)) {
		return ref{}, errors.New("a Python plugin used a value of another task")
	}
	return w.s.refs[n], nil
}

func (w *view) resolve(r ref) (v any, untrusted bool, err error) {
	out := w.out
	if r.scope != out.Scope() { // the plugin kept it from an earlier call
		out = r.scope.Outside()
	}
	return out.Read(func(c *jinja.Context) (any, error) {
		if m, ok := r.v.(jinja.Indexer); ok {
			v, _, err := m.Item(c, r.key)
			return v, err
		}
		return c.Read(r.v)
	})
}

// hostVars returns the variables of a host, or hostvars for "".
func (w *view) hostVars(c *jinja.Context, host string) (any, bool, error) {
	all, ok := w.out.HostVars()
	if !ok || host == "" {
		return all, ok, nil
	}
	return all.Item(c, host)
}

// call runs a plugin. own are the texts of its arguments.
func (w *view) call(ctx context.Context, plugin string, frame *value.Dict, own *ownTexts, on serve) (any, error) {
	if own.untrusted {
		own.tell(frame)
		w.s.tainted = true
	}
	w.attachKept(frame)
	frame.Set("view", true)
	frame.Set("basedir", w.out.Basedir())
	v, err := w.s.call(ctx, plugin, frame, on)
	if u, ok := err.(*value.Undefined); ok && w.markers[u.Hint] != nil { //nolint:errorlint // it is never wrapped
		return nil, w.markers[u.Hint]
	}
	if err != nil {
		return nil, err
	}
	return codec{view: w}.decode(v, 0)
}

// noteSecrets tells Options.GivenSecret if the plugin's task has read such a secret.
func (w *view) noteSecrets() {
	task, ok := w.sink.(interface{ Report() events.Reporter })
	if given := w.s.h.opt.GivenSecret; ok && given != nil && task.Report().Secret {
		given()
	}
}

// answer answers a question about variables, or shows a message.
func (w *view) answer(frame *value.Dict) *value.Dict {
	defer w.noteSecrets()
	if frame.Has("note") {
		var at value.Pos
		if frame.Bool("about") && w.c != nil { // the value came from the template that called the plugin
			at = w.c.Pos()
		}
		noteAt(w.sink, frame, at)
		return nil
	}
	if what := frame.Lookup("ask"); what == "inventory" || what == "sources" {
		return w.aboutInventory(frame)
	}
	if of, ok := frame.Lookup("of").(*value.Dict); ok {
		out, err := w.selected(of)
		if err != nil {
			return refusal(err.Error())
		}
		defer func(own template.Outside) { w.out = own }(w.out)
		w.out = out
	}
	v, found, untrusted, err := w.asked(frame)
	if err == nil && !found {
		return value.DictOf("missing", true)
	}
	var e any
	if err == nil {
		if frame.Bool("relayed") { // from a process that the plugin has forked, which gets only the answer
			w.keeps, w.kept = false, nil
		}
		e, err = codec{view: w, raw: frame.Bool("raw")}.encode(v, 0)
	}
	if err != nil {
		return refusal(err.Error())
	}
	d := value.DictOf("value", e)
	w.attachKept(d)
	if untrusted {
		w.untrusted, w.s.tainted = true, true
		w.textsOf(v).tell(d)
	}
	if frame.Lookup("ask") == "ref" {
		if w.own == nil {
			w.own = w.textsOf()
		}
		w.own.add(v, !untrusted, 0)
	}
	return d
}

// asked answers a question. Its "host" says whose variables are meant; without one, the task's.
func (w *view) asked(frame *value.Dict) (v any, found, untrusted bool, err error) {
	what, _ := frame.Str("ask")
	name, _ := frame.Str("name")
	host, _ := frame.Str("host")
	hosts := w.out.Hosts()
	switch what {
	case "ref":
		r, err := w.ref(frame.Lookup("id"))
		if err == nil {
			v, untrusted, err = w.resolve(r)
		}
		return v, true, untrusted, err
	case "hosts":
		if hosts == nil {
			return value.ListOf(), true, false, nil
		}
		return value.Strings(hosts.Hosts()...), true, false, nil
	case "known":
		return hosts != nil && hosts.Known(name), true, false, nil
	case "decrypt":
		text, _ := frame.Str("data")
		data, err := base64.StdEncoding.DecodeString(text)
		if err == nil {
			data, err = w.out.Decrypt(data)
		}
		return data, true, false, err
	}
	vars, err := w.out.Vars(host)
	if err != nil || vars == nil {
		return nil, false, false, err
	}
	switch what {
	case "names":
		names := &value.List{}
		for n := range vars.Names() {
			names.Items = append(names.Items, n)
		}
		return names, true, false, nil
	case "written":
		return w.written(vars), true, false, nil
	case "has":
		_, _, found = vars.Lookup(name)
		return found, true, false, nil
	case "variable":
		defer w.out.ReadVariable(name)()
		v, untrusted, err = w.out.Read(func(c *jinja.Context) (v any, err error) {
			if frame.Bool("raw") {
				v, found = w.out.Raw(vars, name)
				return v, nil
			}
			if v, found, err = w.variable(c, host, name); found && err == nil && frame.Bool("whole") {
				return c.Finalize(v)
			}
			return v, err
		})
		return v, found, untrusted, err
	}
	return nil, false, false, errors.New("the Python plugin helper sent an unknown request")
}

// variable returns a variable as a template reads it.
func (w *view) variable(c *jinja.Context, host, name string) (v any, ok bool, err error) {
	if host != "" {
		v, _, err = w.hostVars(c, host)
		if m, isMapping := v.(jinja.Mapping); isMapping {
			return m.Item(c, name)
		}
		return nil, false, err
	}
	v, ok, err = c.Lookup(name)
	switch v.(type) {
	case *jinja.Plugin, jinja.Caller: // Python has its own global functions
		return nil, false, err
	}
	return v, ok, err
}
