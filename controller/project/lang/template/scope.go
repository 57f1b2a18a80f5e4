package template

import (
	"errors"
	"slices"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/trust"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// maxNesting bounds variables whose templates name further variables, which in
// ansible-core ends in Python's recursion limit.
const maxNesting = 100

// templateKey is a template together with how it is read.
type templateKey = *value.Template

// rendered is a variable's template after its render: what came of it (lazy,
// perhaps a marker) and whether a managed host had a say.
type rendered struct {
	v      any
	marked bool
	busy   bool
	// transformed says that the value was computed from a secret.
	transformed bool
	// A volatile value is rendered again after its epoch; see scopeState.
	volatile bool
	epoch    int
}

// options of values written in YAML: what they say in {{ }} is not escaped
// twice.
var valueOptions = jinja.Options{TrimBlocks: true, EscapeBackslashes: true}

var _ jinja.Resolver = (*Scope)(nil)

// Resolve implements jinja.Resolver over the scope's variables.
func (s *Scope) Resolve(name string) (any, bool, error) {
	v, ok, err := s.resolve(name)
	if all, isAll := v.(*allVars); isAll && name == "vars" && all.reader == nil {
		s.warnVarsDict()
	} else {
		s.warnInjected(s.vars, name, v)
	}
	return v, ok, err
}

// resolve is Resolve without the warnings about `vars` and injected facts.
func (s *Scope) resolve(name string) (any, bool, error) {
	s.reads(name)
	v, marked, ok := s.vars.Lookup(name)
	if !ok {
		switch {
		case name == "hostvars" && s.ofHost:
			s.state.missedHostvars = true
		case name == "hostvars" && s.opt.Hosts != nil:
			return &hostVars{s}, true, nil
		case name == "vars":
			return &allVars{s: s, kind: "dict"}, true, nil
		}
		return nil, false, nil
	}
	s.state.guard.read(v, marked)
	watchOrigin(s, v)
	if f, ok := v.(*Facts); ok {
		return &factVars{s: s, f: f}, true, nil
	}
	if marked {
		s.readHosts(name)
	}
	if listsPlayHosts(name) { // all hosts have the same list, but each template sees a new one
		v = jinja.ShallowCopy(v)
	}
	if name == "play_hosts" && s.has(compat.ResultsKeepTypes) {
		s.deprecated("The `play_hosts` magic variable is deprecated.", "Use `ansible_play_batch` instead.", "2.23")
	}
	if t, ok := v.(*value.Template); ok {
		if r := s.done[t]; r != nil && r.volatile {
			r.epoch = -1 // each template that names the variable gets a value of its own
		}
	}
	if tuple, ok := v.(value.Tuple); ok && !s.has(compat.ResultsKeepTypes) {
		v = value.ListOf(slices.Clone(tuple)...)
	}
	if !marked && !s.has(compat.ContainersAreLazy) {
		if u, err := old(s).failedEntry(v); u != nil || err != nil {
			return u, true, err
		}
	}
	v, err := s.Value(v)
	s.opt.Secrets.Variable(name, v, marked)
	if s.opt.Values != nil {
		s.opt.Values.Variable(name, v)
	}
	return v, true, err
}

// deprecated says that what the template reads goes away.
func (s *Scope) deprecated(msg, help, version string) {
	d := usererr.Deprecation{Version: version}
	d.Msg, d.Help, d.Pos = msg, help, s.at
	s.sink().Deprecated(d)
}

// Value makes a variable's raw value fit for an expression: a template is
// rendered, a vaulted string decrypted; containers stay lazy.
func (s *Scope) Value(v any) (any, error) {
	switch v := v.(type) {
	case *value.Template:
		return s.Template(v)
	case *value.Vault:
		return s.Vault(v)
	}
	if s.e.watching() {
		return s.watch(v), nil
	}
	return v, nil
}

// Vault implements jinja.Decrypter.
func (s *Scope) Vault(v *value.Vault) (any, error) { return s.decrypt(v), nil }

// Template implements jinja.Resolver: it renders a nested template once. Text
// without template syntax comes back as it is.
func (s *Scope) Template(t *value.Template) (any, error) {
	watchOrigin(s, t)
	if d := t.Deprecated; d != nil {
		s.deprecated(d.Msg, d.Help, d.Version)
	}
	if !possiblyTemplate(t.Text) {
		return t, nil
	}
	if r := s.done[t]; r != nil && (!r.volatile || r.epoch == s.state.epoch) {
		if r.busy {
			s.state.recorder.abandon()
			return errorMarker(recursionError(t)), nil
		}
		if r.transformed {
			s.opt.Secrets.Transform()
		}
		return s.nested(r), nil
	}
	if s.done == nil {
		s.done = map[templateKey]*rendered{}
	}
	if s.depth >= maxNesting || s.endless() {
		s.state.recorder.abandon()
		return errorMarker(s.nestingError(t)), nil
	}
	watchText(s, t.Text)
	r := &rendered{busy: true}
	s.done[t] = r
	outer, at := s.mark, s.at
	s.mark = false
	s.depth++
	calls, transformations := s.state.volatile, s.opt.Secrets.Transformations()
	v, err := s.run(t)
	r.transformed = s.opt.Secrets.Transformations() != transformations
	r.volatile, r.epoch = s.state.volatile != calls || s.e.opt.NoCache, s.state.epoch
	s.depth--
	s.at = at
	r.v, r.marked, r.busy = v, s.mark, false
	s.mark = outer
	if err != nil {
		delete(s.done, t)
		return nil, err
	}
	s.opt.Secrets.Rendered(t, v)
	if s.opt.Values != nil {
		s.opt.Values.Rendered(t, v)
	}
	if u, ok := v.(*value.Undefined); ok && errors.Is(u.Err, errRecursion) {
		delete(s.done, t) // what failed on the way into a loop may do outside it
	}
	return s.nested(r), nil
}

// nested is what a template gave that another one reads.
func (s *Scope) nested(r *rendered) any {
	if r.volatile {
		s.state.volatile++
	}
	switch {
	case r.marked:
		s.mark = true
	case s.mark: // the operator's text is used together with a host's
		r.v = trust.KeepAll(r.v)
	}
	return r.v
}

// run renders t without caching; failures are markers.
func (s *Scope) run(t *value.Template) (any, error) {
	defer s.state.stopwatch.Begin(stopwatch.Template, "").End()
	if c, _ := t.Program.Load().(*compiled); c != nil && c.binding != nil {
		b := c.binding
		return s.from(b.scope, func() (any, error) { return b.scope.Template(b.template) })
	}
	if c, _ := t.Program.Load().(*compiled); c != nil && c.expression != nil {
		return s.project(c.expression)
	}
	if v, ok, err := old(s).soleVariable(t.Text); ok {
		return v, err
	}
	prog, err := s.e.program(t, asValue)
	if err != nil {
		return errorMarker(asFault(err, t, false)), nil
	}
	v, err := s.settle(prog.Render(s.render(t.Pos)))(t)
	if err != nil {
		return nil, err
	}
	return trailingNewlines(t.Text, v, "\n"), nil
}

// settle takes the outcome of a render of t: what failed in it becomes a marker
// whose error is for users. The error is the end of the task.
func (s *Scope) settle(v any, err error) func(t *value.Template) (any, error) {
	return func(t *value.Template) (any, error) {
		if err != nil {
			if s.ctx.Err() != nil {
				return nil, s.ctx.Err()
			}
			if errors.As(err, new(*UnreadableSecret)) {
				return nil, err
			}
			return errorMarker(asFault(err, t, false)), nil
		}
		if u, ok := v.(*value.Undefined); ok && u.Err != nil {
			e := asFault(u, t, false)
			return &value.Undefined{Name: u.Name, Hint: e.Error(), Pos: u.Pos, Err: e}, nil
		}
		return v, nil
	}
}

// render is the jinja.Render for a template of this scope at pos.
func (s *Scope) render(pos value.Pos) *jinja.Render {
	s.at = pos
	r := &jinja.Render{
		Vars: s, Load: valueLoader{s}, Ctx: s.ctx, Table: s.e.table, Pos: pos, Data: s, Limits: s.e.opt.Limits,
		Untrusted: &s.mark, Stopwatch: s.state.stopwatch, Results: old(s).results(),
	}
	if s.has(compat.ResultsKeepTypes) {
		r.Converted = func(from, to string) {
			s.warn("Type '"+from+"' is unsupported in variable storage, converting to '"+to+"'.", pos, "")
		}
	}
	if s.e.watching() {
		r.Watch = s.watch
	}
	if s.opt.Secrets != nil {
		r.Operations = operations{s}
	}
	if s.opt.Inputs != nil {
		r.Groups = inputs(s)
	}
	if s.opt.Fleet != nil {
		r.Sharer = sharer{s}
	}
	if recorder := s.state.recorder; recorder != nil {
		r.Impure, r.Load = recorder.refuse, recorder
	}
	if s.replace != nil {
		r.Marker, r.Broken = s.replace.marker, s.replace.broken
	}
	return r
}

// volatile notes that a filter or function gave a value that may differ next time.
func volatile(c *jinja.Context) {
	if s := of(c); s != nil {
		s.state.volatile++
	}
}

// errorMarker makes an error a value that raises it when it is used.
func errorMarker(err error) *value.Undefined {
	return &value.Undefined{Hint: err.Error(), Err: err}
}

// compiled is what Template.Program holds: what an engine made of the text as
// a value, a conditional and a bare expression, as far as it was asked.
type compiled struct {
	e       *Engine
	forms   [3]*program
	binding *binding // nil: it is rendered in the scope that reads it
	// expression, unless nil, is evaluated instead of the text: see Engine.Projection.
	expression *value.Template
	stripped   *value.Template // without the white space around a conditional
}

// The forms a text is compiled in.
const (
	asValue = iota
	asCondition
	asExpression
)

type program struct {
	*jinja.Template
	err     error
	plugins uint64 // Engine.plugins when it was compiled
}

// program compiles t in a form, once.
func (e *Engine) program(t *value.Template, form int) (*jinja.Template, error) {
	have, _ := t.Program.Load().(*compiled)
	plugins := e.plugins.Load()
	if have != nil && have.e == e && have.forms[form] != nil && have.forms[form].plugins == plugins {
		return have.forms[form].Template, have.forms[form].err
	}
	p := &program{plugins: plugins}
	opts := valueOptions
	switch form {
	case asValue:
		text := t.Text
		if text, opts, p.err = header(text, opts, e.opt.Behavior); p.err == nil {
			p.Template, p.err = jinja.Compile(text, "", e.table, opts)
		}
	case asCondition:
		// conditionals were once written in {% %}, where backslashes escape
		opts.EscapeBackslashes = false
		opts.RenderConsts = !e.opt.NoEmbeddedTemplates
		p.Template, p.err = jinja.CompileExpr(t.Text, e.table, opts)
	case asExpression:
		p.Template, p.err = jinja.CompileExpr(t.Text, e.table, opts)
	}
	next := &compiled{e: e}
	if have != nil && have.e == e {
		*next = *have
	}
	next.forms[form] = p
	t.Program.Store(next)
	return p.Template, p.err
}

// possiblyTemplate reports whether text has to be rendered at all.
func possiblyTemplate(text string) bool {
	for i := strings.IndexByte(text, '{'); i >= 0 && i+1 < len(text); {
		switch text[i+1] {
		case '{', '%', '#':
			return true
		}
		n := strings.IndexByte(text[i+1:], '{')
		if n < 0 {
			break
		}
		i += 1 + n
	}
	return strings.HasPrefix(text, overridePrefix)
}

// allTemplate reports whether text is wrapped in template delimiters.
func allTemplate(text string) bool {
	if strings.HasPrefix(text, overridePrefix) {
		return true
	}
	if len(text) < 2 || text[0] != '{' || text[1] != '{' && text[1] != '%' && text[1] != '#' {
		return false
	}
	return strings.HasSuffix(text, "}}") || strings.HasSuffix(text, "%}") || strings.HasSuffix(text, "#}")
}

// trailingNewlines restores the newlines a template ended in, which Jinja
// drops.
func trailingNewlines(source string, result any, newline string) any {
	text, ok := value.Text(result)
	if !ok {
		return result
	}
	count := func(s string) int { return len(s) - len(strings.TrimRight(s, "\n")) }
	missing := count(source) - count(text)
	if missing <= 0 {
		return result
	}
	text += strings.Repeat(newline, missing)
	if _, ok := result.(value.Markup); ok {
		return value.Markup(text)
	}
	return text
}
