package stopwatch

import (
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// maxIntervals is how many shared spans are remembered.
const maxIntervals = 256

// shared has the spans of work whose caller is unknown, for all watches of a run.
type shared struct {
	until atomic.Int64 // when the last one ended; the maximum while one is open

	mu        sync.Mutex // guards what follows
	open      int
	intervals []*interval
}

type interval struct {
	key      Key
	from, to time.Duration
	counted  bool
}

// BeginShared opens a span for work that has no context of its caller, such as loading a plugin
// while a template is compiled. Until end is called, it gets the time of every activity of the run
// that is loading or rendering, since those may wait for it.
func (w *Watch) BeginShared(kind Kind, name string) (end func()) {
	if w == nil {
		return func() {}
	}
	s := w.shared
	s.mu.Lock()
	defer s.mu.Unlock()
	i := &interval{key: Key{Kind: kind, Name: name}, from: now(), to: math.MaxInt64}
	s.intervals = append(s.intervals[max(0, len(s.intervals)-maxIntervals):], i)
	s.open++
	s.until.Store(math.MaxInt64)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		i.to = now()
		if s.open--; s.open == 0 {
			s.until.Store(int64(i.to))
		}
	}
}

// during returns the overlap of each shared span with a period.
func (s *shared) during(from, to time.Duration) (items []Item) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, i := range s.intervals {
		overlap := min(to, i.to) - max(from, i.from)
		if overlap <= 0 {
			continue
		}
		item := Item{Key: i.key, Time: overlap}
		if !i.counted {
			item.Calls, i.counted = 1, true
		}
		items = append(items, item)
	}
	return items
}
