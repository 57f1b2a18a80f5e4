// Package trust distinguishes the operator's own text from text that a managed host sent. A host must
// never choose what the controller reads or runs. Names that are written in playbooks, inventories and
// variables stay trusted when they pass through loops, registered results, filters and lookups.
//
// The operator's texts are copied to memory that this package knows (Arena, Keep). A
// string in Go is an address and a length. Both stay the same when the string is put
// into a list, picked by a filter or set as a variable. So Known only has to look
// whether the address is in that memory. All other text is untrusted. A host may send
// the same text, but that has another address.
//
// A part of an operator's text, such as text[2:5], is untrusted, since a host may have
// chosen which part. Code that cuts a text without a host's influence calls Keep for
// the parts.
package trust

import (
	"runtime"
	"sync"
	"unsafe"
	"weak"
)

// A block is memory that holds texts of the operator, each between two zero bytes, so that a whole
// text can be distinguished from a part of one.
type block struct {
	start, end uintptr
	path       bool  // it holds a text of KeepPath instead
	tags       *Tags // of all its texts; may be nil
	// first becomes nil once nothing refers to the block. Its address may then be reused.
	first weak.Pointer[byte]
}

const (
	pageBits = 12
	shards   = 64
	// minBlock keeps a block from sharing its memory with other small values,
	// which would keep it alive for longer than its texts.
	minBlock = 32
)

// index finds the blocks of a page of memory.
var index [shards]struct {
	sync.RWMutex
	pages map[uintptr][]block
}

// newBlock returns zeroed memory for texts and their zero bytes.
func newBlock(size int, path bool, tags *Tags) []byte {
	buf := make([]byte, max(size, minBlock))
	first := unsafe.SliceData(buf)
	b := block{start: uintptr(unsafe.Pointer(first)), first: weak.Make(first), path: path, tags: tags}
	b.end = b.start + uintptr(len(buf))
	for page := b.start >> pageBits; page <= (b.end-1)>>pageBits; page++ {
		s := &index[page%shards]
		s.Lock()
		if s.pages == nil {
			s.pages = map[uintptr][]block{}
		}
		s.pages[page] = append(s.pages[page], b)
		s.Unlock()
	}
	runtime.AddCleanup(first, forget, b)
	return buf
}

// forget removes a garbage-collected block from the index.
func forget(b block) {
	for page := b.start >> pageBits; page <= (b.end-1)>>pageBits; page++ {
		s := &index[page%shards]
		s.Lock()
		list := s.pages[page]
		for i := range list {
			if list[i] == b {
				list[i] = list[len(list)-1]
				list[len(list)-1] = block{}
				list = list[:len(list)-1]
				break
			}
		}
		if len(list) == 0 {
			delete(s.pages, page)
		} else {
			s.pages[page] = list
		}
		s.Unlock()
	}
}

// Known reports whether text is a complete text of the operator, as it was kept. The empty text is
// always known.
func Known(text string) bool {
	known, path := find(text)
	return known && !path
}

// find reports whether text lies whole in kept memory, and whether KeepPath put
// it there.
func find(text string) (known, path bool) {
	if text == "" {
		return true, false
	}
	b := blockOf(text)
	return b.start != 0 && (b.tags == nil || !b.tags.foreign), b.path
}

// blockOf returns the block in which text lies whole, or the zero block.
func blockOf(text string) block {
	if text == "" {
		return block{}
	}
	data := unsafe.StringData(text)
	at := uintptr(unsafe.Pointer(data))
	page := at >> pageBits
	s := &index[page%shards]
	s.RLock()
	var found block
	for _, b := range s.pages[page] {
		if at > b.start && at+uintptr(len(text)) < b.end && b.first.Value() != nil {
			found = b
			break
		}
	}
	s.RUnlock()
	if found.start == 0 {
		return found
	}
	before := *(*byte)(unsafe.Add(unsafe.Pointer(data), -1))
	behind := *(*byte)(unsafe.Add(unsafe.Pointer(data), len(text)))
	if before != 0 || behind != 0 {
		return block{}
	}
	return found
}

// Keep returns text in memory that is known to hold the operator's.
func Keep(text string) string {
	if Known(text) {
		return text
	}
	return keep(text, false, nil)
}

func keep(text string, path bool, tags *Tags) string {
	buf := newBlock(len(text)+2, path, tags)
	copy(buf[1:], text)
	return unsafe.String(&buf[1], len(text))
}

// Arena keeps many texts, such as those of a file, in few blocks. The zero Arena
// is ready. It is used by one goroutine at a time.
type Arena struct {
	tags *Tags
	rest []byte
	size int // of the last block
}

// An arena's blocks grow to a size that is small enough that a text that outlives
// its file keeps little else in memory.
const (
	firstBlock = 128
	arenaBlock = 8 << 10
)

// Keep returns text in memory that is known to hold the operator's.
func (a *Arena) Keep(text string) string {
	if text == "" {
		return ""
	}
	need := len(text) + 2
	if need > arenaBlock/4 {
		if a.tags != nil {
			return keep(text, false, a.tags)
		}
		return Keep(text)
	}
	if len(a.rest) < need {
		a.size = min(max(2*a.size, firstBlock, need), arenaBlock)
		a.rest = newBlock(a.size, false, a.tags)
	}
	copy(a.rest[1:], text)
	s := unsafe.String(&a.rest[1], len(text))
	a.rest = a.rest[len(text)+1:] // the zero byte behind it is the one before the next
	return s
}

// loaded are arenas for what is loaded at the start and lives as long as the run.
var loaded = sync.Pool{New: func() any { return new(Arena) }}

// sources are those of LoadSource.
var sources = sync.Pool{New: func() any { return &Arena{tags: &Tags{Source: true}} }}

// Load is Keep for one of many texts that are read from files and command lines
// and stay in memory together.
func Load(text string) string {
	a := loaded.Get().(*Arena)
	text = a.Keep(text)
	loaded.Put(a)
	return text
}
