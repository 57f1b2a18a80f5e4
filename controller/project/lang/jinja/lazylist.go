package jinja

import (
	"slices"

	"volant/internal/py/value"
)

// isLiteral reports whether x is a list, dict or tuple that is written in the expression
// itself. ansible-core has a class of its own for those that come from variables, which
// shows in error texts.
func isLiteral(x expr) bool {
	for range 8 { // only the first parts of a long sum are looked at
		switch e := x.(type) {
		case *listExpr, *dictExpr, *tupleExpr:
			return true
		case *binExpr:
			x = e.left
			if _, count := x.(*constExpr); count && e.op == "*" {
				x = e.right
			}
		case *itemExpr:
			if _, ok := e.key.(*sliceExpr); ok {
				x = e.x
			} else if l, ok := e.x.(*listExpr); ok && len(l.items) > 0 { // a guess: the items are alike
				x = l.items[0]
			} else {
				return false
			}
		case *logicExpr: // a guess: the left side is true
			x = e.left
			if e.and {
				x = e.right
			}
		case *condExpr: // a guess, since the branch is not known yet
			x = e.els
			switch e.then.(type) {
			case *listExpr, *dictExpr, *tupleExpr:
				return true
			}
		default:
			return false
		}
	}
	return false
}

// lazyListError is the error of ansible-core's class for lists from variables, when one
// is added to or multiplied by a value that does not fit.
func lazyListError(op string, a, b any, leftLiteral, rightLiteral bool) error {
	_, left := a.(*value.List)
	_, right := b.(*value.List)
	left, right = left && !leftLiteral, right && !rightLiteral
	switch {
	case !left && !right:
	case op == "*" && left && !value.IsInt(b):
		return value.TypeErrorf("'%s' object cannot be interpreted as an integer", typeName(b))
	case op == "*" && right && !value.IsInt(a):
		switch a.(type) {
		case *value.Undefined, *blank:
			return nil
		}
		return value.TypeErrorf("'%s' object cannot be interpreted as an integer", typeName(a))
	case op == "+" && left:
		if _, ok := b.(*value.Undefined); ok {
			return value.TypeErrorf(`can only concatenate list (not "%s") to list`, typeName(b))
		}
	case op == "+" && right && (value.IsNumber(a) || typeName(a) == "Markup"):
		return value.TypeErrorf("'NotImplementedType' object is not iterable")
	}
	return nil
}

// inTuple reports whether v, or an item of the list v, is a tuple that holds u. Unlike a list,
// a tuple hands an undefined item to the plugin that iterates over it.
func inTuple(v any, u *value.Undefined) bool {
	holds := func(v any) bool {
		tuple, _ := v.(value.Tuple)
		return slices.ContainsFunc(tuple, func(item any) bool { return item == any(u) })
	}
	if list, ok := v.(*value.List); ok {
		return slices.ContainsFunc(list.Items, holds)
	}
	return holds(v)
}
