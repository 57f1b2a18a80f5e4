package jinja

import (
	"slices"
	"strings"

	"volant/internal/py/value"
)

// NonBoolean is an operation that never gives a boolean, and whose value can be that of a whole
// expression.
type NonBoolean struct {
	// Operation is "| " and the name of a filter, an operator, or a constant.
	Operation string
	// Number says that its value is always a number.
	Number bool
	// Partial says that the expression has other operands or branches that can give its value.
	Partial bool
}

var (
	numberFilters = []string{"count", "float", "int", "length", "wordcount"}
	// otherFilters give strings, collections or None.
	otherFilters = []string{
		"basename", "dict2items", "difference", "dirname", "flatten", "intersect", "join", "list",
		"lower", "map", "regex_findall", "regex_replace", "regex_search", "reject", "rejectattr",
		"replace", "select", "selectattr", "sort", "split", "string", "symmetric_difference",
		"to_json", "trim", "union", "unique", "upper",
	}
)

// FindNonBoolean returns the first such operation of an expression. It finds none in an expression
// with a syntax error.
func FindNonBoolean(source string) (NonBoolean, bool) {
	x, err := parseExpr(source, Options{}.settings())
	if err != nil {
		return NonBoolean{}, false
	}
	return nonBoolean(x, true, true)
}

// nonBoolean searches x, whose value becomes the result if it is true (ifTrue) or false (ifFalse).
func nonBoolean(x expr, ifTrue, ifFalse bool) (NonBoolean, bool) {
	if !ifTrue && !ifFalse {
		return NonBoolean{}, false
	}
	switch x := x.(type) {
	case *logicExpr:
		n, found := nonBoolean(x.left, ifTrue && !x.and, ifFalse && x.and)
		if !found {
			n, found = nonBoolean(x.right, ifTrue, ifFalse)
		}
		n.Partial = true
		return n, found
	case *condExpr:
		n, found := nonBoolean(x.then, ifTrue, ifFalse)
		if !found {
			n, found = nonBoolean(x.els, ifTrue, ifFalse)
		}
		n.Partial = true
		return n, found
	case *constExpr:
		_, isBoolean := x.v.(bool)
		isResult := ifFalse
		if value.Truth(x.v) {
			isResult = ifTrue
		}
		return NonBoolean{Operation: value.Repr(x.v)}, isResult && !isBoolean
	case *binExpr:
		return NonBoolean{Operation: x.op}, true
	case *unaryExpr:
		return NonBoolean{Operation: x.op, Number: true}, true
	case *concatExpr:
		return NonBoolean{Operation: "~"}, true
	case *filterExpr:
		name := strings.TrimPrefix(x.name, "ansible.builtin.")
		if slices.Contains(numberFilters, name) {
			return NonBoolean{Operation: "| " + name, Number: true}, !mayHaveBooleanArgument(x.callArgs)
		}
		return NonBoolean{Operation: "| " + name}, slices.Contains(otherFilters, name)
	}
	return NonBoolean{}, false
}

// mayHaveBooleanArgument matters for int and float, which return their default as it is.
func mayHaveBooleanArgument(args callArgs) bool {
	all := slices.Clone(args.pos)
	for _, k := range args.kw {
		all = append(all, k.v)
	}
	return args.star != nil || args.starstar != nil || slices.ContainsFunc(all, func(x expr) bool {
		c, isConstant := x.(*constExpr)
		return !isConstant || c.v == true || c.v == false
	})
}
