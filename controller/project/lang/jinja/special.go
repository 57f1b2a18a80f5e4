package jinja

import "volant/internal/py/value"

// specialAttribute returns one of Python's special attributes that roles used before the sandbox
// of ansible-core 2.19, or nil. None of them leads to anything but data.
func specialAttribute(v any, name string) any {
	switch name {
	case "__class__":
		return class(typeName(v))
	case "__name__":
		if c, ok := v.(class); ok {
			return string(c)
		}
	case "__len__":
		return native(name, func(*Context, Args) (any, error) { return length(v) })
	case "__str__":
		return native(name, func(c *Context, _ Args) (any, error) { return c.Str(v) })
	case "__contains__":
		return native(name, Bound("__contains__(key, /)", func(c *Context, a []any) (any, error) { return c.Contains(v, a[0]) }))
	case "__setitem__":
		if d, ok := v.(*value.Dict); ok {
			return native(name, Bound("__setitem__(key, value, /)", func(c *Context, a []any) (any, error) {
				key, err := hashable(a[0])
				if err == nil {
					c.run.taintLocals()
					d.Set(key, a[1])
				}
				return nil, err
			}))
		}
	}
	return nil
}

// class is the type of a value. It has only a name.
type class string

func (class) TypeName() string { return "type" }

func (c class) Text() string { return "<class '" + string(c) + "'>" }
