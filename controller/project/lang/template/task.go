package template

import (
	"errors"
	"fmt"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/usererr"
	"volant/internal/plural"
	"volant/internal/py/value"
)

// replacing collects what is undefined in a render that shows it instead of
// failing.
type replacing struct {
	seen []*value.Undefined
	// strict keeps what failed otherwise than by being undefined a failure:
	// failed is the first of that kind.
	strict bool
	failed *value.Undefined
}

// marker is what stands for the next undefined part.
func (r *replacing) marker(u *value.Undefined) any {
	if r.failed != nil {
		return ""
	}
	if r.strict && u.Err != nil && usererr.KindOf(u.Err) != usererr.Undefined {
		r.failed = u
		return ""
	}
	if secret, ok := errors.AsType[*undecryptable](u.Err); ok { // told as it is, at its own place
		u = &value.Undefined{Name: u.Name, Pos: secret.v.Pos, Err: vaultError(secret.v, secret)}
	}
	if e, ok := errors.AsType[*usererr.Error](u.Err); ok && u.Pos.IsZero() { // reported at the variable that failed
		u = &value.Undefined{Name: u.Name, Pos: e.Pos, Err: u.Err}
	}
	r.seen = append(r.seen, u)
	return fmt.Sprintf("<< error %d - %s >>", len(r.seen), said(u))
}

// said is what is told of a marker.
func said(u *value.Undefined) error {
	if errors.As(u.Err, new(*undecryptable)) {
		return u.Err
	}
	return asFault(u, nil, false)
}

// UnreadableSecret is the error of a name one of whose statements needs a vaulted value
// that cannot be read.
type UnreadableSecret struct {
	Cause *usererr.Error // with the place of the value
}

func (e *UnreadableSecret) Error() string { return e.Cause.Error() }

// broken is the error of a statement that came upon such a value.
func (r *replacing) broken(u *value.Undefined) error {
	var secret *undecryptable
	if r.strict || !errors.As(u.Err, &secret) {
		return nil
	}
	return &UnreadableSecret{&usererr.Error{Msg: secret.Error(), Pos: secret.v.Pos}}
}

// report warns of what was replaced, once for what follows each other in one
// template.
func (r *replacing) report(s *Scope, t *value.Template) {
	for first := 0; first < len(r.seen); {
		pos := r.seen[first].Pos
		end := first + 1
		for end < len(r.seen) && r.seen[end].Pos == pos {
			end++
		}
		var b strings.Builder
		fmt.Fprintf(&b, "Encountered %s.", plural.Count(end-first, "template error"))
		for i, u := range r.seen[first:end] {
			fmt.Fprintf(&b, "\nerror %d - %s", first+i+1, said(u))
		}
		e := &usererr.Error{Msg: b.String(), Pos: pos}
		switch pos {
		case value.Pos{}:
			about(e, t)
		case t.Pos:
			e.Excerpt = t.Text // shown where the place is no file
		}
		s.sink().Warning(e)
		first = end
	}
}

// RenderReplacing is Render for names: what is undefined becomes text that says
// so, and a warning.
func (s *Scope) RenderReplacing(v any) (out any, marked bool, err error) {
	t, ok := v.(*value.Template)
	if !ok {
		return s.Render(v)
	}
	if !s.has(compat.UndefinedShownAsError) {
		if out, marked, err = s.Render(t); usererr.Is(err, usererr.Undefined) {
			return t.Text, false, nil
		}
		return out, marked, err
	}
	r := &replacing{}
	n := *s
	n.replace, n.done = r, nil
	out, marked, err = n.Render(t)
	r.report(s, t)
	return out, marked, err
}

