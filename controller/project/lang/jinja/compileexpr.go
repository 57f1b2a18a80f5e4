package jinja

import (
	"math"
	"strings"

	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
)

func constant(v any) eval { return func(*Context, *frame) (any, error) { return v, nil } }

// expr compiles an expression. Its result needs no further rendering. It may be a
// *value.Template only if that is plain text.
func (p *compiler) expr(x expr) (eval, error) {
	switch x := x.(type) {
	case *constExpr:
		return p.constant(x), nil
	case *dataExpr:
		return constant(x.text), nil
	case *nameExpr:
		return p.load(x.name), nil
	case *tupleExpr:
		items, err := p.exprs(x.items)
		if err != nil {
			return nil, err
		}
		return func(c *Context, f *frame) (any, error) {
			vs, err := evalAll(c, f, items)
			return value.Tuple(vs), err
		}, nil
	case *listExpr:
		items, err := p.exprs(x.items)
		if err != nil {
			return nil, err
		}
		return func(c *Context, f *frame) (any, error) {
			vs, err := evalAll(c, f, items)
			if err != nil {
				return nil, err
			}
			l := &value.List{Items: vs}
			if c.notesLiterals() {
				c.run.noteRaw(l)
			}
			return l, nil
		}, nil
	case *dictExpr:
		return p.dict(x)
	case *condExpr:
		return p.cond(x)
	case *binExpr:
		return p.binary(x)
	case *logicExpr:
		return p.logic(x)
	case *notExpr:
		e, err := p.expr(x.x)
		if err != nil {
			return nil, err
		}
		return func(c *Context, f *frame) (any, error) {
			v, err := c.decides(e, f)
			if err != nil {
				return nil, err
			}
			t, err := c.Truth(v)
			return !t, err
		}, nil
	case *unaryExpr:
		e, err := p.expr(x.x)
		if err != nil {
			return nil, err
		}
		op := value.Neg
		if x.op == "+" {
			op = value.Positive
		}
		return func(c *Context, f *frame) (any, error) {
			v, err := e(c, f)
			if err != nil {
				return nil, err
			}
			if err := usable(v); err != nil {
				return nil, err
			}
			return op(v)
		}, nil
	case *compareExpr:
		return p.compare(x)
	case *concatExpr:
		return p.concat(x)
	case *attrExpr:
		return p.accessPart(x, func() (eval, error) { return p.attr(x) })
	case *itemExpr:
		return p.accessPart(x, func() (eval, error) { return p.item(x) })
	case *sliceExpr:
		return nil, p.fail(x.at(), "a slice is only allowed in a subscript")
	case *callExpr:
		return p.call(x, nil)
	case *filterExpr:
		return p.filterPart(x, nil)
	case *testExpr:
		return p.test(x)
	case *nsRef:
		return nil, p.fail(x.at(), "unexpected namespace reference")
	}
	return nil, p.fail(x.at(), "unknown expression")
}

func (p *compiler) exprs(xs []expr) ([]eval, error) {
	out := make([]eval, len(xs))
	for i, x := range xs {
		e, err := p.expr(x)
		if err != nil {
			return nil, err
		}
		out[i] = e
	}
	return out, nil
}

func evalAll(c *Context, f *frame, es []eval) ([]any, error) {
	vs := make([]any, len(es))
	var p parts
	for i, e := range es {
		v, untrusted, err := c.apart(e, f)
		if err != nil {
			return nil, err
		}
		vs[i] = v
		p.add(i, untrusted)
	}
	p.keep(vs)
	*c.run.untrusted = *c.run.untrusted || p.any
	return vs, nil
}

func (p *compiler) constant(x *constExpr) eval {
	switch v := x.v.(type) {
	case *embeddedText:
		return func(c *Context, _ *frame) (any, error) {
			t := value.NewTemplate(v.text, c.r.Pos)
			if v.convert != nil {
				return v.convert(c, t), nil
			}
			return t, nil
		}
	case float64:
		if math.IsInf(v, 0) { // Jinja2 generates Python code in which inf is the name of a variable
			return func(*Context, *frame) (any, error) {
				return nil, value.Raise("NameError", "name 'inf' is not defined")
			}
		}
	case string:
		if p.opts.RenderConsts && LooksTemplate(v) {
			return func(c *Context, f *frame) (any, error) {
				if c.r.Const == nil {
					return v, nil
				}
				return c.r.Const(value.NewTemplate(v, c.r.Pos))
			}
		}
	}
	return constant(x.v)
}

