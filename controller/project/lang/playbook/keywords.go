package playbook

import "volant/internal/py/value"

// Setting is one keyword as written.
type Setting struct {
	Key   Keyword
	Value any       // raw: text is *value.Template
	Pos   value.Pos // of the value
}

// Keywords are the keywords set on one object. A keyword that is absent is
// inherited or has its default; one that is present may still be nil.
type Keywords []Setting

// Get returns the raw value of k and whether it is set.
func (s Keywords) Get(k Keyword) (any, bool) {
	for i := range s {
		if s[i].Key == k {
			return s[i].Value, true
		}
	}
	return nil, false
}

// Value returns the raw value of k, or nil.
func (s Keywords) Value(k Keyword) any {
	v, _ := s.Get(k)
	return v
}

// Text returns the raw text of k, or "" where it is none.
func (s Keywords) Text(k Keyword) string {
	t, _ := value.Text(s.Value(k))
	return t
}

// Setting returns k as written, nil where it is not set.
func (s Keywords) Setting(k Keyword) *Setting {
	for i := range s {
		if s[i].Key == k {
			return &s[i]
		}
	}
	return nil
}

// Has reports whether k is set.
func (s Keywords) Has(k Keyword) bool {
	_, ok := s.Get(k)
	return ok
}

// List returns the value of a list keyword as its items: none for nil, the
// value itself when it is not a list.
func (s Keywords) List(k Keyword) []any {
	switch v := s.Value(k).(type) {
	case nil:
		return nil
	case *value.List:
		return v.Items
	default:
		return []any{v}
	}
}

// Conditions are those of `when`, without one that repeats the one before, where
// true and 1 are the same, as in ansible-core.
func (s Keywords) Conditions() []any {
	list := s.List(When)
	var out []any
	for i, c := range list {
		if i > 0 && scalarEqual(list[i-1], c) {
			continue
		}
		out = append(out, c)
	}
	return out
}

func scalarEqual(a, b any) bool {
	n := func(v any) (int64, bool) {
		switch v := v.(type) {
		case bool:
			if v {
				return 1, true
			}
			return 0, true
		case int64:
			return v, true
		}
		return 0, false
	}
	x, ok1 := n(a)
	y, ok2 := n(b)
	return ok1 && ok2 && x == y
}

// PosOf returns where the value of k was written, or zero.
func (s Keywords) PosOf(k Keyword) value.Pos {
	for i := range s {
		if s[i].Key == k {
			return s[i].Pos
		}
	}
	return value.Pos{}
}

// Set puts a value, replacing one that is there.
func (s *Keywords) Set(k Keyword, v any, pos value.Pos) {
	for i := range *s {
		if (*s)[i].Key == k {
			(*s)[i].Value, (*s)[i].Pos = v, pos
			return
		}
	}
	*s = append(*s, Setting{Key: k, Value: v, Pos: pos})
}

// Clone returns a copy that can be changed.
func (s Keywords) Clone() Keywords { return append(Keywords(nil), s...) }

// TextList is a list of texts, or one text: as a list. nil has none.
func TextList(v any) []string {
	l, ok := v.(*value.List)
	switch {
	case v == nil:
		return nil
	case !ok:
		return []string{value.Str(v)}
	}
	var out []string
	for _, e := range l.Items {
		out = append(out, value.Str(e))
	}
	return out
}
