package reach

import (
	"context"

	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// rendered is a variable whose template has been rendered.
type rendered struct {
	name      string
	v         any
	untrusted bool
}

// get returns a variable of the host, rendered: nil when it is null or omitted.
// set reports whether there is one of that name at all.
func (h *Host) get(ctx context.Context, name string) (v any, set bool, err error) {
	written, untrusted, ok := h.vars.Own(name)
	if !ok || written == nil {
		return nil, ok, nil
	}
	h.untrusted = h.untrusted || untrusted
	if c, ok := template.Constant(written); ok {
		if untrusted {
			err = h.mayChoose(ctx, name, written, c)
		}
		return c, true, err
	}
	for i := range h.rendered {
		if r := &h.rendered[i]; r.name == name {
			h.untrusted = h.untrusted || r.untrusted
			return r.v, true, nil
		}
	}
	out, untrusted, err := h.vars.Render(ctx, written)
	h.untrusted = h.untrusted || untrusted
	if err != nil {
		if k := keywordOf[name]; k != "" && ctx.Err() == nil {
			err = usererr.New(usererr.KindOf(err), value.PosOf(written), "Error processing keyword '%s'.", k).Because(err)
		}
		return nil, true, err
	}
	if out == value.Omit {
		out = nil
	}
	if untrusted {
		if err := h.mayChoose(ctx, name, written, out); err != nil {
			return nil, true, err
		}
	}
	h.rendered = append(h.rendered, rendered{name, out, untrusted})
	return out, true, nil
}

// Value is the first of the variables that is set, rendered; nil for none.
func (h *Host) Value(ctx context.Context, names ...string) (any, error) {
	for _, n := range names {
		if v, _, err := h.get(ctx, n); v != nil || err != nil {
			return v, err
		}
	}
	return nil, nil
}

// Text is Value as text; "" for none.
func (h *Host) Text(ctx context.Context, names ...string) (string, error) {
	v, err := h.Value(ctx, names...)
	if v == nil || err != nil {
		return "", err
	}
	return value.Str(v), nil
}

func texts(l *value.List) []string {
	var out []string
	for _, e := range l.Items {
		out = append(out, value.Str(e))
	}
	return out
}

// firstError keeps the first error while several values are read.
type firstError struct{ err error }

func (f *firstError) keep(err error) {
	if f.err == nil {
		f.err = err
	}
}
