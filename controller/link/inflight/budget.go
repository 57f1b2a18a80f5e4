// Package inflight bounds the memory of the results that are on their way from the hosts to the
// callbacks. A large result stays on its host until there is room for it, so a busy controller, a
// slow disk or a slow terminal slows the hosts.
//
//	Share.Hold --> received, decoded --> Share.Pin --> journaled --> Share.Pass --> shown --> Release
//
// A result gets room while less than Limit is used, whatever its size, so none is too large.
package inflight

import (
	"context"
	"slices"
	"sort"
	"sync"
	"time"
)

const (
	// Limit is the number of bytes from which further results wait.
	Limit = 16 << 20
	// stalledAfter is how long results wait while no room becomes free. Then the room of results
	// that are not pinned is taken back: their hosts may have gone silent, or their actions may
	// be waiting for the very hosts that have no room.
	stalledAfter = time.Second
)

// Budget is the room that the hosts of a batch share. The zero value is ready for use.
type Budget struct {
	mu       sync.Mutex // guards what follows, and the fields of each Share
	used     int
	passed   int                 // of that, the sum of Share.passed
	discards bool                // see Discard
	tasks    int                 // that have begun
	waiting  []*waiter           // by rank
	unpinned map[*Share]struct{} // those with a latest result that is not pinned
	favored  *Share
	watching bool // a call of checkStall is due
	moved    bool // room has become free since its last call
}

// Share is a host's part of a Budget. Hold, Drop and Pin do nothing on a nil Share.
type Share struct {
	budget *Budget
	rank   int
	latest int // bytes of the result that the task is working on
	passed int // bytes of results that wait to be shown
}

type waiter struct {
	share    *Share
	bytes    int
	admitted chan struct{}
}

// Begin says that the host of s begins a task. Earlier tasks get room first.
func (b *Budget) Begin(s *Share) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tasks++
	s.budget, s.rank = b, b.tasks
}

// Favor gives s room for one result at a time even above the limit, which the results that are
// to be shown after its own may have used up. s may be nil.
func (b *Budget) Favor(s *Share) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.favored = s
	b.admit()
}

// Discard says that no more results are shown. Their room is then free once they are passed, so
// that an interrupted run still gets the results that its journal and undo need.
func (b *Budget) Discard() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= b.passed
	b.passed, b.discards = 0, true
	b.freed()
}

// Hold sets the size of the task's latest result. It waits for room unless that result has some.
func (s *Share) Hold(ctx context.Context, bytes int) error {
	if s == nil {
		return nil
	}
	b := s.budget
	b.mu.Lock()
	if s.latest > 0 || b.hasRoom(s) {
		b.assign(s, bytes)
		b.mu.Unlock()
		return nil
	}
	w := &waiter{share: s, bytes: bytes, admitted: make(chan struct{})}
	at := sort.Search(len(b.waiting), func(i int) bool { return b.waiting[i].share.rank > s.rank })
	b.waiting = slices.Insert(b.waiting, at, w)
	b.watch()
	b.mu.Unlock()

	select {
	case <-w.admitted:
		return nil
	case <-ctx.Done():
		b.mu.Lock()
		defer b.mu.Unlock()
		b.waiting = slices.DeleteFunc(b.waiting, func(other *waiter) bool { return other == w })
		return context.Cause(ctx)
	}
}

// Drop says that the task is done with its latest result.
func (s *Share) Drop() {
	if s == nil {
		return
	}
	b := s.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if s.latest > 0 {
		b.used -= b.takeLatest(s)
		b.freed()
	}
}

// Pin says that the latest result waits only for the controller, so its room is not taken back.
func (s *Share) Pin() {
	if s == nil {
		return
	}
	s.budget.mu.Lock()
	defer s.budget.mu.Unlock()
	delete(s.budget.unpinned, s)
}

// Pass says that the latest result is on its way to the callbacks. It returns the argument for
// Release.
func (s *Share) Pass() (bytes int) {
	b := s.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	bytes = b.takeLatest(s)
	if b.discards {
		b.used -= bytes
		b.freed()
		return 0
	}
	s.passed += bytes
	b.passed += bytes
	return bytes
}

// Release frees the room of results that were shown.
func (s *Share) Release(bytes int) {
	if bytes == 0 {
		return
	}
	b := s.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.discards {
		s.passed -= bytes
		b.passed -= bytes
		b.used -= bytes
		b.freed()
	}
}

// The remaining methods are called with mu held, except for checkStall.

func (b *Budget) hasRoom(s *Share) bool {
	return b.used < Limit || (s == b.favored && s.passed == 0)
}

func (b *Budget) assign(s *Share, bytes int) {
	if b.unpinned == nil {
		b.unpinned = map[*Share]struct{}{}
	}
	b.unpinned[s] = struct{}{}
	bytes = max(bytes, s.latest)
	b.used += bytes - s.latest
	s.latest = bytes
}

func (b *Budget) takeLatest(s *Share) (bytes int) {
	delete(b.unpinned, s)
	bytes, s.latest = s.latest, 0
	return bytes
}

func (b *Budget) freed() {
	b.moved = true
	b.admit()
}

// admit gives room to the first waiters. The favored one is among them: tasks are shown by rank.
func (b *Budget) admit() {
	for len(b.waiting) > 0 && b.hasRoom(b.waiting[0].share) {
		w := b.waiting[0]
		b.waiting[0], b.waiting = nil, b.waiting[1:]
		b.assign(w.share, w.bytes)
		close(w.admitted)
	}
}

func (b *Budget) watch() {
	if !b.watching && len(b.waiting) > 0 {
		b.watching, b.moved = true, false
		time.AfterFunc(stalledAfter, b.checkStall)
	}
}

func (b *Budget) checkStall() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.moved {
		for s := range b.unpinned {
			b.used -= b.takeLatest(s)
		}
		b.admit()
	}
	b.watching = false
	b.watch()
}
