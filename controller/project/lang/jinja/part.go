package jinja

import (
	"math"
	"slices"
	"strings"
	"sync/atomic"

	"volant/internal/py/value"
)

// Part is a filter with its input, an attribute or item of its result, or a for loop, that uses no
// local name of the code around it. It can be evaluated on its own, and renders with equal inputs
// can share the outcome.
type Part struct {
	// State belongs to the Sharer.
	State atomic.Value

	t    *Template
	fn   *function
	expr eval // nil for a loop
	loop exec

	makesList bool // it is one of listFilters
}

// Sharer provides the outcomes of parts.
type Sharer interface {
	// Share returns the outcome that p has in this render, or nil if the render must evaluate p.
	Share(p *Part, at Situation) *Outcome
}

// Situation is the state of a render on which the outcome of a part depends. It is comparable.
type Situation struct {
	untrusted, slashes bool
	results            Results
	pos                value.Pos
	depth              int
}

// Outcome is the result of a part. It must not be changed once it is shared.
type Outcome struct {
	// Values has the value of an expression, or the output of a loop.
	Values []any

	untrusted, slashes bool
	steps, output      int
}

// Evaluate evaluates p with the variables of r. It returns nil if that fails, or if the result
// is neither scalars nor a new list of them.
func (p *Part) Evaluate(r *Render, at Situation) *Outcome {
	r.Results, r.Pos = at.results, at.pos
	c := newContext(p.t, r)
	*c.run.untrusted, c.run.slashes, c.run.depth = at.untrusted, at.slashes, at.depth

	var out output
	var err error
	if p.loop != nil {
		err = p.loop(c, newFrame(p.fn, nil), &out)
	} else {
		out.nodes = make([]any, 1)
		out.nodes[0], err = p.expr(c, newFrame(p.fn, nil))
	}
	if err != nil || c.run.localsTainted {
		return nil
	}
	values := out.nodes
	if p.makesList {
		if list, ok := values[0].(*value.List); ok {
			values = list.Items
		}
	}
	if slices.ContainsFunc(values, isCompound) {
		return nil
	}
	return &Outcome{Values: joinNodes(out.nodes), untrusted: *c.run.untrusted, slashes: c.run.slashes, steps: c.run.steps, output: c.run.output}
}

// isCompound reports whether v can be changed, has an identity, or needs a render to be read.
func isCompound(v any) bool {
	switch v := v.(type) {
	case nil, bool, int64, float64, string, *blank:
		return false
	case *value.Template:
		return v.Deprecated != nil || LooksTemplate(v.Text)
	}
	return true
}

// listFilters always return a new list, so a copy of their result cannot be told from it.
var listFilters = []string{
	"difference", "flatten", "intersect", "list", "map", "reject", "rejectattr", "select", "selectattr", "sort", "union", "unique",
}

// endOfJoined is the empty node after a text that joinNodes has made. That text has no origin of
// its own, so it can be a result without being copied.
var endOfJoined = value.NewTemplate("", value.Pos{})

// joinNodes returns output with the same text in fewer nodes. Several nodes remain several, because
// a sole node has rules of its own.
func joinNodes(nodes []any) []any {
	if len(nodes) <= 2 {
		return nodes
	}
	var text strings.Builder
	for _, node := range nodes {
		switch node.(type) {
		case string, *value.Template, int64:
			text.WriteString(value.Str(node))
		default:
			return nodes
		}
	}
	return []any{text.String(), endOfJoined}
}

// shared returns the values that the render's Sharer has for p, and applies their effects to c.
func (p *Part) shared(c *Context) (values []any, ok bool) {
	seesOnlyVariables := c.outer == nil && c.exported == nil && !c.novars
	if c.r.Sharer == nil || !seesOnlyVariables || c.run.localsTainted || c.Mutates() || c.run.lends {
		return nil, false
	}
	run := c.run
	o := c.r.Sharer.Share(p, Situation{untrusted: *run.untrusted, slashes: run.slashes, results: c.r.Results, pos: c.r.Pos, depth: run.depth})
	if o == nil || run.steps+o.steps > run.limits.Steps || run.output+o.output > run.limits.Output {
		return nil, false
	}
	*run.untrusted, run.slashes = o.untrusted, o.slashes
	run.steps += o.steps
	run.output += o.output
	return o.Values, true
}

