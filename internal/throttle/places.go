package throttle

import (
	"context"
	"sync"
	"time"
)

const (
	// asideAfter is how long work keeps its place while it waits for a peer. At 32 places, a
	// thousand dead hosts then delay a live one by three seconds, not by five minutes.
	asideAfter = 100 * time.Millisecond
	// maxAside bounds the work that has stepped aside, each of which has a socket open.
	maxAside = 2048
)

// Places limits how much work runs at once. Work begins in the order of its arrival.
type Places struct {
	taken chan struct{}

	mu    sync.Mutex // guards what follows, and the fields of each place
	aside int
	// excess counts the work that came back to no free place. It does not wait again, because its
	// peer would hang up. No other work begins until as many places have been released.
	excess int
}

// NewPlaces returns n places.
func NewPlaces(n int) *Places { return &Places{taken: make(chan struct{}, n)} }

type placeKey struct{}

type place struct {
	of             *Places
	held, released bool
}

// Take waits for a place, and returns the context of the work that has it.
func (p *Places) Take(ctx context.Context) (_ context.Context, release func(), err error) {
	select {
	case p.taken <- struct{}{}:
	case <-ctx.Done():
		return ctx, nil, ctx.Err()
	}
	own := &place{of: p, held: true}
	return context.WithValue(ctx, placeKey{}, own), func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		own.released = true
		own.vacate()
	}, nil
}

// vacate passes the place on, if it is held. The mu of its Places is held.
func (own *place) vacate() {
	switch {
	case !own.held:
	case own.of.excess > 0:
		own.of.excess--
	default:
		<-own.of.taken
	}
	own.held = false
}

// StepAside says that the work of ctx only waits until back is called. If that takes long, other
// work has its place meanwhile. It does nothing if ctx has no place.
func StepAside(ctx context.Context) (back func()) {
	own, ok := ctx.Value(placeKey{}).(*place)
	if !ok {
		return func() {}
	}
	p := own.of
	var left, over bool
	timer := time.AfterFunc(asideAfter, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if left = !over && own.held && p.aside < maxAside; left {
			p.aside++
			own.vacate()
		}
	})
	return func() {
		timer.Stop()
		p.mu.Lock()
		defer p.mu.Unlock()
		over = true
		if !left {
			return
		}
		p.aside--
		if own.held = !own.released; !own.held {
			return
		}
		select {
		case p.taken <- struct{}{}:
		default:
			p.excess++
		}
	}
}
