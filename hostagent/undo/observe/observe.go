// Package observe finds what a program changed in the tracked directories. It keeps a baseline of
// them in memory, brings it up to date before and after the program, and reports the difference.
// A change that may be another's is reported as unrestorable.
package observe

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"volant/hostagent/undo/resource"
)

// Options configure an Observer.
type Options struct {
	// Exclude lists absolute paths that are neither read nor reported, such as the agent's home.
	Exclude []string
	// Private is a directory that the user's processes have in common, and that other users cannot open.
	Private string
}

// limits bound the baseline of one tracked directory.
type limits struct {
	file    int64 // bytes of one file
	content int   // bytes of one file after compression
	memory  int   // bytes of all baselines together
	entries int
	watches int           // directories; the others are scanned
	wait    time.Duration // for one update of the baseline
}

var defaultLimits = limits{file: 8 << 20, content: 3 << 19, memory: 4 << 20, entries: 20000, watches: 2000, wait: 10 * time.Second}

// maxTrees is how many baselines are kept besides those that are in use.
const maxTrees = 16

// Observer observes the sub-tasks of one process. It is safe for concurrent use.
type Observer struct {
	exclude  []string
	limits   limits
	presence *presence

	used  atomic.Int64 // memory of all trees, see tree.account
	count atomic.Int64 // of trees

	mu    sync.Mutex // guards trees
	trees map[string]*tree
}

// New returns an Observer. It does nothing until it is used.
func New(opt Options) *Observer {
	return &Observer{exclude: opt.Exclude, limits: defaultLimits, presence: newPresence(opt.Private), trees: map[string]*tree{}}
}

// Close releases the baselines in the background. A process that exits need not call it.
func (o *Observer) Close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, t := range o.trees {
		t.close()
	}
	clear(o.trees)
	o.presence.close()
}

// Warm builds the baselines in the background, or verifies those that have not been scanned lately.
// It saves a later Begin that time, and does not block.
func (o *Observer) Warm(tracked []string) {
	for _, t := range o.treesOf(tracked) {
		t.warm()
	}
}

// Announce tells the windows of all processes of the host that the caller is changing it, until done
// is called. A Window announces itself, so a sub-task calls done before it calls Begin.
func (o *Observer) Announce(tracked []string) (done func()) {
	var visits []*visit
	for _, dir := range outermost(tracked) {
		visits = append(visits, o.presence.enter(dir))
	}
	return sync.OnceFunc(func() {
		for _, v := range visits {
			v.leave()
		}
	})
}

// Task describes the sub-task that a Window observes.
type Task struct {
	// NoFastPaths scans the directories even where the kernel reports changes.
	NoFastPaths bool
	// Progress, if set, is called shortly after something changed, with what End would return then.
	// Each call supersedes the earlier ones. Calls do not overlap, and none is made after End returns.
	Progress func([]resource.Observation)
}

// Window is the time in which a sub-task runs programs.
type Window struct {
	task    Task
	spans   []*span
	missed  atomic.Bool  // something changed during a report
	process atomic.Int64 // see Started

	mu       sync.Mutex // guards what follows, and is held during Task.Progress
	ended    bool
	reported bool // Task.Progress was called
	pending  bool // timer is set to an early report
	timer    *time.Timer
	rest     time.Duration // the least time until the next report
}

// How long after a change Task.Progress is called, and how often changes are looked for without a report of the kernel.
const (
	progressDelay = 10 * time.Millisecond
	pollInterval  = 250 * time.Millisecond
)

// Begin brings the baselines up to date and opens a window. The caller must call End.
func (o *Observer) Begin(ctx context.Context, tracked []string, task Task) *Window {
	w := &Window{task: task}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range o.treesOf(tracked) {
		s := &span{tree: t, window: w, visit: o.presence.enter(t.dir), before: map[string]*entry{}}
		s.begun = t.run(ctx, func() { t.begin(s) })
		w.spans = append(w.spans, s)
	}
	for _, s := range w.spans {
		if s.begun && o.used.Load() > int64(o.limits.memory) { // it took what later trees have claimed since
			s.tree.run(ctx, s.tree.trim)
		}
	}
	w.timer = time.AfterFunc(pollInterval, w.report)
	return w
}

// Started names the sub-task's latest process, a descendant of this one. While that runs, the
// others need not be examined.
func (w *Window) Started(pid int) { w.process.Store(int64(pid)) }

// End closes the window and returns its changes, in an order in which they can be undone backward.
// Later calls return nothing.
func (w *Window) End() []resource.Observation {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended {
		return nil
	}
	w.ended = true
	w.timer.Stop()
	found, _ := w.collect(true)
	for _, s := range w.spans {
		s.ended.Store(true)
		s.visit.leave()
	}
	return found
}

// collect returns the changes so far, and whether any was found since the last call.
func (w *Window) collect(last bool) (found []resource.Observation, news bool) {
	for _, s := range w.spans {
		var part []resource.Observation
		var changed bool
		if s.begun && s.tree.run(context.Background(), func() { part, changed = s.tree.collect(s, last) }) {
			found, news = append(found, part...), news || changed
		} else {
			found = append(found, unknown(s.tree.dir, "the directory could not be read in time"))
		}
	}
	return found, news
}

// reportSoon makes the next report early, because something changed.
func (w *Window) reportSoon() {
	if !w.mu.TryLock() {
		w.missed.Store(true)
		return
	}
	defer w.mu.Unlock()
	if !w.ended && !w.pending {
		w.pending = true
		w.timer.Reset(max(progressDelay, w.rest))
	}
}

// report runs now and then while the window is open. Besides calling Task.Progress, it watches new
// directories, and notices other sub-tasks whose processes end before this one.
func (w *Window) report() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended {
		return
	}
	start := time.Now()
	if found, news := w.collect(false); news && w.task.Progress != nil && (len(found) > 0 || w.reported) {
		w.reported = true
		w.task.Progress(found)
	}
	w.pending, w.rest = false, 20*time.Since(start) // at most 5% of a processor
	wait := pollInterval
	if w.missed.Swap(false) {
		wait, w.pending = progressDelay, true
	}
	w.timer.Reset(max(wait, w.rest))
}

func (o *Observer) treesOf(tracked []string) []*tree {
	dirs := outermost(tracked)
	o.mu.Lock()
	defer o.mu.Unlock()
	trees := make([]*tree, len(dirs))
	for i, dir := range dirs {
		if o.trees[dir] == nil {
			o.evict(dirs)
			o.trees[dir] = newTree(dir, o)
			o.count.Store(int64(len(o.trees)))
		}
		trees[i] = o.trees[dir]
	}
	return trees
}

// evict drops unused baselines until there is room for another.
func (o *Observer) evict(keep []string) {
	for dir, t := range o.trees {
		full := len(o.trees) >= maxTrees || o.used.Load() > int64(o.limits.memory/2)
		if full && !slices.Contains(keep, dir) && !o.presence.active(dir) {
			t.close()
			delete(o.trees, dir)
		}
	}
}

// outermost returns the absolute directories that are not in another.
func outermost(tracked []string) []string {
	var dirs []string
	for _, dir := range tracked {
		dir = filepath.Clean(dir)
		if filepath.IsAbs(dir) && !withinAny(dir, dirs) {
			dirs = append(slices.DeleteFunc(dirs, func(d string) bool { return within(d, dir) }), dir)
		}
	}
	return dirs
}

// within reports whether path is dir or below it.
func within(path, dir string) bool {
	rest, ok := strings.CutPrefix(path, dir)
	return ok && (rest == "" || rest[0] == '/' || dir == "/")
}

func withinAny(path string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return within(path, dir) })
}
