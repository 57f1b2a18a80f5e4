package template

import (
	"slices"
	"strings"

	"volant/controller/project/lang/jinja"
	"volant/internal/py/value"
)

// Facts is a variable whose entries came from a managed host, all but those
// that Trusted says it did not choose freely.
type Facts struct {
	Dict    *value.Dict
	Trusted func(name string, v any) bool
}

// factVars is Facts as templates see it: a dict that marks the render when
// something is read that the host chose.
type factVars struct {
	s *Scope
	f *Facts
	// copies has the facts that a template has read which may modify them.
	copies *value.Dict
}

var _ jinja.Mapping = (*factVars)(nil)

// TypeName implements jinja.Object.
func (*factVars) TypeName() string { return "dict" }

// Item implements jinja.Indexer.
func (v *factVars) Item(c *jinja.Context, key any) (any, bool, error) {
	if v.s.opt.Reads != nil {
		v.s.reads("ansible_" + strings.TrimPrefix(value.Str(key), "ansible_"))
	}
	out, ok := v.f.Dict.Get(key)
	if !ok {
		return nil, false, nil
	}
	if name, isText := value.Text(key); isText {
		v.s.opt.Secrets.Variable(name, out, true)
	}
	if v.s.opt.Values != nil {
		v.s.opt.Values.Variable(value.Str(key), out)
	}
	if name, isText := value.Text(key); !isText || !v.f.Trusted(name, out) {
		v.s.readFacts()
	}
	if c != nil && c.Lends() {
		return c.Lend([2]any{v.f, value.Str(key)}, out), true, nil
	}
	if c == nil || !c.Mutates() {
		return out, true, nil
	}
	if v.copies == nil {
		v.copies = value.NewDict(1)
	}
	if _, copied := v.copies.Get(key); !copied {
		v.copies.Set(key, value.Copy(out))
	}
	out, _ = v.copies.Get(key)
	return out, true, nil
}

// Keys implements jinja.Mapping.
func (v *factVars) Keys(*jinja.Context) ([]any, error) {
	v.s.readFacts()
	return v.f.Dict.Keys(), nil
}

// Len implements jinja.Sized.
func (v *factVars) Len() int { return v.f.Dict.Len() }

// readFacts notes that a fact was read that the host chose.
func (s *Scope) readFacts() { s.readHosts("ansible_facts") }

// readHosts notes that a variable was read that a managed host sent.
func (s *Scope) readHosts(name string) {
	if !slices.Contains(s.opt.Trust, name) {
		s.mark, s.source = true, name
	}
}