// load compiles the reading of a variable.
func (p *compiler) load(name string) eval {
	places := p.scope.places(name)
	p.noteLocal(name)
	id := p.t.nameID(name)
	global := func(c *Context) (any, error) { return c.name(id) }
	switch {
	case len(places) == 0 && name == "self":
		global = func(c *Context) (any, error) { return &selfRef{c}, nil }
	case len(places) == 0 && name == "super" && p.block != "":
		block := p.block
		global = func(c *Context) (any, error) { return c.superOf(block, c.superDepth), nil }
	}
	switch len(places) {
	case 0:
		return func(c *Context, _ *frame) (any, error) { return global(c) }
	case 1:
		if at := places[0]; at.up == 0 {
			return func(c *Context, f *frame) (any, error) {
				if s := &f.slots[at.slot]; s.set {
					return s.read(c), nil
				}
				return global(c)
			}
		}
	}
	return func(c *Context, f *frame) (any, error) {
		for _, at := range places {
			if s := f.at(at); s.set {
				return s.read(c), nil
			}
		}
		return global(c)
	}
}

func (p *compiler) dict(x *dictExpr) (eval, error) {
	keys, err := p.exprs(x.keys)
	if err != nil {
		return nil, err
	}
	vals, err := p.exprs(x.vals)
	if err != nil {
		return nil, err
	}
	return func(c *Context, f *frame) (any, error) {
		kvs := make([]any, 0, 2*len(keys))
		var p parts
		for i := range keys {
			k, untrusted, err := c.apart(keys[i], f)
			if err != nil {
				return nil, err
			}
			p.add(2*i, untrusted)
			v, untrusted, err := c.apart(vals[i], f)
			if err != nil {
				return nil, err
			}
			p.add(2*i+1, untrusted)
			if k, err = hashable(k); err != nil {
				return nil, err
			}
			kvs = append(kvs, k, v)
		}
		p.keep(kvs)
		*c.run.untrusted = *c.run.untrusted || p.any
		d := value.NewDict(len(keys))
		for i := 0; i < len(kvs); i += 2 {
			d.Set(kvs[i], kvs[i+1])
		}
		if c.run.lends {
			c.run.noteRaw(d)
		}
		return d, nil
	}, nil
}

// hashable returns v in the form that it has as the key of a dict. The error is
// Python's, about values that cannot be keys; a marker is raised.
func hashable(v any) (any, error) {
	switch x := v.(type) {
	case *value.Template:
		return x.Text, nil
	case *value.Undefined:
		return nil, x
	case value.Tuple:
		for _, e := range x {
			if _, err := hashable(e); err != nil {
				return nil, err
			}
		}
	}
	if !value.Hashable(v) {
		return nil, value.TypeErrorf("unhashable type: '%s'", value.TypeName(value.Unhashable(v)))
	}
	return v, nil
}

func (p *compiler) cond(x *condExpr) (eval, error) {
	p.soft++
	defer func() { p.soft-- }()
	test, err := p.expr(x.test)
	if err != nil {
		return nil, err
	}
	then, err := p.expr(x.then)
	if err != nil {
		return nil, err
	}
	els := constant(&blank{"the inline if-expression on line " + value.Str(int64(x.at())) + " evaluated to false and no else section was defined."})
	if x.els != nil {
		if els, err = p.expr(x.els); err != nil {
			return nil, err
		}
	}
	return func(c *Context, f *frame) (any, error) {
		v, err := c.decides(test, f)
		if err != nil {
			return nil, err
		}
		t, err := c.Truth(v)
		if err != nil {
			return nil, err
		}
		if t {
			return then(c, f)
		}
		return els(c, f)
	}, nil
}

var arithmetic = map[string]func(a, b any) (any, error){
	"+": value.Add, "-": value.Sub, "*": value.Mul, "/": value.Div, "//": value.FloorDiv, "%": value.Mod, "**": value.Pow,
}

