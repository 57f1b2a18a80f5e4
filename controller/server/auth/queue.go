package auth

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"volant/controller/server/storage/store"
)

const (
	// writeTimeout is how long a request waits for a write that can be deferred.
	writeTimeout = time.Second
	// pause is how long no write is attempted after one has failed.
	pause      = 5 * time.Second
	maxWaiting = 10_000 // writes
)

// queue holds writes that must not block a request. They are written in order, at once if the database is
// available, and otherwise as soon as it is.
type queue struct {
	db  *store.DB
	log *slog.Logger

	mu      sync.Mutex // guards waiting and lost
	waiting []write
	lost    int

	flushing sync.Mutex // held while writes are written, guards failed
	failed   time.Time
}

// write is a deferred change. done, if not nil, is called after the commit.
type write struct {
	do   func(context.Context, *store.Tx) error
	done func()
}

// add puts a write last in the queue.
func (q *queue) add(s write) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) >= maxWaiting {
		q.lost++
		return
	}
	q.waiting = append(q.waiting, s)
}

// flush stores the pending writes, or leaves them for later.
func (q *queue) flush(ctx context.Context) {
	q.flushing.Lock()
	defer q.flushing.Unlock()
	if time.Since(q.failed) < pause {
		return
	}
	q.mu.Lock()
	now, lost := q.waiting, q.lost
	q.mu.Unlock()
	if len(now) == 0 {
		return
	}
	if err := q.commit(ctx, now); err != nil {
		q.failed = time.Now()
		q.log.Warn("Writing sessions and audit log entries failed; retrying later", "waiting", len(now), "lost", lost, "error", err)
		return
	}
	q.mu.Lock()
	q.waiting = append([]write(nil), q.waiting[len(now):]...)
	q.lost = 0
	q.mu.Unlock()
	for _, s := range now {
		if s.done != nil {
			s.done()
		}
	}
}

func (q *queue) commit(ctx context.Context, list []write) error {
	// A client that disconnects does not cancel the write.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	return q.db.UpdateUnlocked(ctx, func(tx *store.Tx) error {
		for _, s := range list {
			if err := s.do(ctx, tx); err != nil {
				return err
			}
		}
		return nil
	})
}
