package live

import (
	"context"
	"maps"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/status/runindex"
	"volant/internal/wait"
)

// This file has what differs when several servers share the database.

// retryEvery is how soon a record is retried that could not be stored in the database.
const retryEvery = time.Second

// Find is Get for a caller that shows a run's state. It asks the record, which the view lags
// behind: it finds a run that has just started on another server, and none that has just ended.
func (w *Watcher) Find(ctx context.Context, id string) *Run {
	dir := w.history.Records()
	if run := w.Get(id); run == nil || run.remote {
		if updated, err := w.history.Record(ctx, id); err == nil { // it calls copyChanged
			dir = updated
		}
	}
	run := w.Get(id)
	if run == nil || !runindex.Visible(ctx, run.dir, id) {
		return nil
	}
	if s, err := dir.Summary(id); err == nil && s.State != record.StateRunning {
		return nil
	}
	return run
}

// Visible returns the runs in progress that the caller may view, the latest first.
func (w *Watcher) Visible(ctx context.Context) []*Run {
	return slices.DeleteFunc(w.Running(), func(r *Run) bool { return !runindex.Visible(ctx, r.dir, r.ID) })
}

// share follows the runs of other servers until ctx ends.
func (w *Watcher) share(ctx context.Context) {
	w.work.Go(func() { w.history.Share(ctx, w.log) }) // ends with ctx
	for {
		select {
		case <-w.copied:
		case <-ctx.Done():
			return
		}
		w.mu.Lock()
		for _, run := range w.unfollowed {
			w.work.Go(func() { w.follow(ctx, run) }) // ends with the run, or with ctx
		}
		w.unfollowed = nil
		w.mu.Unlock()
	}
}

// copyChanged is called when the copy of another server's record has grown or ended.
func (w *Watcher) copyChanged(dir record.Dir, id string) {
	if run := w.Get(id); run != nil {
		run.wake()
		return
	}
	r, err := record.Open(dir.Path(id))
	if err != nil {
		w.log.Warn("Reading a record failed", "run", id, "error", err)
		return
	}
	run := newRun(dir, id, r)
	run.remote = true
	running := r.Writing() && run.read() == nil
	w.mu.Lock()
	defer w.mu.Unlock()
	if !running || w.runs[id] != nil {
		_ = r.Close() // only read
		return
	}
	w.runs[id], w.unfollowed = run, append(w.unfollowed, run)
	wait.Signal(w.copied)
}

// retry adds the records that failed, the oldest first. After an outage it looks at all
// records: the database may have come back from a replica that lacks the latest.
func (w *Watcher) retry(ctx context.Context) {
	var next time.Time
	wasDown := false
	for wait.Sleep(ctx, retryEvery) {
		_, down := w.history.Down()
		if down != wasDown {
			for _, run := range w.Running() {
				run.touch() // its page says so
			}
		}
		wasDown = down
		if down {
			w.behind.Store(true)
			next = time.Time{}
			continue
		}
		if time.Now().Before(next) {
			continue
		}
		start := time.Now()
		w.mu.Lock()
		failed := slices.Sorted(maps.Keys(w.failed))
		clear(w.failed)
		w.mu.Unlock()
		for _, id := range failed {
			w.add(ctx, id)
		}
		if w.behind.Swap(false) {
			w.catchUp(ctx)
		}
		next = time.Now().Add(min(4*time.Since(start), maxRetryPause)) // many records that keep failing must not take a core
	}
}
