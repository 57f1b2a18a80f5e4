package jinja

import (
	"math"
	"math/big"
	"strings"
	"unicode/utf8"

	"volant/controller/project/lang/trust"
	"volant/internal/py/pyliteral"
	"volant/internal/py/value"
)

// Results says what the output of a template or macro becomes. All but TypedResults are the
// ways of ansible-core before 2.19. They never parse a sole text with the tag trust.Tags.Verbatim.
type Results uint8

const (
	// TypedResults keeps a sole value as it is, and joins several as text.
	TypedResults Results = iota
	// TextResults makes text of everything, and of None an empty one.
	TextResults
	// ParsedResults is TextResults, but parses text that looks like a list, a mapping or a boolean.
	ParsedResults
	// NativeResults keeps a sole value that is not text, and parses text that is any Python literal.
	NativeResults
)

// old reports whether the render follows a version before 2.19, which ran Jinja without a sandbox
// and without lazy containers.
func (c *Context) old() bool { return c.r.Results != TypedResults }

// Parses reports whether r tries to parse text.
func (r Results) Parses(text string) bool {
	switch {
	case text == "":
		return false
	case r == NativeResults:
		return text[0] != ' ' && text[0] != '\t'
	}
	return r == ParsedResults && (text[0] == '[' || text[0] == '{' || text == "True" || text == "False")
}

// parse returns the literal that text stands for. The strings in it are data, and none of
// them is known as the operator's.
func (r Results) parse(text string) (any, bool) {
	if !r.Parses(text) || !utf8.ValidString(text) {
		return nil, false
	}
	eval := pyliteral.EvalWithJSONNames
	if r == NativeResults {
		eval = pyliteral.Eval
	}
	v, err := eval(text)
	if err != nil || !isLiteralValue(v, true) {
		return nil, false
	}
	if s, ok := v.(string); ok { // the quotation marks stay
		return text[:1] + s + text[:1], true
	}
	return v, true
}

// textOutput makes the results of all but TypedResults.
type textOutput struct{ *Context }

// concatAsText is concat for all but TypedResults.
func (c textOutput) concatAsText(nodes []any) (any, error) {
	mode := c.r.Results
	if len(nodes) == 0 && mode == NativeResults {
		return nil, nil
	}
	var b strings.Builder
	for _, node := range nodes {
		v, err := c.written(node)
		if u, ok := err.(*value.Undefined); ok { //nolint:errorlint // a wrapped marker is an error
			return u, nil
		} else if err != nil {
			return nil, err
		}
		if len(nodes) == 1 {
			if sole, ok := mode.sole(v); ok {
				return sole, nil
			}
		}
		if v == nil && mode != NativeResults {
			continue
		}
		text, isText := value.Text(v)
		if data, ok := v.([]byte); ok {
			text = string(data)
		} else if !isText {
			text = value.Str(v)
			if err := c.run.grow(len(text)); err != nil {
				return nil, err
			}
		}
		b.WriteString(text)
	}
	if v, ok := mode.parse(b.String()); ok {
		return v, nil
	}
	if *c.run.untrusted && !c.run.slashes {
		return trust.KeepPath(b.String()), nil
	}
	return b.String(), nil
}

// sole returns the result of a template that output only v, unless v has to be written as text
// first. A list or mapping that would be parsed back is not written, so that its texts keep
// their origin.
func (r Results) sole(v any) (any, bool) {
	if text, ok := value.Text(v); ok {
		if _, markup := v.(value.Markup); markup {
			v = text
		}
		if r.Parses(text) && !trust.TagsOf(text).Verbatim {
			if parsed, ok := r.parse(text); ok {
				return parsed, true
			}
		}
		return v, true
	}
	switch v.(type) {
	case *blank:
		return "", true
	case *value.List, *value.Dict:
		return v, r == NativeResults || r == ParsedResults && isLiteralValue(v, false)
	}
	return v, r == NativeResults || v == value.Omit
}

// written returns a node with everything in it rendered. The error is the first marker in it.
func (c textOutput) written(node any) (any, error) {
	node, err := c.settle(node)
	if err != nil {
		return nil, err
	}
	return c.plain(node, 0)
}

// plain is written for a value at some depth. Unlike finalize, it keeps tuples.
func (c textOutput) plain(v any, depth int) (any, error) {
	if depth > value.MaxDepth {
		return nil, value.Raise("RecursionError", "maximum recursion depth exceeded")
	}
	v, err := c.Read(v)
	if err != nil {
		return nil, err
	}
	switch x := v.(type) {
	case *value.Undefined:
		return nil, x
	case string:
		if depth > 0 && c.r.Results != NativeResults && ParsedResults.Parses(x) { // the tag does not survive being written
			return trust.WithVerbatim(x, false), nil
		}
	case *value.List:
		items, err := c.plainItems(x.Items, depth)
		return &value.List{Items: items, Place: x.Place}, err
	case value.Tuple:
		items, err := c.plainItems(x, depth)
		return value.Tuple(items), err
	case *Group:
		return c.plain(x.Tuple(), depth)
	case *value.Dict:
		out := x.Clone()
		for i := range x.Len() {
			_, e := x.At(i)
			if e, err = c.plain(c.watched(e), depth+1); err != nil {
				return nil, err
			}
			out.SetAt(i, e)
		}
		return out, nil
	case Mapping:
		return c.finalize(x, depth, true)
	}
	return v, nil
}

func (c textOutput) plainItems(items []any, depth int) (out []any, err error) {
	out = make([]any, len(items))
	for i, e := range items {
		if out[i], err = c.plain(c.watched(e), depth+1); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// isLiteralValue reports whether parsing the text of v gives v again. infinite accepts the
// floats that can be parsed, but whose text cannot.
func isLiteralValue(v any, infinite bool) bool {
	var items []any
	switch v := v.(type) {
	case nil, bool, int64, *big.Int, string, []byte, *value.Template:
	case float64:
		return infinite || !math.IsNaN(v) && !math.IsInf(v, 0)
	case *value.List:
		items = v.Items
	case value.Tuple:
		items = v
	case *value.Set:
		items = v.Items()
	case *value.Dict:
		for k, e := range v.All() {
			if !isLiteralValue(k, infinite) || !isLiteralValue(e, infinite) {
				return false
			}
		}
	default:
		return false
	}
	for _, e := range items {
		if !isLiteralValue(e, infinite) {
			return false
		}
	}
	return true
}