func (p *compiler) binary(x *binExpr) (eval, error) {
	left, err := p.expr(x.left)
	if err != nil {
		return nil, err
	}
	right, err := p.expr(x.right)
	if err != nil {
		return nil, err
	}
	op := arithmetic[x.op]
	format := x.op == "%"
	leftLiteral, rightLiteral := isLiteral(x.left), isLiteral(x.right)
	return func(c *Context, f *frame) (any, error) {
		a, untrustedA, err := c.apart(left, f)
		if err != nil {
			return nil, err
		}
		b, untrustedB, err := c.apart(right, f)
		if err != nil {
			return nil, err
		}
		if untrustedA != untrustedB { // one side is the operator's: its texts stay so in a sum of lists
			if untrustedA {
				b = trust.KeepAll(b)
			} else {
				a = trust.KeepAll(a)
			}
		}
		*c.run.untrusted = *c.run.untrusted || untrustedA || untrustedB
		if err := usable(a); err != nil {
			return nil, err
		}
		if err := lazyListError(x.op, a, b, leftLiteral, rightLiteral); err != nil {
			return nil, err
		}
		_, text := value.Text(a)
		_, markup := a.(value.Markup)
		if _, ok := a.([]byte); ok {
			text = true
		}
		// Formatting and the repetition of markup look at a marker without raising it.
		if _, ok := b.(*value.Undefined); !ok || (!text || !format) && (!markup || x.op != "*") {
			if err := usable(b); err != nil {
				return nil, err
			}
		}
		if format && text {
			if _, marker := b.(*value.Undefined); !marker {
				if b, err = c.rendered(b); err != nil {
					return nil, err
				}
			}
		}
		v, err := op(a, b)
		if _, isSum := v.(string); isScalar(v) && (!isSum || x.op != "+") && c.r.Operations != nil {
			c.applied(x.op, a, Args{Pos: []any{b}}, v)
		}
		if s, ok := v.(string); ok && *c.run.untrusted && x.op == "+" && isPath(a) && isPath(b) {
			v = trust.KeepPath(s)
		}
		if l, ok := v.(*value.List); ok && c.notesLiterals() {
			c.run.noteSum(l, a, b)
		}
		return v, err
	}, nil
}

func (p *compiler) logic(x *logicExpr) (eval, error) {
	left, err := p.expr(x.left)
	if err != nil {
		return nil, err
	}
	right, err := p.expr(x.right)
	if err != nil {
		return nil, err
	}
	and := x.and
	return func(c *Context, f *frame) (any, error) {
		v, untrusted, err := c.apart(left, f)
		if err != nil {
			return nil, err
		}
		t, err := c.Truth(v)
		if err != nil {
			return nil, err
		}
		if t != and {
			*c.run.untrusted = *c.run.untrusted || untrusted
			return v, nil
		}
		return right(c, f)
	}, nil
}

func (p *compiler) compare(x *compareExpr) (eval, error) {
	first, err := p.expr(x.first)
	if err != nil {
		return nil, err
	}
	if len(x.rest) == 1 && (x.ops[0] == "in" || x.ops[0] == "notin") {
		p.noteUnordered(x.rest[0])
	}
	rest, err := p.exprs(x.rest)
	if err != nil {
		return nil, err
	}
	compare := make([]func(c *Context, op string, a, b any) (bool, error), len(rest))
	left := x.first
	for i, right := range x.rest {
		compare[i] = (*Context).compare
		if isLiteral(left) && !isLiteral(right) {
			compare[i] = (*Context).compareReflected
		}
		left = right
	}
	if len(rest) == 1 {
		op, right := x.ops[0], rest[0]
		var group expr
		if op == "in" || op == "notin" {
			group = p.testedGroup(x.rest[0])
			if p.isGroups(x.rest[0]) {
				right = p.groups()
			}
		}
		return func(c *Context, f *frame) (any, error) {
			a, err := c.decides(first, f)
			if err != nil {
				return nil, err
			}
			b, err := rightOperand(c, a, group, right, f)
			if err != nil {
				return nil, err
			}
			return compare[0](c, op, a, b)
		}, nil
	}
	ops := x.ops
	return func(c *Context, f *frame) (any, error) {
		a, err := c.decides(first, f)
		if err != nil {
			return nil, err
		}
		for i, op := range ops {
			b, err := c.decides(rest[i], f)
			if err != nil {
				return nil, err
			}
			ok, err := compare[i](c, op, a, b)
			if err != nil || !ok {
				return false, err
			}
			a = b
		}
		return true, nil
	}, nil
}

