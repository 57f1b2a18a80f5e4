// Package jmespath evaluates a subset of JMESPath as Python's jmespath does, on ordered values whose
// templates are rendered when they are read. The Go libraries for JMESPath support neither. It declines
// functions, slices, escape sequences, and everything that makes Python's library fail.
package jmespath

import (
	"errors"
	"math/big"
	"slices"

	"volant/controller/lang/jinja"
	"volant/internal/py/value"
)

// The reasons to decline.
var (
	errSyntax = errors.New("a function, slice or other syntax that is not built in")
	errValue  = errors.New("a value that is undefined, cannot be compared or is not JSON")
	errSize   = errors.New("a large result")
)

// maxSteps bounds a search, in which each step can double the size of a list.
const maxSteps = 1 << 20

// Search evaluates a query. The result shares containers with data.
func Search(c *jinja.Context, data any, query string) (any, error) {
	run, ok := parse(query)
	if !ok {
		return nil, errSyntax
	}
	s := &search{c: c}
	result := run(s, s.read(data))
	return result, s.err
}

// search is one evaluation. After an error, it reads nothing more.
type search struct {
	c     *jinja.Context
	err   error
	steps int
}

// step computes an expression for the current value.
type step func(s *search, v any) any

func (s *search) decline(err error) any {
	if s.err == nil {
		s.err = err
	}
	return nil
}

// read renders an item of a container.
func (s *search) read(v any) any {
	if s.steps++; s.err != nil || s.steps > maxSteps {
		return s.decline(errSize)
	}
	v, err := s.c.Read(v)
	switch v := v.(type) {
	case *value.Template:
		return v.Text
	case nil, bool, int64, *big.Int, float64, string, *value.List, *value.Dict, jinja.Mapping:
		if err == nil {
			return v
		}
	}
	return s.decline(errValue)
}

// plain declines a container that has templates, since it is not known which of them Python would render.
func (s *search) plain(v any, depth int) bool {
	if s.steps++; depth > 100 || s.steps > maxSteps {
		return false
	}
	switch v := v.(type) {
	case nil, bool, int64, *big.Int, string:
		return true
	case float64:
		return v == v //nolint:gocritic // NaN is equal to itself inside a container
	case *value.Template:
		return v.Deprecated == nil && !jinja.LooksTemplate(v.Text)
	case *value.List:
		return !slices.ContainsFunc(v.Items, func(e any) bool { return !s.plain(e, depth+1) })
	case *value.Dict:
		for _, e := range v.All() {
			if !s.plain(e, depth+1) {
				return false
			}
		}
		return true
	}
	return false
}

// truth differs from Python's in that zero is true.
func (s *search) truth(v any) bool {
	if !s.plain(v, 0) {
		s.decline(errValue)
		return false
	}
	return isNumber(v) || value.Truth(v)
}

func isNumber(v any) bool {
	switch v.(type) {
	case int64, *big.Int, float64:
		return true
	}
	return false
}

func current(_ *search, v any) any { return v }

func chain(steps ...step) step {
	return func(s *search, v any) any {
		for _, next := range steps {
			v = next(s, v)
		}
		return v
	}
}

func field(name string) step {
	return func(s *search, v any) any {
		switch v := v.(type) {
		case *value.Dict:
			item, _ := v.GetText(name)
			return s.read(item)
		case jinja.Mapping:
			if s.err != nil {
				return nil
			}
			item, found, err := v.Item(s.c, name)
			if err != nil {
				return s.decline(errValue)
			}
			if found {
				return s.read(item)
			}
		}
		return nil
	}
}

func index(i int) step {
	return func(s *search, v any) any {
		list, ok := v.(*value.List)
		if !ok || i >= list.Len() || i < -list.Len() {
			return nil
		}
		return s.read(list.Items[(i+list.Len())%list.Len()])
	}
}

func values(s *search, v any) any {
	switch v := v.(type) {
	case *value.Dict:
		out := value.ListOf()
		for _, item := range v.All() {
			out.Items = append(out.Items, s.read(item))
		}
		return out
	case jinja.Mapping:
		return s.decline(errValue)
	}
	return nil
}

func flatten(s *search, v any) any {
	list, ok := v.(*value.List)
	if !ok {
		return nil
	}
	out := value.ListOf()
	for _, item := range list.Items {
		item = s.read(item)
		if inner, ok := item.(*value.List); ok {
			for _, e := range inner.Items {
				out.Items = append(out.Items, s.read(e))
			}
		} else {
			out.Items = append(out.Items, item)
		}
	}
	return out
}

func project(each step) step { return filter(nil, each) }

// filter applies each to the items of a list that meet the condition, unless that is nil, and drops nulls.
func filter(condition, each step) step {
	return func(s *search, v any) any {
		list, ok := v.(*value.List)
		if !ok {
			return nil
		}
		out := value.ListOf()
		for _, item := range list.Items {
			if item = s.read(item); condition != nil && !s.truth(condition(s, item)) {
				continue
			}
			if item = each(s, item); item != nil {
				out.Items = append(out.Items, item)
			}
		}
		return out
	}
}

// selection builds a dict, or a list if names is nil.
func selection(names []string, items []step) step {
	return func(s *search, v any) any {
		if v == nil {
			return nil
		}
		list, dict := value.ListOf(), value.NewDict(len(names))
		for i, item := range items {
			if names == nil {
				list.Items = append(list.Items, item(s, v))
			} else {
				dict.Set(names[i], item(s, v))
			}
		}
		if names == nil {
			return list
		}
		return dict
	}
}

func not(operand step) step {
	return func(s *search, v any) any { return !s.truth(operand(s, v)) }
}

// either returns the left operand if its truth is decisive, and else the right one.
func either(left, right step, decisive bool) step {
	return func(s *search, v any) any {
		if l := left(s, v); s.truth(l) == decisive {
			return l
		}
		return right(s, v)
	}
}

func compare(op string, left, right step) step {
	return func(s *search, v any) any {
		l, r := left(s, v), right(s, v)
		if !s.plain(l, 0) || !s.plain(r, 0) {
			return s.decline(errValue)
		}
		if op == "==" || op == "!=" {
			return (isNumber(l) == isNumber(r) && value.Equal(l, r)) == (op == "==")
		}
		if !ordered(l) || !ordered(r) {
			return nil
		}
		result, err := value.Compare(op, l, r)
		if err != nil {
			return s.decline(errValue)
		}
		return result
	}
}

func ordered(v any) bool {
	_, isText := v.(string)
	return isText || isNumber(v)
}
