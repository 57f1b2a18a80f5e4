package lease

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"volant/wire"
)

// Variable is the environment variable with the Grant of a run, as JSON.
const Variable = "VOLANT_LEASE"

// Grant describes the lease of a run when it starts.
type Grant struct {
	File  int        `json:"file"` // descriptor of the file with the State
	Fence wire.Fence `json:"fence"`
}

// ErrLost is why a run stops itself.
var ErrLost = errors.New("the run stopped because its server lost the lease or did not recover")

// poll is the interval at which the file is polled.
const poll = 200 * time.Millisecond

// Lease is the run's side. A nil Lease is that of a run which needs none.
type Lease struct {
	fence wire.Fence
	file  io.ReaderAt
	stop  func()
	now   func() time.Duration

	mu    sync.Mutex
	state State // as last read
	lost  bool
}

// New makes the lease of a run. stop interrupts the run.
func New(fence wire.Fence, file io.ReaderAt, stop func()) *Lease {
	return &Lease{fence: fence, file: file, stop: stop, now: Now, state: State{Number: fence.Number, Written: Now()}}
}

// Fence returns the lease data that is sent to agents.
func (l *Lease) Fence() *wire.Fence {
	if l == nil {
		return nil
	}
	return &l.fence
}

// Lost reports whether the lease has stopped the run.
func (l *Lease) Lost() bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lost
}

// Watch stops the run when the lease is lost, also in the middle of a long task. It returns
// when ctx ends.
func (l *Lease) Watch(ctx context.Context) {
	for {
		select {
		case <-time.After(poll):
			l.valid()
		case <-ctx.Done():
			return
		}
	}
}

// Wait returns nil when a sub-task may start. It waits while the server is silent.
func (l *Lease) Wait(ctx context.Context) error {
	for l != nil && !l.valid() {
		if l.Lost() {
			return context.Canceled
		}
		select {
		case <-time.After(poll):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// Refused is called when an agent says that the lease has expired. That stops the run only
// if the database has not confirmed the lease lately: a host may lie.
func (l *Lease) Refused() {
	if l == nil {
		return
	}
	l.valid()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.now()-l.state.Confirmed > PauseAfter {
		l.lost = true
		l.stop()
	}
}

// valid reads the file and reports whether a sub-task may start.
func (l *Lease) valid() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s, err := Read(l.file); err == nil {
		l.state = s
	}
	now := l.now()
	if l.state.Number != l.fence.Number || now-l.state.Written > StopAfter {
		l.lost = true
		l.stop()
	}
	return !l.lost && now < l.state.Until
}
