package jinja

import (
	"slices"

	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
)

// compiledArgs evaluates the arguments of a call after the ones given.
type compiledArgs struct {
	pos            []eval
	kw             []compiledKw
	star, starstar eval
}

type compiledKw struct {
	name string
	v    eval
}

func (p *compiler) args(a callArgs) (*compiledArgs, error) {
	pos, err := p.exprs(a.pos)
	if err != nil {
		return nil, err
	}
	out := &compiledArgs{pos: pos}
	for _, k := range a.kw {
		v, err := p.expr(k.v)
		if err != nil {
			return nil, err
		}
		out.kw = append(out.kw, compiledKw{k.name, v})
	}
	if a.star != nil {
		if out.star, err = p.expr(a.star); err != nil {
			return nil, err
		}
	}
	if a.starstar != nil {
		if out.starstar, err = p.expr(a.starstar); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// eval returns the arguments, behind first if lead is set. untrusted says that
// first, or what is called, holds text of a managed host. fn is what is called,
// for messages.
func (a *compiledArgs) eval(c *Context, f *frame, first any, lead, untrusted bool, fn string) (Args, error) {
	n := len(a.pos)
	if lead {
		n++
	}
	args := Args{Pos: c.run.room(n + 2)} // room for defaults, see Bind
	var pos, kw parts
	if lead {
		args.Pos = append(args.Pos, first)
		pos.add(0, untrusted)
	}
	pos.any = pos.any || untrusted
	for _, e := range a.pos {
		v, untrusted, err := c.apart(e, f)
		if err != nil {
			return args, err
		}
		pos.add(len(args.Pos), untrusted)
		args.Pos = append(args.Pos, v)
	}
	if a.kw != nil {
		args.Kw = make([]Kwarg, 0, len(a.kw))
		for i, k := range a.kw {
			v, untrusted, err := c.apart(k.v, f)
			if err != nil {
				return args, err
			}
			kw.add(i, untrusted)
			args.Kw = append(args.Kw, Kwarg{k.name, v})
		}
	}
	if a.star != nil {
		v, untrusted, err := c.apart(a.star, f)
		if err != nil {
			return args, err
		}
		if u, ok := v.(*value.Undefined); ok {
			return args, u
		}
		items, err := c.Items(v)
		if err != nil {
			return args, value.TypeErrorf("%s argument after * must be an iterable, not %s", fn, value.TypeName(v))
		}
		for _, item := range items {
			pos.add(len(args.Pos), untrusted)
			args.Pos = append(args.Pos, item)
		}
	}
	if a.starstar != nil {
		v, untrusted, err := c.apart(a.starstar, f)
		if err != nil {
			return args, err
		}
		if u, ok := v.(*value.Undefined); ok {
			return args, u
		}
		d, ok := v.(*value.Dict)
		if !ok {
			return args, value.TypeErrorf("%s argument after ** must be a mapping, not %s", fn, value.TypeName(v))
		}
		for k, w := range d.All() {
			name, ok := value.Text(k)
			if !ok {
				return args, value.TypeErrorf("keywords must be strings")
			}
			for _, have := range args.Kw {
				if have.Name == name {
					return args, value.TypeErrorf("%s got multiple values for keyword argument '%s'", fn, name)
				}
			}
			if w, err = c.Read(w); err != nil {
				return args, err
			}
			kw.add(len(args.Kw), untrusted)
			args.Kw = append(args.Kw, Kwarg{name, w})
		}
	}
	if c.run.lends {
		args.original = &Args{Pos: slices.Clone(args.Pos), Kw: slices.Clone(args.Kw)}
	}
	if args.Untrusted = pos.any || kw.any; args.Untrusted {
		args.keep(pos, kw)
		*c.run.untrusted = true
	}
	return args, nil
}

// keep makes the operator's texts known that are used together with a host's.
func (a *Args) keep(pos, kw parts) {
	pos.any, kw.any = true, true
	pos.keep(a.Pos)
	for i := range min(len(a.Kw), 64) {
		if kw.untrusted&(1<<i) == 0 {
			a.Kw[i].Value = trust.KeepAll(a.Kw[i].Value)
		}
	}
}

// call compiles a call. caller, if not nil, gives the macro of a call block.
func (p *compiler) call(x *callExpr, caller eval) (eval, error) {
	a := x.callArgs
	if n, ok := x.fn.(*nameExpr); ok && len(p.scope.places(n.name)) == 0 {
		if g, ok := lookupGlobal(p.table, n.name); ok {
			if pl, ok := g.(*Plugin); ok && pl.Embedded {
				a.pos = append([]expr(nil), a.pos...)
				for i := range a.pos {
					a.pos[i] = embedded(a.pos[i], nil, pl.NestedLiteral)
				}
			}
		}
	}
	args, err := p.args(a)
	if err != nil {
		return nil, err
	}
	if at, ok := x.fn.(*attrExpr); ok && caller == nil {
		return p.method(at, args)
	}
	fn, err := p.expr(x.fn)
	if err != nil {
		return nil, err
	}
	return func(c *Context, f *frame) (any, error) {
		v, err := fn(c, f)
		if err != nil {
			return nil, err
		}
		as, err := args.eval(c, f, nil, false, false, "function")
		if err != nil {
			return nil, err
		}
		if caller != nil {
			m, err := caller(c, f)
			if err != nil {
				return nil, err
			}
			as.Kw = append(as.Kw, Kwarg{"caller", m})
		}
		if pl, ok := v.(*Plugin); !ok || !pl.Direct {
			c.adoptArguments(as)
		}
		return c.Call(v, as)
	}, nil
}

// embeddedText is the value of a string literal passed as operator-written
// text.
type embeddedText struct {
	text    string
	convert LiteralFunc // may be nil
}

// embedded rewrites string literals that look like templates, inside list,
// tuple and dict literals too. own converts x if it is such a string, and nested those inside it.
func embedded(x expr, own, nested LiteralFunc) expr {
	switch x := x.(type) {
	case *constExpr:
		if s, ok := x.v.(string); ok && LooksTemplate(s) {
			return &constExpr{x.line, &embeddedText{s, own}}
		}
	case *listExpr:
		n := &listExpr{line: x.line}
		for _, e := range x.items {
			n.items = append(n.items, embedded(e, nested, nested))
		}
		return n
	case *tupleExpr:
		n := &tupleExpr{line: x.line}
		for _, e := range x.items {
			n.items = append(n.items, embedded(e, nested, nested))
		}
		return n
	case *dictExpr:
		n := &dictExpr{line: x.line, keys: x.keys}
		for _, e := range x.vals {
			n.vals = append(n.vals, embedded(e, nested, nested))
		}
		return n
	}
	return x
}

// method compiles x.name(args): methods of plain values are called without
// making a bound method first.
func (p *compiler) method(x *attrExpr, args *compiledArgs) (eval, error) {
	recv, err := p.expr(x.x)
	if err != nil {
		return nil, err
	}
	if x.name == "get" && p.isGroups(x.x) && len(args.pos) > 0 {
		recv, args.pos[0] = p.groups(), p.groupKey(x, args.pos[0])
	}
	name := x.name
	called := name + "()"
	return func(c *Context, f *frame) (any, error) {
		v, untrusted, err := c.apart(recv, f)
		if err != nil {
			return nil, err
		}
		if m := methodOf(v, name); m != nil {
			as, err := args.eval(c, f, nil, false, untrusted, called)
			if err != nil {
				return nil, err
			}
			if as.Untrusted && mutators[name] {
				c.run.localsTainted = true
			} else if as.Untrusted && !untrusted {
				v = trust.KeepAll(v)
			}
			return c.callMethod(v, m, as)
		}
		fn, err := c.GetAttr(v, name)
		if err != nil {
			return nil, err
		}
		as, err := args.eval(c, f, nil, false, untrusted, called)
		if err != nil {
			return nil, err
		}
		return c.Call(fn, as)
	}, nil
}

func (p *compiler) filterPlugin(at int, name string) (*Plugin, error) {
	pl, ok := lookupFilter(p.table, name)
	if !ok && p.soft == 0 {
		return nil, p.fail(at, "No filter named "+value.Repr(name)+".")
	}
	return pl, nil
}

// filter compiles a filter; text, if not nil, gives what the innermost filter
// of a filter block is applied to.
func (p *compiler) filter(x *filterExpr, text eval) (eval, error) {
	if ignoresOrder(x) {
		p.noteUnordered(x.x)
	}
	pl, err := p.filterPlugin(x.at(), x.name)
	if err != nil {
		return nil, err
	}
	if x.x != nil && x.name != "" && (plainly(pl, Builtins.Filter, "default", x.callArgs, 1) || plainly(pl, Builtins.Filter, "d", x.callArgs, 1)) {
		if _, chained := x.x.(*filterExpr); !chained {
			return p.orElse(x)
		}
	}
	var in eval
	switch inner := x.x.(type) {
	case nil:
		in = text
	case *filterExpr:
		in, err = p.filterPart(inner, text)
	default:
		in, err = p.expr(inner)
	}
	if err != nil {
		return nil, err
	}
	args, err := p.args(x.callArgs)
	if err != nil {
		return nil, err
	}
	name := x.name
	called := name + "()"
	return func(c *Context, f *frame) (any, error) {
		v, untrusted, err := c.apart(in, f)
		if err != nil {
			return nil, err
		}
		as, err := args.eval(c, f, v, true, untrusted, called)
		if err != nil {
			return nil, err
		}
		if pl == nil {
			return nil, value.Raise("TemplateRuntimeError", "No filter named %s found.", value.Repr(name))
		}
		return c.plugin(pl, "filter", as)
	}, nil
}

func (p *compiler) test(x *testExpr) (eval, error) {
	pl, ok := lookupTest(p.table, x.name)
	if !ok && p.soft == 0 {
		return nil, p.fail(x.at(), "No test named "+value.Repr(x.name)+".")
	}
	switch {
	case plainly(pl, Builtins.Test, "defined", x.callArgs, 0):
		return p.isDefined(x, true)
	case plainly(pl, Builtins.Test, "undefined", x.callArgs, 0):
		return p.isDefined(x, false)
	}
	in, err := p.expr(x.x)
	if err != nil {
		return nil, err
	}
	args, err := p.args(x.callArgs)
	if err != nil {
		return nil, err
	}
	name := x.name
	called := name + "()"
	check := func(c *Context, f *frame) (any, error) {
		v, err := in(c, f)
		if err != nil {
			return nil, err
		}
		as, err := args.eval(c, f, v, true, false, called)
		if err != nil {
			return nil, err
		}
		if pl == nil {
			return nil, value.Raise("TemplateRuntimeError", "No test named %s found.", value.Repr(name))
		}
		r, err := c.plugin(pl, "test", as)
		if err != nil {
			return nil, err
		}
		if b, ok := r.(bool); ok {
			return b, nil
		}
		if _, ok := r.(*value.Undefined); ok {
			return r, nil
		}
		return value.Truth(r), nil
	}
	return func(c *Context, f *frame) (any, error) { return c.decides(check, f) }, nil
}
