package template

import (
	"volant/controller/project/lang/jinja"
	"volant/internal/py/value"
)

// Projection returns the value of a variable that `register` defines by an expression. The
// expression is evaluated whenever the variable is read. Anything but the operator's text is
// no expression, and is returned as it is.
func (e *Engine) Projection(expression any) any {
	source, ok := expression.(*value.Template)
	if !ok {
		return expression
	}
	t := value.NewTemplate("{{ "+source.Text+" }}", source.Pos)
	t.Program.Store(&compiled{e: e, expression: source})
	return t
}

// project is Scope.run for the expression of a projection.
func (s *Scope) project(source *value.Template) (any, error) {
	prog, err := s.e.program(source, asExpression)
	if err != nil {
		return errorMarker(asFault(err, source, true)), nil
	}
	v, err := prog.Render(s.render(source.Pos))
	if s.ctx.Err() != nil {
		return nil, s.ctx.Err()
	}
	if err != nil {
		return errorMarker(asFault(err, source, true)), nil
	}
	if u, ok := v.(*value.Undefined); ok && u.Err != nil {
		return errorMarker(asFault(u, source, true)), nil
	}
	if v == value.Omit && s.depth == 1 { // in a container or another expression, omit is a value
		return errorMarker(omitted(source)), nil
	}
	return v, nil
}

// CurrentTask is the variable `_task`.
type CurrentTask struct {
	// Property returns a property, and whether a managed host influenced its value.
	Property func(name string) (v any, marked, ok bool)
}

var (
	_ jinja.Attributer = (*CurrentTask)(nil)
	_ jinja.Indexer    = (*CurrentTask)(nil)
)

// TypeName implements jinja.Object.
func (*CurrentTask) TypeName() string { return "CurrentTask" }

// Text implements jinja.Texter.
func (*CurrentTask) Text() string { return "CurrentTask()" }

// Attr implements jinja.Attributer.
func (t *CurrentTask) Attr(c *jinja.Context, name string) (any, bool, error) {
	s := of(c)
	if s == nil {
		return nil, false, errNoScope
	}
	v, marked, ok := t.Property(name)
	if marked {
		s.readHosts("_task")
	}
	return private(c, v), ok, nil
}

// Item implements jinja.Indexer.
func (t *CurrentTask) Item(c *jinja.Context, key any) (any, bool, error) {
	name, _ := value.Text(key)
	return t.Attr(c, name)
}
