package template

import (
	"math/big"
	"math/bits"
	"slices"

	"volant/controller/project/compat"
	"volant/controller/project/lang/jinja"
	"volant/internal/py/value"
)

// numberSet gives numbers the slots that they have in a set of 64-bit CPython, and so its order.
type numberSet struct {
	slots         []any // nil, deletedSlot or a number; the length is a power of two
	live, deleted int
}

type deletedSlot struct{}

// asNumberSet is Python's set(arg). It is nil unless all items are numbers other than NaN, whose hash varies.
func asNumberSet(c *jinja.Context, arg any, items []any) *numberSet {
	if slices.ContainsFunc(items, func(v any) bool { return !value.IsNumber(v) || !value.Equal(v, v) }) {
		return nil
	}
	s := numberSetOf()
	if _, isDict := arg.(*value.Dict); isDict && !has(c, compat.ContainersAreLazy) {
		s.reserve(len(items), 2) // Python does so for a plain dict only
	}
	return s.add(items, false)
}

func hashNumber(v any) int64 {
	if f, ok := v.(float64); ok {
		return hashFloat(f)
	}
	n := new(big.Int).Rem(value.ToBig(v), big.NewInt(1<<61-1)).Int64()
	if n == -1 {
		return -2
	}
	return n
}

func numberSetOf(items ...any) *numberSet {
	return (&numberSet{slots: make([]any, 8)}).add(items, false)
}

// find returns the slot of v, or else the last deleted slot on its path, or else the first empty one.
func (s *numberSet) find(v any) (slot uint64, found bool) {
	mask, hash := uint64(len(s.slots)-1), uint64(hashNumber(v))
	reusable := false
	for start := hash & mask; ; start = (5*start + 1 + hash) & mask {
		for i := start; i == start || i <= start+9 && start+9 <= mask; i++ { // nine neighbors, if all exist
			switch held := s.slots[i]; {
			case held == nil && reusable:
				return slot, false
			case held == deletedSlot{}:
				slot, reusable = i, true
			case held == nil || value.Equal(held, v):
				return i, held != nil
			}
		}
		hash >>= 5
	}
}

func (s *numberSet) items() []any {
	return slices.DeleteFunc(slices.Clone(s.slots), func(v any) bool { return v == nil || v == deletedSlot{} })
}

// reserve rebuilds the table, with factor slots for each number, if n further ones would fill three fifths of it.
func (s *numberSet) reserve(n, factor int) {
	if 5*(s.live+s.deleted+n) >= 3*(len(s.slots)-1) {
		items := s.items()
		*s = numberSet{slots: make([]any, max(8, 1<<bits.Len(uint(factor*(s.live+n)))))}
		s.add(items, false)
	}
}

// add inserts the items that s lacks. With toggle, it deletes the others.
func (s *numberSet) add(items []any, toggle bool) *numberSet {
	for _, v := range items {
		switch slot, found := s.find(v); {
		case found && toggle:
			s.slots[slot], s.live, s.deleted = deletedSlot{}, s.live-1, s.deleted+1
		case s.slots[slot] == deletedSlot{}:
			s.slots[slot], s.live, s.deleted = v, s.live+1, s.deleted-1
		case !found:
			s.slots[slot], s.live = v, s.live+1
			factor := 4
			if s.live > 50_000 {
				factor = 2
			}
			s.reserve(0, factor)
		}
	}
	return s
}

// merge adds a set that has no deleted slots. If s is empty and has the same size, the result is other itself.
func (s *numberSet) merge(other *numberSet) *numberSet {
	s.reserve(other.live, 2)
	if s.live > 0 || len(s.slots) != len(other.slots) {
		return s.add(other.items(), false)
	}
	return other
}
