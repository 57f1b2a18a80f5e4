package template

import (
	"errors"
	"fmt"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/trust"
	"volant/controller/project/reads"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// Lookup is one lookup plugin.
type Lookup struct {
	// Run returns the results. Terms and options are rendered, unless Lazy.
	Run func(l *LookupCall) ([]any, error)
	// Markers: Run accepts undefined terms and options (*value.Undefined). Lazy:
	// lists and dicts among them are not rendered before Run.
	Markers, Lazy bool
	// Nested: lists and dicts among the terms may contain undefined values.
	Nested bool
	// Names: terms are names of variables or settings. If a managed host chose the
	// name, the result counts as that host's text.
	Names bool
	// Options has the types of options, by ansible-core's names for them. An option
	// that is not in it may have any type.
	Options map[string]string
}

// LookupCall is one call of a lookup.
type LookupCall struct {
	Scope *Scope
	C     *jinja.Context
	Name  string
	Terms []any
	Opts  *value.Dict
	// With: the lookup is the loop of a task (with_NAME). Dir is then the
	// subdirectory that the task's action reads from ("files", "templates").
	With bool
	Dir  string
	// Untrusted: a term or option contains text that a managed host sent.
	Untrusted bool
	// Original has the terms and options as the template has them, before they are rendered.
	Original jinja.Args

	tolerant bool // an error does not fail the task: errors is warn or ignore
}

// builtinGlobals are the functions and values ansible-core adds.
var builtinGlobals = map[string]any{
	"lookup": &jinja.Plugin{Name: "lookup", Call: lookupGlobal, Markers: true, Lazy: true, Embedded: true, NestedLiteral: nestedLiteral, Direct: true},
	"query":  &jinja.Plugin{Name: "query", Call: queryGlobal, Markers: true, Lazy: true, Embedded: true, NestedLiteral: nestedLiteral, Direct: true},
	"q":      &jinja.Plugin{Name: "q", Call: queryGlobal, Markers: true, Lazy: true, Embedded: true, NestedLiteral: nestedLiteral, Direct: true},
	"now":    &jinja.Plugin{Name: "now", Call: nowGlobal},
	"undef":  &jinja.Plugin{Name: "undef", Call: undefGlobal, Markers: true, Direct: true},
	"omit":   value.Omit,
}

var (
	nowSig   = jinja.Sig("_now(utc=False, fmt=None)")
	undefSig = jinja.Sig("_undef(hint=None)")
)

func nowGlobal(c *jinja.Context, a jinja.Args) (any, error) {
	v, err := nowSig.Bind(a)
	if err != nil {
		return nil, err
	}
	s := of(c)
	if s == nil {
		return nil, errNoScope
	}
	s.state.volatile++
	s.reads(Unrepeatable)
	t := s.e.opt.Now().Local()
	if truth(c, v[0]) {
		t = t.UTC()
	}
	if v[1] != nil && truth(c, v[1]) {
		layout, ok := value.Text(v[1])
		if !ok {
			return nil, value.TypeErrorf("strftime() argument 1 must be str, not %s", value.TypeName(v[1]))
		}
		return value.DatetimeStrftime(layout, value.WithZone(t, value.Naive)), nil
	}
	return value.WithZone(t, value.Naive), nil
}

func undefGlobal(_ *jinja.Context, a jinja.Args) (any, error) {
	v, err := undefSig.Bind(a)
	if err != nil {
		return nil, err
	}
	if u, ok := v[0].(*value.Undefined); ok {
		return nil, failBy(u, "The 'hint' argument must be of type 'str' or 'NoneType'.")
	}
	hint, ok := value.Text(v[0])
	if !ok && v[0] != nil {
		return nil, failf("The 'hint' argument must be of type 'str' or 'NoneType', not '%s'.", value.TypeName(v[0]))
	}
	if hint == "" {
		return &value.Undefined{Hint: defaultUndef}, nil
	}
	return &value.Undefined{Hint: hint}, nil
}

// defaultUndef is what undef() without a hint says.
const defaultUndef = "Mandatory variable has not been overridden"

func queryGlobal(c *jinja.Context, a jinja.Args) (any, error) {
	kw := make([]jinja.Kwarg, 0, len(a.Kw)+1)
	for _, k := range a.Kw {
		if k.Name != "wantlist" {
			kw = append(kw, k)
		}
	}
	kw = append(kw, jinja.Kwarg{Name: "wantlist", Value: true})
	a.Kw = kw
	return lookupNamed(c, a, "_query")
}

func lookupGlobal(c *jinja.Context, a jinja.Args) (any, error) { return lookupNamed(c, a, "_lookup") }

func lookupNamed(c *jinja.Context, a jinja.Args, fn string) (any, error) {
	if len(a.Pos) == 0 {
		return nil, value.TypeErrorf("%s() missing 1 required positional argument: 'plugin_name'", fn)
	}
	s := of(c)
	if s == nil {
		return nil, errNoScope
	}
	if u, ok := a.Pos[0].(*value.Undefined); ok {
		return u, nil
	}
	name, err := text(c, a.Pos[0])
	if err != nil {
		return nil, err
	}
	l := &LookupCall{Scope: s, C: c, Name: name, Terms: append([]any(nil), a.Pos[1:]...), Opts: value.NewDict(len(a.Kw)), Untrusted: a.Untrusted}
	l.Original = jinja.Args{Pos: a.Original().Pos[1:], Kw: a.Original().Kw}
	for _, kw := range a.Kw {
		l.Opts.Set(kw.Name, kw.Value)
	}
	return s.lookup(l)
}

// Lookup runs a lookup as `with_NAME` does, and returns the list of items. terms are
// rendered already. marked says that they contain text that a managed host sent. dir is
// the subdirectory that the task's action reads from.
func (s *Scope) Lookup(name string, terms []any, opts *value.Dict, marked bool, dir string) (items []any, err error) {
	if opts == nil {
		opts = value.NewDict(0)
	}
	opts = opts.Clone()
	opts.Set("wantlist", true)
	l := &LookupCall{Scope: s, C: s.context(value.Pos{}), Name: name, Terms: terms, Opts: opts, With: true, Dir: dir, Untrusted: marked}
	v, err := s.lookup(l)
	if err == nil {
		if v, err = l.C.Finalize(v); err == nil {
			list, ok := v.(*value.List)
			if !ok {
				return []any{v}, nil
			}
			return list.Items, nil
		}
	}
	if s.ctx.Err() != nil {
		return nil, s.ctx.Err()
	}
	return nil, asFault(err, nil, false)
}

// lookup returns the lookup called name.
func (e *Engine) lookup(name string) (*Lookup, bool) {
	base, _ := short(name)
	l, ok := builtinLookups[base]
	if own, ask := e.table.own("lookup", name, ok); ask && e.opt.Lookups != nil {
		return e.opt.Lookups(own)
	}
	return l, ok
}

// HasLookup reports whether a lookup of that name can run, for checks before a
// run.
func (e *Engine) HasLookup(name string) bool {
	_, ok := e.lookup(name)
	return ok
}

// HasFilter reports whether a filter of that name can run.
func (e *Engine) HasFilter(name string) bool {
	_, ok := e.table.Filter(name)
	return ok
}

// HasTest reports whether a test of that name can run.
func (e *Engine) HasTest(name string) bool {
	_, ok := e.table.Test(name)
	return ok
}

func (s *Scope) lookup(l *LookupCall) (any, error) {
	p, ok := s.e.lookup(l.Name)
	if !ok {
		return nil, newFault(usererr.Template, classNotFound, "The lookup plugin '"+l.Name+"' was not found.", l.C.Pos(), nil)
	}
	if !p.Markers {
		for _, v := range append(append([]any(nil), l.Terms...), values(l.Opts)...) {
			if u, ok := v.(*value.Undefined); ok {
				return u, nil
			}
		}
	}
	if s.e.opt.Withheld != nil && (s.e.mayAct(l.Name) || readsSecrets(l)) {
		return s.withhold("the " + l.what()), nil
	}
	s.state.guard.read(nil, true)
	wantlist := truth(l.C, l.Opts.Lookup("wantlist"))
	onError, _ := value.Text(l.Opts.Lookup("errors"))
	l.tolerant = onError == "warn" || onError == "ignore"
	l.Opts.Delete("wantlist")
	l.Opts.Delete("errors")

	s.mark = s.mark || l.Untrusted
	span := s.state.stopwatch.Begin(stopwatch.Lookup, l.Name)
	results, err := s.runLookup(p, l)
	span.End()
	s.watchLookup(l)
	if s.opt.Inputs != nil && s.e.runsProgram(l.Name) {
		inputs(s).readEnvironment(reads.Everything)
		if readsStore(l.Name) {
			s.opt.Inputs.ReadStore(l.Name)
		}
	}
	if s.e.opt.Acted != nil && s.e.mayAct(l.Name) {
		s.e.opt.Acted()
	}
	if base, _ := short(l.Name); s.e.mayAct(l.Name) || base == "random_choice" {
		s.state.volatile++
	}
	if err != nil {
		var u *value.Undefined
		fault, _ := errors.AsType[*usererr.Error](err)
		switch {
		case errors.As(err, &u):
			return u, nil
		case s.ctx.Err() != nil:
			return nil, s.ctx.Err()
		case usererr.Is(err, usererr.Exited): // The option errors applies only to exceptions.
			return nil, err
		case s.endless():
			return nil, err
		case onError == "warn":
			s.warnOf("An error occurred while running the lookup plugin '"+l.Name+"'.", err)
		case onError == "ignore":
			s.sink().Verbose(1, fmt.Sprintf("An error occurred while running the lookup plugin '%s': %s", l.Name, err))
		case fault != nil && fault.Class == classSyntax: // of the template that it rendered
			return errorMarker(err), nil
		default:
			return nil, newFault(usererr.Template, classRuntime, "The lookup plugin '"+l.Name+"' failed.", l.C.Pos(), err)
		}
		if wantlist {
			return value.ListOf(), nil
		}
		return nil, nil
	}
	if readsSecrets(l) {
		s.e.opt.Masker.AddValue(value.ListOf(results...))
		if base, _ := short(l.Name); base == "unvault" {
			s.e.opt.Masker.DiscoverValue(value.ListOf(results...))
		}
	}
	s.noteLookup(l, results)
	if wantlist || len(results) == 0 {
		return value.ListOf(results...), nil
	}
	if len(results) == 1 {
		return results[0], nil
	}
	return joined(l.C, results)
}

// mayAct reports whether a lookup may do more than read: it runs a program, writes a password,
// asks a server, or is a project's own.
func (e *Engine) mayAct(name string) bool {
	base, _ := short(name)
	for _, t := range []map[string]*Lookup{execLookups, passwordLookups, urlLookups} {
		if t[base] != nil {
			return true
		}
	}
	_, own := e.table.own("lookup", name, builtinLookups[base] != nil)
	return own
}

func values(d *value.Dict) []any {
	var out []any
	for _, v := range d.All() {
		out = append(out, v)
	}
	return out
}

// joined joins results with commas if all of them are text.
func joined(c *jinja.Context, results []any) (any, error) {
	parts := make([]string, len(results))
	for i, r := range results {
		r, err := c.Read(r)
		if err != nil {
			return nil, err
		}
		text, ok := value.Text(r)
		if !ok { // an undefined one fails when it is read
			return value.ListOf(results...), nil
		}
		parts[i] = text
	}
	return strings.Join(parts, ","), nil
}

// runLookup renders the terms and options that the lookup wants rendered, and runs it.
func (s *Scope) runLookup(p *Lookup, l *LookupCall) ([]any, error) {
	for i, v := range l.Terms {
		r, err := s.embedded(v)
		if err != nil {
			return nil, err
		}
		if u, ok := r.(*value.Undefined); ok && !p.Markers {
			return nil, u
		}
		if p.Nested {
			if r, err = l.loose(r, 0); err != nil {
				return nil, err
			}
		} else if !p.Lazy {
			if _, ok := r.(*value.Undefined); !ok {
				if r, err = l.C.Realize(r); err != nil {
					return nil, err
				}
			}
		}
		if t, ok := r.(*value.Template); ok {
			r = t.Text
		}
		l.Terms[i] = r
	}
	if !p.Lazy {
		for k, v := range l.Opts.All() {
			if _, ok := v.(*value.Undefined); ok {
				continue
			}
			r, err := l.C.Realize(v)
			if err != nil {
				return nil, err
			}
			l.Opts.Set(k, r)
		}
	}
	if err := l.checkOptions(p.Options); err != nil {
		return nil, err
	}
	l.judge()
	chosen := p.Names && s.mark && !trust.All(value.ListOf(l.Terms...))
	results, err := p.Run(l)
	if chosen {
		for i, r := range results {
			results[i] = trust.Forget(r)
		}
	}
	return results, err
}

// judge marks the operator's texts as such, if terms and options also contain text of a
// managed host. See package trust.
func (l *LookupCall) judge() {
	if !l.Scope.mark {
		return
	}
	for i, t := range l.Terms {
		l.Terms[i], _ = l.Scope.judge(t, true)
	}
	for i := range l.Opts.Len() {
		_, v := l.Opts.At(i)
		v, _ = l.Scope.judge(v, true)
		l.Opts.SetAt(i, v)
	}
}

// loose renders a term, but leaves undefined values in lists and dicts as they are.
func (l *LookupCall) loose(v any, depth int) (any, error) {
	v, err := l.C.Read(v)
	if err != nil {
		return nil, err
	}
	if _, ok := v.(*value.Undefined); ok || depth > value.MaxDepth {
		return v, nil
	}
	switch c := v.(type) {
	case *value.Dict:
		out := value.NewDict(c.Len())
		for k, e := range c.All() {
			if e, err = l.loose(e, depth+1); err != nil {
				return nil, err
			}
			out.Set(k, e)
		}
		return out, nil
	case *value.List:
		items := make([]any, len(c.Items))
		for i, e := range c.Items {
			if items[i], err = l.loose(e, depth+1); err != nil {
				return nil, err
			}
		}
		return &value.List{Items: items}, nil
	case value.Tuple:
		out := make(value.Tuple, len(c))
		for i, e := range c {
			if out[i], err = l.loose(e, depth+1); err != nil {
				return nil, err
			}
		}
		return out, nil
	}
	return l.C.Realize(v)
}

// embedded renders string literals that are templates themselves, such as lookup('env',
// '{{ name }}').
func (s *Scope) embedded(v any) (any, error) {
	t, ok := v.(*value.Template)
	if !ok {
		return v, nil
	}
	if !admitEmbedded(s, t) {
		return t.Text, nil
	}
	return s.Template(t)
}

// nestedLiteral is embedded for a literal inside a term, which is rendered when it is read.
func nestedLiteral(c *jinja.Context, t *value.Template) any {
	if s := of(c); s != nil && !admitEmbedded(s, t) {
		return t.Text
	}
	return t
}

// admitEmbedded reports whether a string literal is to be rendered, and warns if so.
func admitEmbedded(s *Scope, t *value.Template) bool {
	if !possiblyTemplate(t.Text) || s.e.opt.NoEmbeddedTemplates {
		return false
	}
	if s.has(compat.ResultsKeepTypes) {
		s.warn(constTemplates, t, "Use inline expressions, for example: `msg: \"{{ lookup('env', '{{ a_var }}') }}\"` becomes `msg: \"{{ lookup('env', a_var) }}\"`")
	}
	return true
}

// text returns an option that is text, or the default.
func (l *LookupCall) text(name, dflt string) (string, error) {
	v, ok := l.Opts.Get(name)
	if !ok || v == nil {
		return dflt, nil
	}
	return text(l.C, v)
}

// flag returns an option that is a bool, or the default.
func (l *LookupCall) flag(name string, dflt bool) (bool, error) {
	v, ok := l.Opts.Get(name)
	if !ok || v == nil {
		return dflt, nil
	}
	b, _ := toBool(v) // what is no boolean counts as false, as in ansible-core
	return b, nil
}

// number returns an option that is an int, or the default.
func (l *LookupCall) number(name string, dflt int64) (int64, error) {
	v, ok := l.Opts.Get(name)
	if !ok || v == nil {
		return dflt, nil
	}
	return toInt(v)
}

// list returns an option that is a list; text is split at commas.
func (l *LookupCall) list(name string) []any {
	switch v := l.Opts.Lookup(name).(type) {
	case *value.List:
		return v.Items
	case value.Tuple:
		return v
	case string:
		return commaList(v)
	}
	return nil
}

func commaList(s string) []any {
	var out []any
	for _, part := range strings.Split(s, ",") {
		out = append(out, strings.TrimSpace(part))
	}
	return out
}
