package live

import (
	"context"
	"sync"
	"time"

	"volant/controller/record"
	"volant/controller/server/runindex"
	"volant/internal/wait"
)

// Run is a run that goes on.
type Run struct {
	ID     string
	dir    record.Dir
	reader *record.Reader
	more   chan struct{} // has an element when the file has changed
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
	case <-time.After(lookEvery):
	case <-ctx.Done():
		return false
	}
	return true
}

// read takes the lines that have come.
func (r *Run) read() error {
	changed := false
	for {
		l, err := r.reader.Next()
		if l == nil || err != nil {
			if changed {
				r.tell(false)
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

func (r *Run) tell(ended bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = r.ended || ended
	r.version = max(r.version+1, r.lines)
	r.changes.Add()
}

// touch has open pages load again.
func (r *Run) touch() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.version++
	r.changes.Add()
}

// known tells whether it is known what is run where.
func (r *Run) known() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.builder.Report().Hosts != nil
}

// View gives what is known so far to do, which keeps nothing of it: it changes.
func (r *Run) View(do func(report *record.Report, version uint64)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do(r.builder.Report(), r.version)
}

// Wait waits until there is a later version than one that is known. ended says that no
// other will come.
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
