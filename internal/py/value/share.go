package value

import (
	"math"
	"slices"
	"strings"
	"unsafe"
)

// Sharer lets successive versions of a growing value use the same memory, so that keeping all
// of them takes linear space. The values must never be changed. The zero Sharer is ready.
type Sharer struct {
	// Movable reports whether a string may be replaced by an equal one at another address.
	Movable func(string) bool

	// The arrays that the Sharer allocated, with their spare capacity, by first element.
	arrays map[*any][]any
	texts  map[*byte][]byte
}

// minShared is the length from which sharing the beginning of a string or an array pays.
const minShared = 16

// Share returns a value equal to next that uses the memory of prev where possible. Dicts in it
// may have no index: a lookup then takes linear time, until they are cloned.
func (s *Sharer) Share(prev, next any) any { return s.share(prev, next, 0) }

func (s *Sharer) share(prev, next any, depth int) any {
	if depth > MaxDepth || identical(prev, next) {
		return next
	}
	switch n := next.(type) {
	case string:
		if p, ok := prev.(string); ok && len(p) >= minShared && len(n) > len(p) && strings.HasPrefix(n, p) && s.Movable != nil && s.Movable(n) {
			b := extend(&s.texts, unsafe.Slice(unsafe.StringData(p), len(p)), []byte(n[len(p):])) //nolint:gosec // only read
			return unsafe.String(&b[0], len(b))                                                   //nolint:gosec // these bytes never change
		}
	case *List:
		if p, ok := prev.(*List); ok {
			items, same := s.items(p.Items, n.Items, depth)
			if same && p.Place == n.Place {
				return p
			}
			return &List{Items: items, Place: n.Place}
		}
	case *Dict:
		if p, ok := prev.(*Dict); ok && p != nil && n != nil {
			keys, sameKeys := s.items(p.keys, n.keys, depth)
			vals, sameVals := s.items(p.vals, n.vals, depth)
			if sameKeys && sameVals && p.Places == n.Places {
				return p
			}
			return &Dict{keys: keys, vals: vals, filter: n.filter, Places: n.Places}
		}
	}
	return next
}

// items shares the elements of two arrays, and reports whether they are all identical.
func (s *Sharer) items(prev, next []any, depth int) (out []any, same bool) {
	out, owned := next, false
	common := 0
	for i := range min(len(prev), len(next)) {
		e := s.share(prev[i], next[i], depth+1)
		if common == i && identical(e, prev[i]) {
			common++
		}
		if !identical(e, next[i]) {
			if !owned {
				out, owned = slices.Clone(next), true
			}
			out[i] = e
		}
	}
	switch {
	case common == len(prev) && common == len(next):
		return prev, true
	case common == len(prev) && common >= minShared:
		return extend(&s.arrays, prev, next[common:]), false
	}
	return out, false
}

// extend returns prev followed by more. It appends in place if prev is the latest version of an
// array in own. The result has no spare capacity, so nobody else can append in place.
func extend[T any](own *map[*T][]T, prev, more []T) []T {
	if *own == nil {
		*own = map[*T][]T{}
	}
	array := (*own)[&prev[0]]
	delete(*own, &prev[0])
	if len(array) != len(prev) {
		array = slices.Clip(prev)
	}
	array = append(array, more...)
	(*own)[&array[0]] = array
	return slices.Clip(array)
}

// identical reports whether nothing can tell a from b, not even the address of a string.
func identical(a, b any) bool {
	switch x := a.(type) {
	case string:
		y, ok := b.(string)
		return ok && len(x) == len(y) && (x == "" || unsafe.StringData(x) == unsafe.StringData(y)) //nolint:gosec // only compared
	case float64:
		y, ok := b.(float64)
		return ok && math.Float64bits(x) == math.Float64bits(y) // 0.0 equals -0.0
	case nil, bool, int64, *Template, *Vault, *List, *Dict:
		return a == b
	}
	return false
}
