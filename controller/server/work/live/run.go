package live

import (
	"context"
	"sync"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/status/runindex"
	"volant/internal/wait"
)

// Run is a run in progress.
type Run struct {
	ID     string
	dir    record.Dir
	reader *record.Reader
	more   chan struct{} // receives when the file has changed
	remote bool          // it runs on another server
	lines  uint64        // read so far

	mu      sync.Mutex
	builder *record.Builder
	ended   bool
	version uint64 // counts lines, so that it is the same on every server
	changes runindex.Counter
}

func newRun(dir record.Dir, id string, r *record.Reader) *Run {
	s := &record.Summary{Run: &record.Run{ID: id}, State: record.StateRunning, Path: dir.Path(id)}
	return &Run{ID: id, dir: dir, reader: r, more: make(chan struct{}, 1), builder: record.NewBuilder(s)}
}

func (r *Run) wake() { wait.Signal(r.more) }

// sleep waits for more lines; it returns false when ctx has ended.
func (r *Run) sleep(ctx context.Context) bool {
	select {
	case <-r.more:
		time.Sleep(settle)
	case <-time.After(checkInterval):
	case <-ctx.Done():
		return false
	}
	return true
}

// read reads the new lines.
func (r *Run) read() error {
	changed := false
	for {
		l, err := r.reader.Next()
		if l == nil || err != nil {
			if changed {
				r.notifyReaders(false)
			}
			return err
		}
		changed = true
		r.lines++
		r.mu.Lock()
		r.builder.Line(l)
		r.mu.Unlock()
	}
}

func (r *Run) notifyReaders(ended bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = r.ended || ended
	r.version = max(r.version+1, r.lines)
	r.changes.Add()
}

// touch makes open pages reload.
func (r *Run) touch() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.version++
	r.changes.Add()
}

// known reports whether it is known yet what the run executes, and on which hosts.
func (r *Run) known() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.builder.Report().Hosts != nil
}

// View calls do with the current state. do must not retain it, because it changes.
func (r *Run) View(do func(report *record.Report, version uint64)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do(r.builder.Report(), r.version)
}

// Wait blocks until there is a version after the known one. ended reports that no more will follow.
func (r *Run) Wait(ctx context.Context, known uint64) (version uint64, ended bool, err error) {
	for {
		r.mu.Lock()
		_, next := r.changes.Value()
		version, ended = r.version, r.ended
		r.mu.Unlock()
		if version > known || ended {
			return version, ended, nil
		}
		select {
		case <-next:
		case <-ctx.Done():
			return version, ended, ctx.Err()
		}
	}
}