// beginPart starts to watch which local names the code uses that is compiled next. The caller
// passes the result to endPart.
func (p *compiler) beginPart() (outer int) {
	outer = p.outermostLocal
	p.outermostLocal = math.MaxInt
	return outer
}

// endPart reports whether the code since beginPart is a Part.
func (p *compiler) endPart(outer int) bool {
	selfContained := p.outermostLocal > p.scope.level
	p.outermostLocal = min(p.outermostLocal, outer)
	return selfContained && !p.t.mutates && !p.t.counts && !p.t.shares
}

// noteLocal notes the scopes in which a name that is read may be set.
func (p *compiler) noteLocal(name string) {
	for s := p.scope; s != nil; s = s.parent {
		if _, declared := s.names[name]; declared {
			p.outermostLocal = min(p.outermostLocal, s.level)
		}
	}
}

// filterPart is filter, with a result that renders may share.
func (p *compiler) filterPart(x *filterExpr, text eval) (eval, error) {
	outer := p.beginPart()
	e, err := p.filter(x, text)
	if isPart := p.endPart(outer); err != nil || !isPart || text != nil {
		return e, err
	}
	part := &Part{t: p.t, fn: p.scope.fn, expr: e, makesList: slices.Contains(listFilters, strings.TrimPrefix(x.name, builtinPrefix))}
	return part.value, nil
}

// accessPart compiles an attribute or item. In (hosts | sort | first).address, renders can share
// the address, though not the mapping that the filter returns.
func (p *compiler) accessPart(x expr, compile func() (eval, error)) (eval, error) {
	if !startsWithFilter(x) {
		return compile()
	}
	outer := p.beginPart()
	e, err := compile()
	if isPart := p.endPart(outer); err != nil || !isPart {
		return e, err
	}
	part := &Part{t: p.t, fn: p.scope.fn, expr: e}
	return part.value, nil
}

// startsWithFilter reports whether a chain of attributes and items reads the result of a filter.
func startsWithFilter(x expr) bool {
	switch x := x.(type) {
	case *attrExpr:
		return startsWithFilter(x.x)
	case *itemExpr:
		return startsWithFilter(x.x)
	}
	_, isFilter := x.(*filterExpr)
	return isFilter
}

// value is the eval of a part that is an expression.
func (p *Part) value(c *Context, f *frame) (any, error) {
	// The test whether a host is in a group does not count as a read of its members.
	if c.run.onlyTested == nil {
		if values, ok := p.shared(c); ok {
			return ShallowCopy(values[0]), nil
		}
	}
	return p.expr(c, f)
}

// ShallowCopy returns a new list with the items of v, or v if that is no list.
func ShallowCopy(v any) any {
	if list, ok := v.(*value.List); ok {
		return &value.List{Items: slices.Clone(list.Items), Place: list.Place}
	}
	return v
}

// loopPart is forStmt, with an output that renders may share.
func (p *compiler) loopPart(s *forStmt) (exec, error) {
	outer := p.beginPart()
	run, err := p.forStmt(s)
	if isPart := p.endPart(outer); err != nil || !isPart {
		return run, err
	}
	part := &Part{t: p.t, fn: p.scope.fn, loop: run}
	return func(c *Context, f *frame, out *output) error {
		if !out.all && !out.mute {
			if values, ok := part.shared(c); ok {
				out.nodes = append(out.nodes, values...)
				return nil
			}
		}
		return run(c, f, out)
	}, nil
}

// admit returns an error if the render may not call a plugin.
func admit(r *Render, pl *Plugin) error {
	if r.Impure == nil || pl.Pure {
		return nil
	}
	return &fatal{r.Impure()}
}
