package template

import (
	"cmp"

	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
)

// What ansible-core keeps for looking at its own values, under the names of its
// internal collection.
var (
	internalTests = map[string]*jinja.Plugin{
		"ansible._protomatter.tagged_with": texts(markers(lazy(def("tagged_with(value, tag_name)", taggedWith)))),
	}
	internalFilters = map[string]*jinja.Plugin{
		"ansible._protomatter.apply_trust": texts(lazy(def("apply_trust(value)", applyTrust))),
		"ansible._protomatter.dump_object": markers(lazy(def("dump_object(value)", dumpObject))),
		"ansible._protomatter.finalize":    lazy(def("finalize(value)", func(c *jinja.Context, a []any) (any, error) { return c.Finalize(a[0]) })),
		"ansible._protomatter.origin":      texts(lazy(def("origin(value)", originFilter))),
	}
)

// texts lets the operator's text through to the plugin as such.
func texts(p *jinja.Plugin) *jinja.Plugin { p.Texts = true; return p }

// taggedWith says whether a value is the operator's own text, or encrypted.
func taggedWith(_ *jinja.Context, a []any) (any, error) {
	name, _ := value.Text(a[1])
	switch name {
	case "TrustedAsTemplate":
		_, ok := a[0].(*value.Template)
		return ok, nil
	case "Origin":
		return !writtenAt(a[0]).IsZero(), nil
	case "VaultedValue":
		_, ok := a[0].(*value.Vault)
		return ok, nil
	}
	return nil, value.ValueErrorf("Unknown tag name %s.", value.Repr(a[1]))
}

// applyTrust makes a text the operator's own, unless a managed host influenced
// what is being rendered: that is never a template.
func applyTrust(c *jinja.Context, a []any) (any, error) {
	text, ok := a[0].(string)
	if s := of(c); !ok || s == nil || s.mark {
		return a[0], nil
	}
	return value.NewTemplate(text, value.Pos{}), nil
}

// writtenAt returns where a value was written, or the zero position.
func writtenAt(v any) value.Pos { return cmp.Or(value.PosOf(v), trust.OriginOf(v)) }

// originFilter returns where a value was written or read from, or None.
func originFilter(c *jinja.Context, a []any) (any, error) {
	if pos := writtenAt(a[0]); !pos.IsZero() {
		return pos.String(), nil
	}
	if s := of(c); s != nil && s.originOf(a[0]).from != "" {
		return s.originOf(a[0]).from, nil
	}
	return nil, nil
}

// dumpObject returns the error that a failed expression carries as data, and any other value unchanged.
func dumpObject(_ *jinja.Context, a []any) (any, error) {
	if u, ok := a[0].(*value.Undefined); ok && u.Err != nil {
		return value.DictOf("exception", value.DictOf("message", asFault(u, nil, false).Error())), nil
	}
	return a[0], nil
}
