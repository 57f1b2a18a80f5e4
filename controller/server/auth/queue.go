package auth

import (
	"context"
	"database/sql"
	"log/slog"
	"sync"
	"time"

	"volant/controller/server/store"
)

const (
	// patience is how long a request waits for the database to take what can be written
	// later.
	patience = time.Second
	// pause is how long nobody waits after it did not.
	pause      = 5 * time.Second
	maxWaiting = 10_000 // statements
)

// queue holds statements that must not hold up a request. They are written in their
// order, at once where the database takes them, and otherwise as soon as it does.
type queue struct {
	db  *store.DB
	log *slog.Logger

	mu      sync.Mutex // guards waiting and lost
	waiting []statement
	lost    int

	flushing sync.Mutex // held while statements are written, guards failed
	failed   time.Time
}

type statement struct {
	query string
	args  []any
	// wanted says whether it still is to be written, done is called when it was. Both may
	// be nil.
	wanted func() bool
	done   func()
}

// add puts a statement last in the queue.
func (q *queue) add(s statement) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) >= maxWaiting {
		q.lost++
		return
	}
	q.waiting = append(q.waiting, s)
}

// flush writes what waits, or leaves it for later.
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
	if err := q.write(ctx, now); err != nil {
		q.failed = time.Now()
		q.log.Warn("The database takes no logins and log entries now; they are written later", "waiting", len(now), "lost", lost, "error", err)
		return
	}
	q.mu.Lock()
	q.waiting = append([]statement(nil), q.waiting[len(now):]...)
	q.lost = 0
	q.mu.Unlock()
	for _, s := range now {
		if s.done != nil {
			s.done()
		}
	}
}

func (q *queue) write(ctx context.Context, list []statement) error {
	// A reader who leaves does not undo what he did.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
	defer cancel()
	return q.db.WriteUnlocked(ctx, func(tx *sql.Tx) error {
		for _, s := range list {
			if s.wanted != nil && !s.wanted() {
				continue
			}
			if err := execute(ctx, tx, s.query, s.args...); err != nil {
				return err
			}
		}
		return nil
	})
}
