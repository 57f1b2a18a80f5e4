package template

import (
	"slices"

	"volant/internal/py/value"
)

// binding makes a template that left its scope inside a container render there, and only when
// it is read: an entry of another host's dictionary, for example.
type binding struct {
	scope    *Scope
	template *value.Template
}

// bind returns v for use in reader, with the templates in it bound to s, and whether that
// changed anything.
func (s *Scope) bind(reader *Scope, v any, depth int) (any, bool) {
	if depth > value.MaxDepth {
		return v, false
	}
	switch x := v.(type) {
	case *value.Template:
		if possiblyTemplate(x.Text) {
			t := value.NewTemplate(x.Text, x.Pos)
			t.Program.Store(&compiled{e: s.e, binding: &binding{s, x}})
			return t, true
		}
	case *factVars: // these four tell the scope that reads them what a managed host sent
		return &factVars{s: reader, f: x.f}, true
	case *hostVars:
		return &hostVars{reader}, true
	case *peer:
		return &peer{reader: reader, row: x.row}, true
	case *allVars:
		return &allVars{s: x.s, reader: reader, kind: x.kind}, true
	case *value.List:
		if items := s.bindItems(reader, x.Items, depth); items != nil {
			return &value.List{Items: items, Place: x.Place}, true
		}
	case value.Tuple:
		if items := s.bindItems(reader, x, depth); items != nil {
			return value.Tuple(items), true
		}
	case *value.Dict:
		out := x
		for i := range x.Len() {
			_, e := x.At(i)
			if e, bound := s.bind(reader, e, depth+1); bound {
				if out == x {
					out = x.Clone()
				}
				out.SetAt(i, e)
			}
		}
		return out, out != x
	}
	return v, false
}

// bindItems returns nil if there is no template in items.
func (s *Scope) bindItems(reader *Scope, items []any, depth int) (out []any) {
	for i, e := range items {
		if e, bound := s.bind(reader, e, depth+1); bound {
			if out == nil {
				out = slices.Clone(items)
			}
			out[i] = e
		}
	}
	return out
}

// from returns what read gives in another scope, for use in s.
func (s *Scope) from(other *Scope, read func() (any, error)) (any, error) {
	mark, depth := other.mark, other.depth
	other.mark, other.depth = false, s.depth
	v, err := read()
	marked := other.mark
	other.mark, other.depth = mark, depth
	if marked {
		s.mark, s.source = true, other.source
	}
	v, _ = other.bind(s, v, 0)
	return v, err
}
