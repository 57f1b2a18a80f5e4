package template

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/lang/jinja"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// call is the code of a plugin after its arguments were bound to its
// signature, one value per parameter.
type call func(c *jinja.Context, a []any) (any, error)

// def is a plugin that takes rendered arguments; sig is its signature in
// Python's notation, whose name error texts use.
func def(sig string, fn call) *jinja.Plugin {
	s := jinja.Sig(sig)
	return &jinja.Plugin{Call: func(c *jinja.Context, a jinja.Args) (any, error) {
		v, err := s.Bind(a)
		if err != nil {
			return nil, err
		}
		return fn(c, v)
	}}
}

// has reports whether a switch is on for the render.
func has(c *jinja.Context, s compat.Switch) bool {
	if scope := of(c); scope != nil {
		return scope.has(s)
	}
	return compat.Behavior{}.Has(s)
}

func (s *Scope) has(sw compat.Switch) bool { return s.e.opt.Behavior.Has(sw) }

// renamed makes a plugin accept another name for a parameter.
func renamed(alias, name string, p *jinja.Plugin) *jinja.Plugin {
	call := p.Call
	p.Call = func(c *jinja.Context, a jinja.Args) (any, error) {
		if i := slices.IndexFunc(a.Kw, func(kw jinja.Kwarg) bool { return kw.Name == alias }); i >= 0 {
			a.Kw = slices.Clone(a.Kw)
			a.Kw[i].Name = name
		}
		return call(c, a)
	}
	return p
}

// markers lets undefined arguments through to the plugin.
func markers(p *jinja.Plugin) *jinja.Plugin { p.Markers = true; return p }

// lazy leaves the items of containers unrendered.
func lazy(p *jinja.Plugin) *jinja.Plugin { p.Lazy = true; return p }

// keys leaves a dict given as first argument unrendered.
func keys(p *jinja.Plugin) *jinja.Plugin { p.Keys = true; return p }

// shallow lets the items of containers hold undefined values.
func shallow(p *jinja.Plugin) *jinja.Plugin { p.Shallow = true; return p }

// markup lets value.Markup through to the plugin.
func markup(p *jinja.Plugin) *jinja.Plugin { p.Markup = true; return p }

// iterate is what iterating over an argument of a lazy plugin yields: of a dict
// only the keys, whose values are not looked at, nor is what items contain.
func iterate(c *jinja.Context, v any) ([]any, error) {
	items, err := c.Items(v)
	if err != nil {
		return nil, err
	}
	for _, item := range items {
		if u, ok := item.(*value.Undefined); ok {
			return nil, u
		}
	}
	return items, nil
}

// raw is a plugin whose arguments Python's C code takes: no signature.
func raw(fn jinja.Func) *jinja.Plugin { return &jinja.Plugin{Call: fn} }

// raised makes the failure that a marker stands for an error again.
func raised(v any, err error) (any, error) {
	if u, ok := v.(*value.Undefined); ok && u.Err != nil && err == nil {
		return nil, u.Err
	}
	return v, err
}

// failf is an error of a plugin with ansible-core's text.
func failf(format string, args ...any) error {
	return &usererr.Error{Msg: fmt.Sprintf(format, args...)}
}

// failBy is failf with what caused it.
func failBy(cause error, format string, args ...any) error {
	return &usererr.Error{Msg: fmt.Sprintf(format, args...), Cause: cause}
}

// failWhile is the error of a plugin that gave up while it handled another
// error, which is not shown: in the text it stands apart from what it ended.
func failWhile(format string, args ...any) error {
	return &usererr.Error{Msg: fmt.Sprintf(format, args...), During: true}
}

// tripped is the error that a plugin reports after it has caught the marker u. Unlike u, a default cannot replace it.
func tripped(u *value.Undefined) error {
	switch {
	case u.Err == nil:
		return value.Raise("UndefinedError", "%s", u.Hint)
	case errors.As(u.Err, new(*undecryptable)):
		return failBy(u.Err, "A vault exception marker was tripped.")
	}
	return failBy(u.Err, "A captured exception marker was tripped: %s", u.Err)
}

