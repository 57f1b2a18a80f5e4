// Package live watches the records directory. It follows runs in progress for open pages, and
// indexes each run when it ends.
//
// The state of a [Run] comes from its record, and may lag behind that. It is valid only inside
// [Run.View]. [Watcher.Get] and [Watcher.Running] do not check permissions; [Watcher.Find] and
// [Watcher.Visible] are for what a user is shown.
//
// Package runindex has the index. Besides ui and api, dispatch and rollouts read runs in progress,
// to stop those that fail on too many hosts.
package live

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fsnotify/fsnotify"

	"volant/controller/report/record"
	"volant/controller/server/status/runindex"
	"volant/internal/panics"
	"volant/internal/wait"
)

const (
	// settle is how long lines are collected before readers are told.
	settle = 100 * time.Millisecond
	// checkInterval is how often a run without new output is checked for having ended.
	checkInterval = 2 * time.Second
	// lockWithin is how long a run may take to lock its new record and write the first line.
	lockWithin = 2 * time.Second
	// indexWithin bounds AwaitIndex, since the database may be down.
	indexWithin = 10 * time.Second
	// maxRetryPause bounds the pause between attempts to index records, as on a full disk.
	maxRetryPause = time.Minute
	// Without file notifications, these are the intervals of polling all records and of retrying the watch.
	catchUpEvery = 2 * time.Second
	listenAgain  = time.Minute
)

// Watcher tracks the runs in progress. It is safe for concurrent use.
type Watcher struct {
	history *runindex.History
	log     *slog.Logger
	work    panics.Group
	// adding is held while a record is read and indexed. Otherwise an older state could be written last.
	adding sync.Mutex

	mu      sync.Mutex
	runs    map[string]*Run
	waiting map[string]time.Time // records that are not in the index yet, since when
	ready   chan struct{}        // closed when all records were looked at once
	failed  map[string]bool      // records that retry adds
	behind  atomic.Bool          // all records are to be looked at again

	// With several servers:
	unfollowed []*Run        // runs of other servers that share has yet to follow
	copied     chan struct{} // holds one when there are some
}

// New returns a watcher, which does nothing until Watch is called.
func New(h *runindex.History, log *slog.Logger) *Watcher {
	w := &Watcher{history: h, log: log, work: panics.Group{Log: log}, runs: map[string]*Run{}, waiting: map[string]time.Time{}, failed: map[string]bool{}, ready: make(chan struct{})}
	if a := h.Archive(); a != nil {
		w.copied, a.Changed = make(chan struct{}, 1), w.copyChanged
	}
	return w
}

// Ready is closed when the index has all records that existed at the start.
func (w *Watcher) Ready() <-chan struct{} { return w.ready }

// Get returns a run in progress, or nil.
func (w *Watcher) Get(id string) *Run {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.runs[id]
}

// AwaitIndex waits until the watcher has indexed the end of a run that it follows.
func (w *Watcher) AwaitIndex(ctx context.Context, id string) {
	run := w.Get(id)
	if run == nil {
		return
	}

	run.wake()
	ctx, cancel := context.WithTimeout(ctx, indexWithin)
	defer cancel()
	for known := uint64(0); ; {
		version, over, err := run.Wait(ctx, known)
		if over || err != nil {
			return
		}
		known = version
	}
}

// Running returns the runs in progress, the latest first.
func (w *Watcher) Running() []*Run {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.SortedFunc(maps.Values(w.runs), func(a, b *Run) int { return strings.Compare(b.ID, a.ID) })
}

// Delay is how long a record has waited for the index, 0 if none waits.
func (w *Watcher) Delay(now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	var longest time.Duration
	for _, since := range w.waiting {
		longest = max(longest, now.Sub(since))
	}
	return longest
}

// waits notes that a record is to be put into the index, or that nothing is left to do.
// It reports whether the record was not waiting before.
func (w *Watcher) waits(id string, yes bool) (first bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, had := w.waiting[id]
	if yes && !had {
		w.waiting[id] = time.Now()
	} else if !yes {
		delete(w.waiting, id)
	}
	return !had
}

// Watch watches until ctx ends.
func (w *Watcher) Watch(ctx context.Context) error {
	defer w.work.Wait()
	dir := string(w.history.Records())
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("watching the records: %w", err)
	}
	if w.history.Archive() != nil {
		w.work.Loop(ctx, w.share)
	}
	w.work.Loop(ctx, w.retry)
	ready := sync.OnceFunc(func() { close(w.ready) })
	for {
		err := w.listen(ctx, dir, ready)
		if err == nil {
			return nil
		}
		// For example, the inotify limit is reached. The records are polled instead.
		w.log.Warn("Watching the records failed; pages may update with a delay", "error", err)
		for range listenAgain / catchUpEvery {
			w.catchUp(ctx)
			ready()
			if !wait.Sleep(ctx, catchUpEvery) {
				return nil
			}
		}
	}
}

