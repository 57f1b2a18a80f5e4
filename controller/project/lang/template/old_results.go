package template

// This file has how templates and variables gave their values before ansible-core 2.19.

import (
	"math/big"
	"slices"
	"strings"
	"sync"

	"volant/controller/project/compat"
	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/trust"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// oldRules is a scope with the operations that only behaviors before 2.19 need.
type oldRules struct{ *Scope }

func old(s *Scope) oldRules { return oldRules{s} }

// results says what the output of the scope's templates becomes.
func (s oldRules) results() jinja.Results {
	switch {
	case s.has(compat.ResultsKeepTypes):
		return jinja.TypedResults
	case s.e.opt.Jinja2Native && !s.inFile:
		return jinja.NativeResults
	}
	return jinja.ParsedResults
}

var soleName = lazyregexp.New(`^\{\{\s*(\w+)\s*\}\}\n?$`)

// soleVariable returns the value of a template that only names a variable, if that variable is
// itself a number, a boolean or None. Such a value does not become text.
func (s oldRules) soleVariable(text string) (v any, ok bool, err error) {
	if s.has(compat.ResultsKeepTypes) {
		return nil, false, nil
	}
	m := soleName.FindStringSubmatch(text)
	if m == nil {
		return nil, false, nil
	}
	raw, _, defined := s.vars.Lookup(m[1])
	switch raw.(type) {
	case nil, bool, int64, float64, *big.Int:
	default:
		return nil, false, nil
	}
	if !defined {
		return nil, false, nil
	}
	mark := s.mark
	v, _, err = s.Resolve(m[1])
	s.mark = mark // the value holds no text
	if v == nil {
		v = s.e.opt.NullRepresentation
	}
	return v, true, err
}

// renderLookup renders the file of a template lookup in the scope that was made for it.
func (s oldRules) renderLookup(t *value.Template, opt FileOptions, paths []string) (any, error) {
	s.inFile = !opt.native
	if v, ok, err := s.soleVariable(t.Text); ok && !opt.noConversion {
		return v, err
	}
	results := s.results()
	if results == jinja.ParsedResults && opt.noConversion {
		results = jinja.TextResults
	}
	v, err := s.renderText(t, opt.jinja(), paths, results)
	if _, failed := v.(*value.Undefined); failed || err != nil || results == jinja.TypedResults {
		return v, err
	}
	if opt.noConversion || s.e.opt.Jinja2Native && !opt.native {
		return trust.WithVerbatim(value.Str(v), true), nil
	}
	return v, nil
}

// FactValue returns what set_fact stores for a rendered value.
func FactValue(s *Scope, v any) any {
	text, ok := v.(string)
	if !ok || len(text) > len("false") || s.has(compat.SetFactKeepsText) || s.e.opt.Jinja2Native {
		return v
	}
	switch strings.ToLower(text) {
	case "yes", "true":
		return true
	case "no", "false":
		return false
	}
	return v
}

// isUndefined reports whether v stands for something that is missing, rather than for a failure.
func isUndefined(v any) bool {
	u, ok := v.(*value.Undefined)
	return ok && u.Err == nil
}

// eachEntry calls visit for everything in v that is not a list or a mapping, keys included, until
// it returns false. It renders nothing.
func eachEntry(v any, depth int, visit func(any) bool) bool {
	if depth > value.MaxDepth {
		return visit(v)
	}
	switch v := v.(type) {
	case *value.List:
		return !slices.ContainsFunc(v.Items, func(e any) bool { return !eachEntry(e, depth+1, visit) })
	case *value.Dict:
		for k, e := range v.All() {
			if text, ok := k.(*value.Template); ok { // keys are never rendered
				k = text.Text
			}
			if !visit(k) || !eachEntry(e, depth+1, visit) {
				return false
			}
		}
		return true
	}
	return visit(v)
}

// failedEntry renders the templates in a list or mapping, and returns the first that gives no value.
func (s oldRules) failedEntry(v any) (failed *value.Undefined, err error) {
	if _, ok := v.(*value.Template); ok {
		return nil, nil
	}
	mark, source := s.mark, s.source
	eachEntry(v, 0, func(e any) bool {
		if t, ok := e.(*value.Template); ok && possiblyTemplate(t.Text) {
			s.mark = false
			e, err = s.Template(t)
			failed, _ = e.(*value.Undefined)
		}
		return failed == nil && err == nil
	})
	s.mark, s.source = mark, source // only the entries that are read count
	return failed, err
}

// unrenderedVars is `vars` with templates that are rendered only if they are read. Before
// ansible-core 2.19, listing the variables rendered none of them, and projects rely on that for speed.
type unrenderedVars struct{ *allVars }

// Item implements jinja.Indexer.
func (v unrenderedVars) Item(c *jinja.Context, key any) (any, bool, error) {
	raw, marked, _ := v.s.vars.Lookup(value.Str(key))
	switch raw.(type) {
	case *value.Template, *value.List, *value.Dict:
		if !marked {
			v.s.reads(value.Str(key))
			return private(c, raw), true, nil
		}
	}
	return v.allVars.Item(c, key)
}

// undefinedAsText returns v with the templates that are undefined replaced by their text, as data.
func (s oldRules) undefinedAsText(v any, depth int) (_ any, err error) {
	if depth > value.MaxDepth {
		return v, nil
	}
	switch v := v.(type) {
	case *value.Template:
		r, err := s.Template(v)
		if isUndefined(r) {
			return v.Text, nil
		}
		return r, err
	case *value.List:
		out := &value.List{Items: slices.Clone(v.Items)}
		for i := 0; i < len(out.Items) && err == nil; i++ {
			out.Items[i], err = s.undefinedAsText(out.Items[i], depth+1)
		}
		return out, err
	case *value.Dict:
		out := v.Clone()
		for i := 0; i < out.Len() && err == nil; i++ {
			_, e := out.At(i)
			e, err = s.undefinedAsText(e, depth+1)
			out.SetAt(i, e)
		}
		return out, err
	}
	return v, nil
}

// omitText is the value of `omit`. ansible-core makes it random, so that hosts cannot send it.
// Here it is constant, so that a plan has the same values as its run, and isOmitText checks the origin.
var omitText = sync.OnceValue(func() string { return trust.Keep("__omit_place_holder__" + strings.Repeat("0", 40)) })

// isOmitText reports whether v is omitText. marked says that v is part of a value with text of a managed host.
func (s oldRules) isOmitText(v any, marked bool) bool {
	if s.has(compat.OmitIsNotText) {
		return false
	}
	text, _ := v.(string)
	return text == omitText() && (!marked || trust.Known(text))
}

// dropOmitted removes the omitted entries from the mappings in a rendered argument. Lists keep theirs.
func (s oldRules) dropOmitted(v any, marked bool) {
	switch v := v.(type) {
	case *value.List:
		for _, e := range v.Items {
			if d, ok := e.(*value.Dict); ok {
				s.dropOmitted(d, marked)
			}
		}
	case *value.Dict:
		for _, k := range v.Keys() {
			if e := v.Lookup(k); s.isOmitText(e, marked) {
				v.Delete(k)
			} else {
				s.dropOmitted(e, marked)
			}
		}
	}
}
