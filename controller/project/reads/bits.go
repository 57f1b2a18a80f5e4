package reads

import (
	"iter"
	"math/bits"
)

// bitSet is a set of small numbers.
type bitSet []uint64

func (b *bitSet) grow(words int) {
	if missing := words - len(*b); missing > 0 {
		*b = append(*b, make(bitSet, missing)...)
	}
}

func (b *bitSet) add(n int) {
	b.grow(n/64 + 1)
	(*b)[n/64] |= 1 << (n % 64)
}

func (b *bitSet) addAll(other bitSet) {
	b.grow(len(other))
	for i, word := range other {
		(*b)[i] |= word
	}
}

func (b *bitSet) remove(n int) {
	if b.has(n) {
		(*b)[n/64] &^= 1 << (n % 64)
	}
}

func (b *bitSet) has(n int) bool { return n/64 < len(*b) && (*b)[n/64]&(1<<(n%64)) != 0 }

func (b *bitSet) all() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i, word := range *b {
			for ; word != 0; word &= word - 1 {
				if !yield(i*64 + bits.TrailingZeros64(word)) {
					return
				}
			}
		}
	}
}

// inputSet is a set of inputs.
type inputSet struct {
	names bitSet // IDs
	peers bitSet // places in the inventory
}

func (s *inputSet) addAll(other *inputSet) {
	s.names.addAll(other.names)
	s.peers.addAll(other.peers)
}

// without returns the inputs that other does not have. Everything of a kind remains only if other
// has nothing of that kind.
func (s *inputSet) without(other *inputSet, inputs []Input) *inputSet {
	out := &inputSet{}
	for id := range s.names.all() {
		if !other.names.has(id) && !other.names.has(int(inputs[id].Kind)) {
			out.names.add(id)
		}
	}
	for id := range other.names.all() {
		out.names.remove(int(inputs[id].Kind))
	}
	if !other.names.has(int(Peer)) {
		out.peers.addAll(s.peers)
	}
	for place := range other.peers.all() {
		out.peers.remove(place)
		out.names.remove(int(Peer))
	}
	return out
}
