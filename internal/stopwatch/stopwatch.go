// Package stopwatch divides the time of an activity among nested spans, for --profile. Each
// moment counts for the innermost open span only, so the items add up to the elapsed time.
//
// Without a profile, From returns nil, and all methods of a nil Watch do nothing.
package stopwatch

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// maxItems bounds the items of a watch. Further ones lose their name and reason.
const maxItems = 256

// Item is the self time of the spans with one key.
type Item struct {
	Key
	Calls int64
	Time  time.Duration
}

// Watch measures one activity, such as a task on a host. It is safe for concurrent use: of spans
// that overlap, the one that began last gets the time.
type Watch struct {
	shared *shared

	mu    sync.Mutex // guards what follows
	since time.Duration
	open  []span // never empty
	spans uint64 // how many have begun
	items map[Key]*Item
}

type span struct {
	Item
	id uint64
}

// Span is a part of an activity. The zero value does nothing.
type Span struct {
	w  *Watch
	id uint64
}

var (
	epoch = time.Now()
	// used spares processes without a profile the search through contexts.
	used atomic.Bool
)

func now() time.Duration { return time.Since(epoch) }

type contextKey struct{}

// Start returns a context with a new watch, which charges base while no span is open.
func Start(ctx context.Context, base Kind) (context.Context, *Watch) {
	w := &Watch{since: now(), open: []span{{Item: Item{Key: Key{Kind: base}}}}, items: map[Key]*Item{}}
	if outer := From(ctx); outer != nil {
		w.shared = outer.shared
	} else {
		w.shared = new(shared)
		used.Store(true)
	}
	return context.WithValue(ctx, contextKey{}, w), w
}

// From returns the watch of a context, or nil.
func From(ctx context.Context) *Watch {
	if !used.Load() {
		return nil
	}
	w, _ := ctx.Value(contextKey{}).(*Watch)
	return w
}

// Begin opens a span on the watch of a context.
func Begin(ctx context.Context, kind Kind, name string) Span { return From(ctx).Begin(kind, name) }

// Begin opens a span. The caller ends it.
func (w *Watch) Begin(kind Kind, name string) Span {
	if w == nil {
		return Span{}
	}
	return w.begin(kind, name)
}

func (w *Watch) begin(kind Kind, name string) Span {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.charge()
	w.spans++
	w.open = append(w.open, span{Item{Key: Key{Kind: kind, Name: name}, Calls: 1}, w.spans})
	return Span{w, w.spans}
}

// End closes the span. Later calls do nothing.
func (s Span) End() {
	if s.w != nil {
		s.Split(nil)
	}
}

// Split closes the span, and moves time from it to parts that were measured elsewhere. If they
// are longer than the span, they are shortened in proportion.
func (s Span) Split(parts []Item) {
	w := s.w
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	i := len(w.open) - 1
	for i > 0 && w.open[i].id != s.id {
		i--
	}
	if i == 0 {
		return
	}
	w.charge()
	own := w.open[i].Item
	w.open = slices.Delete(w.open, i, i+1)
	own.Time -= Fit(parts, own.Time)
	for _, part := range parts {
		w.add(part)
	}
	w.add(own)
}

// Fit shortens items in proportion so that they take at most limit, and returns their sum.
func Fit(items []Item, limit time.Duration) (sum time.Duration) {
	total := 0.0
	for _, item := range items {
		total += float64(item.Time)
	}
	for i := range items {
		if total > float64(limit) {
			items[i].Time = time.Duration(float64(items[i].Time) * float64(max(limit, 0)) / total)
		}
		sum += items[i].Time
	}
	return sum
}

// Relabel changes the kind of the innermost span, if that is from.
func (w *Watch) Relabel(from, to Kind) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if top := &w.open[len(w.open)-1]; top.Kind == from {
		top.Kind = to
	}
}

// Explain notes why the innermost span does not take its fast path. The reason must not contain
// values of variables.
func (w *Watch) Explain(reason string) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open[len(w.open)-1].Reason = reason
}

// Take returns the items since the previous call, in no particular order. Open spans go on.
func (w *Watch) Take() []Item {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.charge()
	for i := range w.open {
		s := &w.open[i]
		w.add(s.Item)
		s.Calls, s.Time = 0, 0
	}
	out := make([]Item, 0, len(w.items))
	for _, item := range w.items {
		out = append(out, *item)
	}
	clear(w.items)
	return out
}

// charge gives the time since its last call to the innermost span.
func (w *Watch) charge() {
	from, to := w.since, now()
	top := &w.open[len(w.open)-1]
	w.since = to
	left := to - from
	if top.Kind.mayBlock() && time.Duration(w.shared.until.Load()) > from {
		blocked := w.shared.during(from, to)
		left -= Fit(blocked, left)
		for _, item := range blocked {
			w.add(item)
		}
	}
	top.Time += left
}

func (w *Watch) add(item Item) {
	have := w.items[item.Key]
	if have == nil && len(w.items) >= maxItems {
		item.Key = Key{Kind: item.Kind}
		have = w.items[item.Key]
	}
	if have == nil {
		have = &Item{Key: item.Key}
		w.items[item.Key] = have
	}
	have.Calls += item.Calls
	have.Time += item.Time
}
