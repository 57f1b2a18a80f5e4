package modulespec

import (
	"slices"
	"strconv"

	"volant/controller/project/union"
	"volant/internal/py/value"
)

// unknown stands for a value that only Python can compute. A dict is unknown as a whole unless all
// its keys are known.
type unknown struct{}

// maxDepth bounds the nesting of expressions, variables and imports that is followed.
const maxDepth = 24

type tokens []union.Token

// is reports whether the token at i is that name or operator.
func (t tokens) is(i int, text string) bool {
	return i >= 0 && i < len(t) && !t[i].Literal && t[i].Text == text
}

// nesting returns 1 for an opening bracket at i, -1 for a closing one, and otherwise 0.
func (t tokens) nesting(i int) int {
	switch {
	case t.is(i, "("), t.is(i, "["), t.is(i, "{"):
		return 1
	case t.is(i, ")"), t.is(i, "]"), t.is(i, "}"):
		return -1
	}
	return 0
}

// closing returns the index of the bracket that closes the one at open, or -1.
func (t tokens) closing(open int) int {
	depth := 0
	for i := open; i < len(t); i++ {
		depth += t.nesting(i)
		if depth == 0 {
			return i
		}
	}
	return -1
}

// enclosed returns what is between the bracket at open and the last token, if that closes it.
func (t tokens) enclosed(open int, bracket string) (tokens, bool) {
	if !t.is(open, bracket) || t.closing(open) != len(t)-1 {
		return nil, false
	}
	return t[open+1 : len(t)-1], true
}

// split cuts t at the separators outside of brackets. A separator at the end is ignored.
func (t tokens) split(separator string) []tokens {
	var parts []tokens
	depth, start := 0, 0
	for i := range t {
		depth += t.nesting(i)
		if depth == 0 && t.is(i, separator) {
			parts = append(parts, t[start:i])
			start = i + 1
		}
	}
	if start < len(t) {
		parts = append(parts, t[start:])
	}
	return parts
}

// has reports whether one of the tokens is that name.
func (t tokens) has(name string) bool {
	return slices.Contains(t, union.Token{Text: name})
}

// evaluator computes the expressions of one line of a file.
type evaluator struct {
	file  *file
	line  int
	depth int
}

// evaluate returns the value of an expression. Its dicts are new, so callers may change them.
func (e evaluator) evaluate(t tokens) any {
	e.depth++
	e.file.reader.steps++
	if e.depth > maxDepth || e.file.reader.steps > maxSteps || len(t) == 0 {
		return unknown{}
	}
	if len(t) == 1 {
		return e.atom(t[0])
	}
	if inner, ok := t.enclosed(0, "{"); ok {
		return e.dict(inner)
	}
	if inner, ok := t.enclosed(0, "["); ok {
		return e.list(inner)
	}
	if inner, ok := t.enclosed(0, "("); ok {
		if parts := inner.split(","); len(parts) == 1 && len(parts[0]) == len(inner) {
			return e.evaluate(inner)
		}
		return e.list(inner)
	}
	arguments, isCall := t.enclosed(1, "(")
	switch {
	case isCall && t.is(0, "dict"):
		return e.keywords(arguments)
	case isCall && len(arguments) == 0 && !t[0].Literal:
		return e.call(t[0].Text)
	}
	return unknown{}
}

func (e evaluator) atom(t union.Token) any {
	if t.Literal {
		return t.Text
	}
	switch t.Text {
	case "True":
		return true
	case "False":
		return false
	case "None":
		return nil
	}
	if n, err := strconv.ParseInt(t.Text, 10, 64); err == nil {
		return n
	}
	return e.variable(t.Text)
}

func (e evaluator) list(t tokens) any {
	if t.has("for") {
		return unknown{}
	}
	list := &value.List{}
	for _, item := range t.split(",") {
		v := e.evaluate(item)
		if v == (unknown{}) {
			return v
		}
		list.Items = append(list.Items, v)
	}
	return list
}

// dict evaluates what is between braces.
func (e evaluator) dict(t tokens) any {
	d := value.NewDict(0)
	for _, entry := range t.split(",") {
		if entry.is(0, "*") && entry.is(1, "*") {
			if !merge(d, e.evaluate(entry[2:])) {
				return unknown{}
			}
			continue
		}
		if !entry.is(1, ":") || !entry[0].Literal {
			return unknown{}
		}
		d.Set(entry[0].Text, e.evaluate(entry[2:]))
	}
	return d
}

// keywords evaluates the arguments of dict or of its method update.
func (e evaluator) keywords(t tokens) any {
	d := value.NewDict(0)
	for _, argument := range t.split(",") {
		if argument.is(1, "=") && !argument.is(2, "=") {
			d.Set(argument[0].Text, e.evaluate(argument[2:]))
			continue
		}
		if argument.is(0, "*") && argument.is(1, "*") {
			argument = argument[2:]
		}
		if !merge(d, e.evaluate(argument)) {
			return unknown{}
		}
	}
	return d
}

// merge adds the entries of v to d, and reports whether v is a dict.
func merge(d *value.Dict, v any) bool {
	more, ok := v.(*value.Dict)
	if ok {
		d.Update(more)
	}
	return ok
}
