package undo

import (
	"crypto/sha256"
	"maps"
	"slices"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// progressDelta is the sealed part of a progress frame with head.Delta. It is a map, so 0.3.0, which
// expects a list, reports an unfinished sub-task as damaged instead of taking a part for the whole.
type progressDelta struct {
	Changed []*entry `cbor:"1,keyasint,omitempty"`
	Gone    []string `cbor:"2,keyasint,omitempty"` // files that are again as they were
}

// progress saves what a program has changed so far, since it may end this process. After the
// first frame, only the differences are written.
func (r *Recorder) progress(seen []resource.Observation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended || r.abandoned.Load() || r.begin() != nil {
		return
	}
	w := &r.watch
	w.packaged = w.packaged || w.probe()
	entries := r.observed(seen)
	r.flush(false)
	delta, digests := deltaOf(w.logged, entries)
	result := new(entry)
	switch {
	case w.logged == nil:
		r.buffer(result, head{Kind: frameProgress}, encode(entries))
	case len(delta.Changed)+len(delta.Gone) > 0:
		r.buffer(result, head{Kind: frameProgress, Delta: true}, encode(delta))
	}
	r.flush(true)
	if result.Reversal != wire.ReversalNone { // else the next frame has these differences, too
		w.logged = digests
	}
}

// deltaOf compares entries with the digests of those that the log has, and returns their own digests.
func deltaOf(logged map[string][sha256.Size]byte, entries []*entry) (delta progressDelta, digests map[string][sha256.Size]byte) {
	digests = make(map[string][sha256.Size]byte, len(entries))
	for _, e := range entries {
		same := *e
		if same.Parts == 0 { // it gets a new number each time
			same.N = 0
		}
		digests[e.Name] = sha256.Sum256(encode(&same))
		if digests[e.Name] != logged[e.Name] {
			delta.Changed = append(delta.Changed, e)
		}
	}
	for name := range logged {
		if _, ok := digests[name]; !ok {
			delta.Gone = append(delta.Gone, name)
		}
	}
	return delta, digests
}

// replayProgress returns the entries of a complete progress frame after the deltas that follow it. They
// are in the order of observe.Window.End. read decodes a frame, and reports whether it could.
func replayProgress(frames []frame, read func(f frame, to any) bool) []*entry {
	var first []*entry
	if len(frames) == 0 || !read(frames[0], &first) || len(frames) == 1 {
		return first
	}
	byName := map[string]*entry{}
	apply := func(delta progressDelta) {
		for _, name := range delta.Gone {
			delete(byName, name)
		}
		for _, e := range delta.Changed {
			if e != nil {
				byName[e.Name] = e
			}
		}
	}
	apply(progressDelta{Changed: first})
	for _, f := range frames[1:] {
		if delta := new(progressDelta); read(f, delta) {
			apply(*delta)
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b *entry) int {
		switch {
		case a.After.Exists() && b.After.Exists():
			return strings.Compare(a.Name, b.Name)
		case a.After.Exists():
			return 1
		case b.After.Exists():
			return -1
		}
		return strings.Compare(b.Name, a.Name)
	})
}
