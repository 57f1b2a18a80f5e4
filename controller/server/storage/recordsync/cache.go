package recordsync

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
	"volant/internal/filelock"
)

// cached describes a copy in the cache. It is replaced, never changed.
type cached struct {
	size, generation int64
	held             *os.File // locked while the run goes on, else nil
	used             time.Time
}

func (a *Archive) copyOf(id string) *cached {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.copies[id]
}

// errReplaced says that a record was stripped or removed during a download.
var errReplaced = errors.New("the record changed while it was read")

// download brings the copy of a record up to date. The record is locked.
func (a *Archive) download(ctx context.Context, e store.Record) error {
	c := cached{generation: e.Generation}
	old := a.copyOf(e.ID)
	if _, err := os.Stat(a.cache.Path(e.ID)); err == nil && old != nil && old.generation == e.Generation && old.size <= e.Size {
		c = *old
	} else {
		old = nil
		if err := errors.Join(a.emptyCache(), a.drop(e.ID), os.MkdirAll(string(a.cache), 0o700), a.cache.SetOrigin(e.ID, record.Origin{From: e.From, Started: e.Started})); err != nil {
			return fmt.Errorf("caching the record: %w", err)
		}
	}
	wasRunning := c.held != nil
	outdated := old == nil || c.size < e.Size || wasRunning != (e.State == store.RecordOpen)
	if outdated {
		if err := a.refresh(ctx, e, &c); err != nil {
			if !wasRunning { // half a copy would look like an interrupted run
				_ = a.drop(e.ID) // the next download tries again
			}
			return fmt.Errorf("downloading the record: %w", err)
		}
	}
	c.used = time.Now()
	a.mu.Lock()
	a.copies[e.ID] = &c
	a.mu.Unlock()
	if outdated && (wasRunning || c.held != nil) && a.Changed != nil {
		a.Changed(a.cache, e.ID)
	}
	return nil
}

// refresh appends the new bytes to a copy, and locks or unlocks it.
func (a *Archive) refresh(ctx context.Context, e store.Record, c *cached) (err error) {
	f := c.held
	if f == nil {
		if f, err = os.OpenFile(a.cache.Path(e.ID), os.O_RDWR|os.O_CREATE, 0o600); err != nil {
			return err
		}
		if e.State == store.RecordOpen {
			err = filelock.Hold(f)
		}
	}
	if err == nil {
		err = a.fetch(ctx, e, f, c.size)
	}
	if err == nil {
		c.size, c.held = e.Size, nil
		if e.State == store.RecordOpen {
			c.held = f
		}
	}
	if c.held == nil {
		release(f)
	}
	return err
}

// release closes a copy. A child process may share the lock between fork and exec, so closing
// alone would not end it at once.
func release(f *os.File) {
	_ = filelock.Unlock(f) // it cannot fail on an open file
	_ = f.Close()          // the database has the original
}

// fetch writes the bytes of a record from offset on to f, and sets its time.
func (a *Archive) fetch(ctx context.Context, e store.Record, f *os.File, offset int64) error {
	for offset < e.Size {
		from := offset
		err := a.db.EachRecordChunk(ctx, &e, from, min(e.Size, from+batchSize), func(start int64, body []byte) error {
			if start != offset {
				return errReplaced
			}
			n, err := f.WriteAt(body, offset)
			offset += int64(n)
			return err
		})
		if err != nil {
			return err
		}
		if offset == from {
			return errReplaced
		}
	}
	return os.Chtimes(f.Name(), time.Time{}, time.Unix(0, e.Modified))
}

// drop removes a copy, if there is one. The record is locked.
func (a *Archive) drop(id string) error {
	a.mu.Lock()
	c := a.copies[id]
	delete(a.copies, id)
	a.mu.Unlock()
	if c != nil && c.held != nil {
		release(c.held)
	}
	if err := a.cache.Remove(id); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// minCharge is what a small copy counts as, which bounds the number of files too.
const minCharge = 64 << 10

// Trim removes the least recently used copies until the rest fits into CacheSize. Those used
// within a lease stay: a reader may be about to open them.
func (a *Archive) Trim() error {
	copies := a.snapshot()
	var sum int64
	var err error
	for _, id := range slices.SortedFunc(maps.Keys(copies), func(x, y string) int { return copies[y].used.Compare(copies[x].used) }) {
		c := copies[id]
		if sum += max(c.size, minCharge); sum <= a.CacheSize || c.held != nil || time.Since(c.used) < a.Lease {
			continue
		}
		unlock := a.lock(id)
		if a.copyOf(id) == c {
			err = errors.Join(err, a.drop(id))
		}
		unlock()
	}
	return err
}

func (a *Archive) snapshot() map[string]*cached {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.copies)
}

// Close empties the cache.
func (a *Archive) Close() (err error) {
	for id := range a.snapshot() {
		unlock := a.lock(id)
		err = errors.Join(err, a.drop(id))
		unlock()
	}
	return err
}
