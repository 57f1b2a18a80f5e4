package throttle

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Queue stops the timers of all who depend on some work while that work waits for its turn. A host
// must not time out because thousands of others came first. The zero value is ready for use.
type Queue struct {
	mu        sync.Mutex // guards what follows; it is locked before a timer's mu
	waiting   int
	since     time.Time // when waiting became positive
	total     time.Duration
	followers []*Timer
}

// Enter says that the work, which runs under ctx, waits until leave is called.
func (q *Queue) Enter(ctx context.Context) (leave func()) {
	unfollow := q.Follow(ctx)
	q.add(1)
	return func() {
		q.add(-1)
		unfollow()
	}
}

func (q *Queue) add(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.waiting > 0 {
		q.total += time.Since(q.since)
	}
	q.waiting, q.since = q.waiting+n, time.Now()
	for _, t := range q.followers {
		t.pauseWithOuter(n)
	}
}

// Follow stops the timers of ctx whenever the work waits, until unfollow is called.
func (q *Queue) Follow(ctx context.Context) (unfollow func()) {
	t := timerOf(ctx)
	if t == nil {
		return func() {}
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	q.followers = append(q.followers, t)
	t.pauseWithOuter(q.waiting)
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		i := slices.Index(q.followers, t)
		q.followers = slices.Delete(q.followers, i, i+1)
		t.pauseWithOuter(-q.waiting)
	}
}

// Total returns the sum of the waits that have ended.
func (q *Queue) Total() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.total
}

func (t *Timer) pauseWithOuter(n int) {
	for ; t != nil && n != 0; t = t.outer {
		t.pause(n)
	}
}
