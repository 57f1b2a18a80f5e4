package jinja

import "volant/internal/py/value"

// OperationWatcher sees the operations that can compute something from the characters of a text:
// filters, methods, operators, subscripts and iteration.
type OperationWatcher interface {
	// Examines reports whether Applied is to be called. subject is the first operand.
	Examines(operation string, subject any) bool
	// Applied is called with the operands and the result. Containers may hold templates that are
	// not rendered.
	Applied(operation string, operands []any, result any)
}

// isScalar reports whether v is a text or a number.
func isScalar(v any) bool {
	switch v.(type) {
	case string, *value.Template, value.Markup, []byte, int64, float64:
		return true
	}
	return false
}

// applied reports an operation to Render.Operations.
func (c *Context) applied(operation string, subject any, rest Args, result any) {
	w := c.r.Operations
	if w == nil || !w.Examines(operation, subject) {
		return
	}
	operands := append([]any{subject}, rest.Pos...)
	for _, kw := range rest.Kw {
		operands = append(operands, kw.Value)
	}
	w.Applied(operation, operands, result)
}
