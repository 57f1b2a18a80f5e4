package masking

import (
	"encoding/binary"
	"strings"
)

// scope is a set of flags that say where a text came from, and so where it is replaced.
type scope uint16

const (
	added scope = 1 << iota
	addedWord
	precaution
	inferred
	inferredWord
	byController
	byHost
	byHostWord
	byHostShort // applies only with ForAll

	shortPassword // is not replaced; see IsPassword

	// These mark a text in base64 whose secret also has bits in the previous or the next character.
	sharesPrevious
	sharesNext

	// These only prevent repeated work.
	spelled
	registeredHere
	registeredThere

	asWord    = addedWord | inferredWord | byHostWord // matches only where no letter or digit adjoins
	inFields  = byController | byHost
	inText    = inFields | byHostWord
	inRecords = inFields | added | addedWord | precaution | inferred | inferredWord
)

// matcher finds many texts at once. It is a radix tree, so adding a text and searching both cost
// about the same with 10 texts as with 10,000. The zero value is empty.
type matcher struct {
	root node
	size int
	// The filters rule out most positions of a text before the tree is searched.
	short [256]bool                   // first bytes of the texts below MinLength
	long  *[1 << filterBits / 8]uint8 // a bit for the hash of the first MinLength bytes of the others
}

const filterBits = 19

type node struct {
	label    string // the bytes between the parent and this node
	firsts   string // the first byte of each child's label
	children []*node
	scope    scope // of the text that ends here; 0 for none
}

func hashOf(text string) uint64 {
	return binary.LittleEndian.Uint64([]byte(text[:MinLength])) * 0x9e3779b97f4a7c15 >> (64 - filterBits)
}

// insert adds s to the scope of a text, which must not be empty.
func (m *matcher) insert(text string, s scope) {
	if len(text) < MinLength {
		m.short[text[0]] = true
	} else {
		if m.long == nil {
			m.long = new([1 << filterBits / 8]uint8)
		}
		h := hashOf(text)
		m.long[h/8] |= 1 << (h % 8)
	}
	n := &m.root
	for text != "" {
		i := strings.IndexByte(n.firsts, text[0])
		if i < 0 {
			i = len(n.children)
			n.firsts, n.children = n.firsts+text[:1], append(n.children, &node{label: strings.Clone(text)})
		}
		child, common := n.children[i], 1
		for common < min(len(text), len(child.label)) && text[common] == child.label[common] {
			common++
		}
		if common < len(child.label) {
			n.children[i] = &node{label: child.label[:common], firsts: child.label[common : common+1], children: []*node{child}}
			child.label = child.label[common:]
		}
		n, text = n.children[i], text[common:]
	}
	if n.scope == 0 {
		m.size++
	}
	n.scope |= s
}

// next returns the child whose label text begins with, or nil.
func (n *node) next(text string) *node {
	if text == "" {
		return nil
	}
	if i := strings.IndexByte(n.firsts, text[0]); i >= 0 && strings.HasPrefix(text, n.children[i].label) {
		return n.children[i]
	}
	return nil
}

func (m *matcher) scopeOf(text string) scope {
	for n := m.root.next(text); n != nil; n = n.next(text) {
		if text = text[len(n.label):]; text == "" {
			return n.scope
		}
	}
	return 0
}

// mayStart reports false if text does not begin with any of the matcher's texts.
func (m *matcher) mayStart(text string) bool {
	if m.short[text[0]] {
		return true
	}
	if m.long == nil || len(text) < MinLength {
		return false
	}
	h := hashOf(text)
	return m.long[h/8]&(1<<(h%8)) != 0
}

// match calls found with the range of each text of scope s that starts at text[start], shortest first.
func (m *matcher) match(text string, start int, s scope, found func(start, end int)) {
	end := start
	for n := m.root.next(text[end:]); n != nil; n = n.next(text[end:]) {
		end += len(n.label)
		if in := n.scope & s; in&^asWord != 0 || in != 0 && isWord(text, start, end) {
			found(withSharedBits(text, start, end, n.scope))
		}
	}
}

func isWord(text string, start, end int) bool {
	return (start == 0 || !isAlphanumeric(text[start-1])) && (end == len(text) || !isAlphanumeric(text[end]))
}