// listen handles changes as they happen, until ctx ends. ready is called when the existing records are indexed.
func (w *Watcher) listen(ctx context.Context, dir string, ready func()) error {
	changes, err := fsnotify.NewWatcher()
	if err != nil {
		return err
	}
	defer changes.Close() //nolint:errcheck // nothing is left to do
	if err := changes.Add(dir); err != nil {
		return err
	}
	w.work.Go(func() { // ends with ctx
		defer ready()
		w.catchUp(ctx)
	})
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-changes.Events:
			if id, ok := strings.CutSuffix(filepath.Base(e.Name), record.Suffix); ok {
				panics.Log(w.log, func() { w.changed(ctx, id, e.Op) })
			}
		case err := <-changes.Errors:
			w.log.Warn("Some record changes were missed; rescanning all records", "error", err)
			w.work.Go(func() { w.catchUp(ctx) }) // ends with ctx
		}
	}
}

// catchUp indexes the records that are missing from the index or have changed.
func (w *Watcher) catchUp(ctx context.Context) {
	if _, down := w.history.Down(); down {
		w.behind.Store(true)
		return
	}
	stale, err := w.history.Stale(ctx)
	if err != nil && ctx.Err() == nil {
		w.log.Error("Comparing the records with the index failed", "error", err)
		w.behind.Store(true)
	}
	for _, id := range stale { // the oldest first: their order determines since when a host has its status
		if ctx.Err() != nil {
			return
		}
		w.inspect(ctx, id)
	}
}

// changed handles a change of a record.
func (w *Watcher) changed(ctx context.Context, id string, op fsnotify.Op) {
	if op.Has(fsnotify.Remove) || op.Has(fsnotify.Rename) || op == fsnotify.Chmod {
		return
	}
	if r := w.Get(id); r != nil {
		r.wake()
		return
	}
	w.work.Go(func() { w.inspect(ctx, id) }) // ends with ctx
}

// inspect follows a record if its run is in progress, and otherwise indexes it.
func (w *Watcher) inspect(ctx context.Context, id string) {
	r, err := record.Open(w.history.Records().Path(id))
	if err != nil {
		if !errors.Is(err, os.ErrNotExist) {
			w.log.Warn("Reading a record failed", "run", id, "error", err)
		}
		return
	}
	if !r.Writing() {
		_ = r.Close() // only read
		if !w.starts(ctx, id) {
			w.add(ctx, id)
		}
		return
	}
	run := newRun(w.history.Records(), id, r)
	w.mu.Lock()
	if w.runs[id] != nil {
		w.mu.Unlock()
		_ = r.Close() // only read
		return
	}
	w.runs[id] = run
	w.mu.Unlock()
	w.work.Go(func() { w.follow(ctx, run) }) // ends with the run, or with ctx
}

// starts reports whether the run of a record that was found unlocked is only starting. A run
// creates its file before it can lock it, and an empty record would be listed as interrupted.
// The run's first write has the record inspected again.
func (w *Watcher) starts(ctx context.Context, id string) bool {
	path := w.history.Records().Path(id)
	st, err := os.Stat(path)
	if err != nil || st.Size() > 0 {
		return false
	}
	wait.Sleep(ctx, min(lockWithin, lockWithin-time.Since(st.ModTime())))
	st, err = os.Stat(path)
	return err == nil && st.Size() > 0
}

// follow reads a run's lines as they come.
func (w *Watcher) follow(ctx context.Context, run *Run) {
	defer run.reader.Close() //nolint:errcheck // only read
	listed := run.remote     // by its own server
	var uploaded uint64
	var unreadable error
	for {
		going := run.reader.Writing() // before the rest is read: it is complete then
		if unreadable == nil {
			if unreadable = run.read(); unreadable != nil { // its end is still awaited
				w.log.Warn("Following a record failed", "run", run.ID, "error", unreadable)
			}
		}
		if !going {
			break
		}
		if a := w.history.Archive(); a != nil && !run.remote && (uploaded == 0 || uploaded < run.lines) {
			uploaded = run.lines
			a.Track(run.ID)
		}
		if !listed && run.known() { // the list of runs has it from now on
			listed = true
			w.add(ctx, run.ID)
		}
		if !run.sleep(ctx) {
			return
		}
	}
	if !run.remote {
		w.add(ctx, run.ID)
	}
	w.mu.Lock()
	delete(w.runs, run.ID)
	w.mu.Unlock()
	run.notifyReaders(true)
}

// add indexes a run. If the disk is full, it retries later; the pages of other runs keep updating.
func (w *Watcher) add(ctx context.Context, id string) {
	first := w.waits(id, true)
	w.adding.Lock()
	err := w.history.Add(ctx, id)
	w.adding.Unlock()
	if err == nil || ctx.Err() != nil || errors.Is(err, os.ErrNotExist) {
		w.waits(id, false)
		return
	}
	if first {
		w.log.Warn("Indexing a run failed", "run", id, "error", err)
	}
	if errors.Is(err, runindex.ErrRecord) {
		w.waits(id, false)
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failed[id] = true
}
