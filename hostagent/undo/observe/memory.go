package observe

import (
	"cmp"
	"errors"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"volant/internal/compress"
)

// The baselines of a process share limits.memory. Small files are kept in preference to large ones.
// Nothing goes to the disk, since the files have secrets and the task may need the space.

const (
	// What an entry, its state and its watch take in memory besides their bytes and strings.
	entryCost = 240
	stateCost = 160
	watchCost = 200
	// blockSize is how much of a file is compressed at a time.
	blockSize = 16 << 10
	// largeBaseline is the memory from which collectSooner applies.
	largeBaseline = 2 << 20
	// smallContent is a compressed size that nearly all configuration files stay below.
	smallContent = 8 << 10
)

const notKept = "its old content was not kept: the tracked directories are too large, and smaller files come first"

var errNotKept = errors.New(notKept)

// packer compresses a file. It fails as soon as the result is likely to have more than limit bytes.
type packer struct {
	limit  int
	length int64 // of the file
	read   int64
	buf    []byte
	blocks []string
	size   int
}

func (p *packer) Write(b []byte) (int, error) {
	for rest := b; len(rest) > 0; {
		n := min(len(rest), blockSize-len(p.buf))
		p.buf, rest = append(p.buf, rest[:n]...), rest[n:]
		if len(p.buf) < blockSize {
			break
		}
		if err := p.flush(); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

func (p *packer) flush() error {
	if len(p.buf) > 0 {
		block := compress.Encode(p.buf)
		p.read += int64(len(p.buf))
		p.blocks, p.size, p.buf = append(p.blocks, string(block)), p.size+len(block), p.buf[:0]
	}
	if int64(p.size)*max(p.length, p.read) > int64(p.limit)*p.read {
		return errNotKept
	}
	return nil
}

func unpack(blocks []string) (content []byte, err error) {
	for _, block := range blocks {
		b, err := compress.Decode([]byte(block), blockSize)
		if err != nil {
			return nil, errors.New("its old content is damaged")
		}
		content = append(content, b...)
	}
	return content, nil
}

// evictable reports whether an entry is a file that was read.
func (e *entry) evictable() bool { return e.regular && e.read != nil }

// cost estimates the memory of an entry: what it keeps until it is removed, and what trim can free.
func (e *entry) cost(path string) (fixed, optional int) {
	fixed = entryCost + len(path)
	if e.dir {
		fixed += watchCost
	}
	if r := e.read; r != nil {
		s := &r.state
		optional = stateCost + cap(s.Data) + cap(s.Extra) + cap(s.Outline) + len(s.Summary) + r.size + r.size/8 // allocations are rounded up
	}
	if !e.regular {
		return fixed + optional, 0
	}
	return fixed, optional
}

// account adds an entry to the tree's memory, or with sign -1 removes it.
func (t *tree) account(path string, e *entry, sign int) {
	fixed, optional := e.cost(path)
	t.fixed += sign * fixed
	t.used += sign * (fixed + optional)
	if t.o.used.Add(int64(sign*(fixed+optional))) > largeBaseline {
		collectSooner()
	}
	if e.regular && e.mutable {
		t.fileBytes += int64(sign) * min(e.id.Size, t.o.limits.file)
	}
}

// collectSooner halves the growth of the heap between two garbage collections. The collector would
// otherwise double the memory of a large baseline, which is never garbage.
var collectSooner = sync.OnceFunc(func() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(50)
	}
})

// allowance is the memory that the tree may use: an equal share, and what the others leave.
func (t *tree) allowance() int {
	total := t.o.limits.memory
	return max(total/int(max(t.o.count.Load(), 1)), total-(int(t.o.used.Load())-t.used))
}

// entryRoom is how many more entries fit. A third of the memory is left for content.
func (t *tree) entryRoom() int {
	const usualPath = 60
	return min(t.o.limits.entries-len(t.entries), (t.allowance()*2/3-t.fixed)/(entryCost+usualPath))
}

// trim forgets files if the tree exceeds its allowance: the largest, and among small ones those of
// the subdirectory that has the most. From then on, files nearly as large as those are not kept.
func (t *tree) trim() {
	allowance := t.allowance()
	if t.used <= allowance || t.used == t.fixed {
		return
	}
	type file struct {
		path, top string
		size      int
	}
	var list []file
	counts := map[string]int{}
	for path, e := range t.entries {
		if e.evictable() {
			top, _, _ := strings.Cut(strings.TrimPrefix(path, t.root+"/"), "/")
			list = append(list, file{path, top, max(e.read.size, smallContent)})
			counts[top]++
		}
	}
	slices.SortFunc(list, func(a, b file) int {
		return cmp.Or(cmp.Compare(b.size, a.size), cmp.Compare(counts[b.top], counts[a.top]), cmp.Compare(b.path, a.path))
	})
	for _, f := range list {
		if t.used <= allowance*7/8 { // so that the next files do not each need a sort
			break
		}
		e := *t.entries[f.path]
		t.account(f.path, &e, -1)
		t.largest, t.trimmed = min(t.largest, max(f.size*3/4, smallContent)), true
		e.read, e.unread = nil, notKept
		t.entries[f.path] = &e
		t.account(f.path, &e, 1)
	}
}

// readMissing reads the content that is missing, before a window opens: that of the files which changed
// during the last one, and that for which there is room again.
func (t *tree) readMissing() {
	if t.trimmed {
		t.trimmed, t.trimmedAt = false, t.fileBytes
		debug.FreeOSMemory() // what was read and then forgotten
	} else if t.fileBytes < t.trimmedAt*3/4 {
		t.largest, t.trimmedAt = t.o.limits.content, 0
		for path, e := range t.entries {
			if e.unread == notKept {
				t.outdated[path] = true
			}
		}
	}
	outdated := t.outdated
	if len(outdated) > 0 {
		t.outdated = map[string]bool{}
	}
	for path := range outdated {
		if t.entries[path] != nil {
			t.update(path, how{force: true})
		}
	}
	t.trim()
}