func (p *compiler) concat(x *concatExpr) (eval, error) {
	items, err := p.exprs(x.items)
	if err != nil {
		return nil, err
	}
	return func(c *Context, f *frame) (any, error) {
		parts := make([]string, len(items))
		n := 0
		vs, err := evalAll(c, f, items)
		if err != nil {
			return nil, err
		}
		for i, v := range vs {
			if parts[i], err = c.Str(v); err != nil {
				return nil, err
			}
			n += len(parts[i])
		}
		if n > c.run.limits.Text {
			return nil, &LimitError{"text", c.run.limits.Text}
		}
		b := make([]byte, 0, n)
		for _, s := range parts {
			b = append(b, s...)
		}
		if *c.run.untrusted && allPaths(vs) {
			return trust.KeepPath(string(b)), nil
		}
		return string(b), nil
	}, nil
}

func (p *compiler) attr(x *attrExpr) (eval, error) {
	e, err := p.expr(x.x)
	if err != nil {
		return nil, err
	}
	if p.groupAccess(x) != nil {
		e = p.groupsFor(x)
	}
	name := x.name
	_, isMethod := dictMethods[name]
	literal := isLiteral(x.x)
	plain := !isMethod && name[0] != '_'
	return func(c *Context, f *frame) (any, error) {
		v, err := e(c, f)
		if err != nil {
			return nil, err
		}
		if d, ok := v.(*value.Dict); ok && plain {
			if w, ok := d.Get(name); ok {
				return c.readItem(w)
			}
			missing := c.noAttr(d, name)
			missing.In = d
			return missing, nil
		}
		w, err := c.GetAttr(v, name)
		if b, ok := w.(*bound); ok {
			b.literal = literal
		}
		return w, err
	}, nil
}

func (p *compiler) item(x *itemExpr) (eval, error) {
	e, err := p.expr(x.x)
	if err != nil {
		return nil, err
	}
	if s, ok := x.key.(*sliceExpr); ok {
		return p.slice(e, s)
	}
	key, err := p.expr(x.key)
	if err != nil {
		return nil, err
	}
	if p.groupAccess(x) != nil {
		e, key = p.groups(), p.groupKey(x, key)
	}
	literal := isLiteral(x.x)
	_, spelledOut := x.key.(*constExpr)
	return func(c *Context, f *frame) (any, error) {
		v, err := e(c, f)
		if err != nil {
			return nil, err
		}
		// A host may choose an item of the operator's dict, such as one by its
		// distribution: the item stays the operator's text. If a host chooses among
		// all variables, the result counts as the host's.
		k, chosen, err := c.apart(key, f)
		if err != nil {
			return nil, err
		}
		w, err := c.GetItem(v, k)
		if u, ok := w.(*value.Undefined); ok && spelledOut {
			if d, ok := v.(*value.Dict); ok && !d.Has(u.Name) && u.Name == value.Str(k) && u.Err == nil {
				missing := *u // it may be the value of a variable, which is shared
				missing.In = d
				w = &missing
			}
		}
		if _, all := v.(Mapping); chosen && all {
			w = trust.Forget(w)
			*c.run.untrusted = true
		}
		if u, ok := w.(*value.Undefined); ok && literal && strings.Contains(objectRepr(v), "_AnsibleLazy") {
			// see isLiteral
			u.Hint = strings.Replace(u.Hint, objectRepr(v), typeName(v)+" object", 1)
		}
		return w, err
	}, nil
}

func (p *compiler) slice(e eval, s *sliceExpr) (eval, error) {
	var parts [3]eval
	for i, x := range []expr{s.from, s.to, s.step} {
		parts[i] = constant(nil)
		if x != nil {
			var err error
			if parts[i], err = p.expr(x); err != nil {
				return nil, err
			}
		}
	}
	return func(c *Context, f *frame) (any, error) {
		v, err := e(c, f)
		if err != nil {
			return nil, err
		}
		untrusted := *c.run.untrusted
		var b [3]any
		chosen := false
		for i := range parts {
			*c.run.untrusted = false
			if b[i], err = parts[i](c, f); err != nil {
				return nil, err
			}
			chosen = chosen || *c.run.untrusted
		}
		*c.run.untrusted = untrusted || chosen
		part, err := c.slice(v, b)
		if isScalar(v) {
			c.applied("[:]", v, Args{}, part)
		}
		return part, err
	}, nil
}
