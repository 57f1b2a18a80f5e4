package subtask

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"volant/hostagent/proc"
	"volant/hostagent/undo"
	"volant/stage"
	"volant/wire"
)

const (
	// abandonAfter is how long a canceled sub-task has to end once its processes are gone.
	abandonAfter = 250 * time.Millisecond
	// killedWithin is how long its processes are waited for. One that waits for a file system
	// may outlive SIGKILL.
	killedWithin = proc.KillGrace + time.Second
	// maxAbandoned bounds the threads that abandoned sub-tasks hold. From then on modules run
	// in Python, whose processes can be killed.
	maxAbandoned = 16
)

// ErrAbandoned ends a module whose sub-task has already been reported as failed.
var ErrAbandoned = errors.New("the sub-task was abandoned")

// taskHandle is the only access that a sub-task's goroutine has to its conversation and hooks. A blocked
// system call cannot be interrupted, so a canceled sub-task that does not end is abandoned: its handle is
// disabled, and the conversation continues with the next sub-task.
type taskHandle struct {
	t        *Conversation
	hooks    Hooks
	recorder *undo.Recorder // nil: the sub-task keeps no undo data
	group    atomic.Int64   // the latest process group

	mu      sync.Mutex // held while t or hooks are used, and to set what follows
	cut     atomic.Bool
	started bool // final once cut is set
}

// use calls f unless the sub-task was abandoned.
func (r *taskHandle) use(f func() error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cut.Load() {
		return ErrAbandoned
	}
	return f()
}

// stopped reports whether the module must make no further change.
func (r *taskHandle) stopped() bool { return r.cut.Load() || r.recorder.Refusal() != nil }

func (r *taskHandle) fetch(ctx context.Context, want []stage.Hash, each func(int, io.Reader) error) error {
	return r.use(func() error { return r.t.fetch(ctx, want, each) })
}

// send sends a message with size bytes of a file.
func (r *taskHandle) send(m wire.Message, size int) error {
	return r.use(func() error {
		r.t.CountContent(size)
		return r.t.Send(m)
	})
}

func (r *taskHandle) start() error {
	return r.use(func() error {
		if err := r.hooks.Started(); err != nil {
			return err
		}
		r.started = true
		r.t.Started(0)
		return nil
	})
}

func (r *taskHandle) forked(group int) {
	r.group.Store(int64(group))
	if r.hooks.Forked != nil {
		_ = r.use(func() error {
			r.hooks.Forked(group)
			return nil
		})
	}
}

// await returns the outcome of a canceled sub-task, or nil after abandoning it.
func (r *taskHandle) await(done <-chan *wire.Outcome) *wire.Outcome {
	for begin := time.Now(); ; {
		group := int(r.group.Load())
		last := group == 0 || errors.Is(syscall.Kill(-group, 0), syscall.ESRCH) || time.Since(begin) > killedWithin
		select {
		case out := <-done:
			return out
		case <-time.After(abandonAfter):
		}
		if last && (!r.recorder.Ending() || time.Since(begin) > killedWithin) {
			r.mu.Lock()
			r.cut.Store(true)
			r.mu.Unlock()
			return nil
		}
	}
}
