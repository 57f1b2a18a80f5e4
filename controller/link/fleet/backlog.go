package fleet

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// fullBacklog is enough waiters to use every token as soon as it is free.
	fullBacklog = 32
	// stalledAfter is how long a backlog may stand still. Then hosts that do not answer hold
	// the tokens, and they must not hold up tasks that need none.
	stalledAfter = 100 * time.Millisecond
)

// backlog counts the tasks that wait for their turn to connect, send or receive. Each holds
// some 40 KB of stacks, so a run begins no further ones while enough wait.
type backlog struct {
	waiting atomic.Int32
	stalled atomic.Bool
	moved   chan struct{} // holds one when a waiter has left
}

// acquire takes a token, and counts as waiting meanwhile.
func (b *backlog) acquire(ctx context.Context, tokens chan struct{}) (release func(), err error) {
	b.enter()
	defer b.leave()
	return acquire(ctx, tokens)
}

func (b *backlog) enter() { b.waiting.Add(1) }

func (b *backlog) leave() {
	if b.waiting.Add(-1) < fullBacklog {
		b.stalled.Store(false)
	}
	select {
	case b.moved <- struct{}{}:
	default:
	}
}

// wait returns when the backlog has room or is stalled.
func (b *backlog) wait() {
	for b.waiting.Load() >= fullBacklog && !b.stalled.Load() {
		select {
		case <-b.moved:
		case <-time.After(stalledAfter):
			b.stalled.Store(true)
		}
	}
}

// WaitForRoom returns when one more task would not just wait in line for its turn to connect,
// send or receive. One goroutine calls it at a time.
func (f *Fleet) WaitForRoom() { f.backlog.wait() }