// notReplaceable is the error of a plugin that calls v.replace with text, where v is not text.
func notReplaceable(v any) error {
	if _, ok := v.([]byte); ok {
		return value.TypeErrorf("a bytes-like object is required, not 'str'")
	}
	return noAttribute(v, "replace")
}

// noAttribute is jinja.NoAttribute with the names of ansible-core's containers.
func noAttribute(v any, name string) error {
	if kind := lazyName(v); kind != value.TypeName(v) {
		return value.Raise("AttributeError", "'%s' object has no attribute '%s'", kind, name)
	}
	return jinja.NoAttribute(v, name)
}

// lazyName is the name plugins see of a value's type: containers are lazy ones
// in ansible-core.
func lazyName(v any) string {
	switch v.(type) {
	case *value.List:
		return "_AnsibleLazyTemplateList"
	case *value.Dict:
		return "_AnsibleLazyTemplateDict"
	case value.Tuple:
		return "_AnsibleLazyAccessTuple"
	}
	return value.TypeName(v)
}

// typeRepr is Python's repr(type(v)).
func typeRepr(v any) string {
	switch v.(type) {
	case *value.List, *value.Dict, value.Tuple:
		return "<class 'ansible._internal._templating._lazy_containers." + lazyName(v) + "'>"
	}
	if v == value.Omit {
		return "<class 'ansible._internal._templating._utils._OmitType'>"
	}
	return "<class '" + value.TypeName(v) + "'>"
}

// repr is Python's repr(v).
func repr(c *jinja.Context, v any) string {
	s, err := c.Repr(v)
	if err != nil {
		return value.Repr(v)
	}
	return s
}

// text is ansible-core's to_text(v, nonstring='simplerepr'): text as it is,
// bytes decoded, anything else as str.
func text(c *jinja.Context, v any) (string, error) {
	switch v := v.(type) {
	case string:
		return v, nil
	case *value.Template:
		return v.Text, nil
	case []byte:
		return string(v), nil
	}
	return c.Str(v)
}

// truth is Python's bool of an argument.
func truth(c *jinja.Context, v any) bool {
	b, _ := c.Truth(v)
	return b
}

// toInt is Python's int(v) of an argument.
func toInt(v any) (int64, error) {
	switch v := v.(type) {
	case float64:
		return int64(v), nil
	case string:
		var n int64
		if _, err := fmt.Sscanf(strings.TrimSpace(v), "%d", &n); err != nil {
			return 0, value.ValueErrorf("invalid literal for int() with base 10: %s", value.Repr(v))
		}
		return n, nil
	}
	if n, ok := value.ToInt(v); ok {
		return n, nil
	}
	return 0, value.TypeErrorf("int() argument must be a string, a bytes-like object or a real number, not '%s'", value.TypeName(v))
}

// toBool is ansible-core's boolean(): what options of type bool accept.
func toBool(v any) (bool, error) {
	switch t := v.(type) {
	case bool:
		return t, nil
	case int64:
		if t == 0 || t == 1 {
			return t == 1, nil
		}
	case float64:
		if t == 0 || t == 1 {
			return t == 1, nil
		}
	}
	if s, ok := value.Text(v); ok {
		switch strings.ToLower(strings.TrimSpace(s)) {
		case "y", "yes", "on", "1", "true", "t", "1.0":
			return true, nil
		case "n", "no", "off", "0", "false", "f", "0.0":
			return false, nil
		}
	}
	return false, value.TypeErrorf("The value %s is not a valid boolean.  Valid booleans include: 0, 0.0, 1, 1.0, 'f', 'false', 'n', 'no', 'off', 'on', 't', 'true', 'y', 'yes'", value.Repr(v))
}