// ExpressionReplacing is Expression likewise, for `debug: var=`; what fails in
// another way than by being undefined still fails. A template must give the
// operator's own text, which is the expression.
func (s *Scope) ExpressionReplacing(t *value.Template) (out any, marked bool, err error) {
	if !s.has(compat.UndefinedShownAsError) {
		return old(s).debugVariable(t)
	}
	if possiblyTemplate(t.Text) {
		v, err := s.Template(t)
		if err != nil {
			return nil, s.mark, err
		}
		named, ok := v.(*value.Template)
		if u, failed := v.(*value.Undefined); failed {
			return nil, s.mark, asFault(u, t, false)
		} else if !ok {
			return nil, s.mark, untrusted(t)
		}
		t = named
	}
	r := &replacing{strict: true}
	n := *s
	n.replace, n.done = r, nil
	out, marked, err = n.Expression(t)
	r.report(s, t)
	if u := r.failed; u != nil && err == nil {
		err = ofWhole(asFault(u, t, u.Pos.IsZero() || u.Pos == t.Pos), t.Pos)
	}
	return out, marked, err
}

// Container renders v only as far as its outermost container: text that is a
// template is rendered, the items of what it gives stay as they are. marked is
// that of Render.
func (s *Scope) Container(v any) (out any, marked bool, err error) {
	outer := s.mark
	s.mark = false
	err = s.orNested(func() (err error) {
		out, err = s.container(v)
		return err
	})
	out, marked = s.judge(out, s.mark)
	if old(s).isOmitText(out, marked) {
		out = value.Omit
	}
	s.mark, s.saw = outer, s.saw || marked
	return out, marked, err
}

func (s *Scope) container(v any) (any, error) {
	t, ok := v.(*value.Template)
	if !ok {
		return v, nil
	}
	if !possiblyTemplate(t.Text) {
		return t.Text, nil
	}
	out, err := s.Template(t)
	if err != nil {
		return nil, err
	}
	if u, ok := out.(*value.Undefined); ok {
		return nil, asFault(u, t, false)
	}
	switch out := out.(type) {
	case *value.List, *value.Dict:
		return out, nil
	case value.Tuple:
		return value.ListOf(out...), nil
	}
	return s.finalize(out, t)
}

// With gives the items of a loop `with_NAME: raw`. dir is the subdirectory the
// task's action reads from ("files", "templates").
func (s *Scope) With(name string, raw any, dir string) (items []any, marked bool, err error) {
	err = s.orNested(func() (err error) {
		items, marked, err = s.loopItems(name, raw, dir)
		return err
	})
	return items, marked, err
}

func (s *Scope) loopItems(name string, raw any, dir string) (items []any, marked bool, err error) {
	terms := raw
	outer := s.mark
	s.mark = false
	defer func() { s.mark = outer }()
	if t, ok := raw.(*value.Template); ok {
		if text := strings.TrimSpace(t.Text); text != t.Text {
			t = value.NewTemplate(text, t.Pos)
		}
		if terms, err = s.container(t); err != nil {
			return nil, false, err
		}
	}
	list, ok := terms.(*value.List)
	if !ok {
		list = value.ListOf(terms)
	}
	c := s.context(value.PosOf(raw))
	in := make([]any, 0, len(list.Items))
	for _, v := range list.Items {
		r, err := c.Read(v)
		if err != nil {
			return nil, false, err
		}
		in = append(in, r)
	}
	if items, err = s.Lookup(name, in, nil, s.mark, dir); err == nil {
		var out any
		out, marked = s.judge(value.ListOf(items...), s.mark)
		items = out.(*value.List).Items
	}
	if e, ok := err.(*usererr.Error); ok && e.Pos.IsZero() && e.Excerpt == "" { //nolint:errorlint // the outermost link is shown
		placed := *e
		placed.Excerpt = "invoke_lookup()" // the expression that ansible-core makes of the keyword
		err = &placed
	}
	return items, marked, err
}

// sink takes the warnings of this scope.
func (s *Scope) sink() usererr.Sink {
	if s.opt.Sink != nil {
		return s.opt.Sink
	}
	return s.e.opt.Sink
}
