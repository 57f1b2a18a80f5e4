package fleet

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"volant/bootstrap"
	"volant/internal/throttle"
	"volant/wire"
	"volant/wire/session"
)

// builder makes connections to one agent.
type builder interface {
	// build returns a connection that is up. attempt counts from 0 since the
	// link was last up, or ever.
	build(ctx context.Context, attempt int) (*conn, error)
	// redialInParallel dials again while the connection that is up may be dead, for as
	// long as suspected says so.
	redialInParallel(ctx context.Context, old *conn, suspected func() bool) (*conn, error)
	// markPortClosed says that nothing listens where the agent was.
	markPortClosed()
	// queue tells when an attempt waits for its turn to log in.
	queue() *throttle.Queue
	// end lets go of what was kept for the run.
	end()
}

// hostLink is the link to one agent, over whatever connection is up.
type hostLink struct {
	f          *Fleet
	name       string
	build      builder
	window     time.Duration // how long a lost link is tried again
	refusedFor time.Duration // see Fleet.refusedFor

	mu               sync.Mutex // guards what follows
	conn             *conn
	lastHello        *wire.Hello
	failures         failures                 // since the link was last up
	attempt          *attempt                 // under way
	cancels          map[wire.TaskID]struct{} // to be said again on the next connection
	union            map[wire.Hash]bool       // union blobs sent
	countedManifests map[wire.Hash]bool       // manifests counted by unionUsed
	waitingSince     time.Time                // see awaitEarlierRun

	// A login is due while resetAt is greater; see resets.
	resetAt, loggedInAt uint64
	// unsharedAt is the last of these resets that no ControlMaster may satisfy.
	unsharedAt uint64
}

// attempt is one try to connect that any number of callers wait for.
type attempt struct {
	done  chan struct{}
	conn  *conn
	err   error
	began time.Time
	// parallel: the attempt began while a connection was up. Its failure does not count
	// if that connection is lost meanwhile.
	parallel bool
	// satisfies is the number of the last reset before an attempt that must log in; 0 for others.
	satisfies uint64
	// queued is how long the attempt has waited in the queue of logins.
	queued time.Duration
}

// waitFor waits for the end of an attempt, which may install the agent within the transfer limit.
func (l *hostLink) waitFor(ctx context.Context, a *attempt) error {
	defer throttle.Pause(ctx)()
	defer l.build.queue().Follow(ctx)()
	select {
	case <-a.done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Info implements Link.
func (l *hostLink) Info() wire.Hello {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lastHello == nil {
		return wire.Hello{}
	}
	return *l.lastHello
}

// current is the connection when it is up, else nil.
func (l *hostLink) current() *conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn.alive() {
		return l.conn
	}
	return nil
}

// get is await for a caller that has sent nothing.
func (l *hostLink) get(ctx context.Context, since time.Time) (*conn, error) {
	return l.await(ctx, since, false)
}

// await returns the connection, made when there is none. A link that was up before is tried
// until expired says otherwise. sent says that the agent may have a sub-task of the caller.
func (l *hostLink) await(ctx context.Context, since time.Time, sent bool) (*conn, error) {
	excused := 0
	for n := 0; ; n++ {
		l.mu.Lock()
		if l.conn.alive() && !l.conn.draining.Load() {
			c := l.conn
			l.mu.Unlock()
			return c, nil
		}
		again := l.lastHello != nil
		a := l.attempt
		if a == nil {
			bound := time.Duration(0)
			if again && !since.IsZero() {
				bound = max(l.window-time.Since(since), callTimeout)
			}
			if l.failures.justRefused() && n == 0 {
				l.build.markPortClosed()
			}
			a = &attempt{done: make(chan struct{}), began: time.Now()}
			if !l.f.spawn(func() { l.try(l.f.ctx, a, n, bound) }) { // ends with the attempt, bounded by f.ctx
				l.mu.Unlock()
				return nil, &Unreachable{Host: l.name, Err: errOver}
			}
			l.attempt = a
		}
		l.mu.Unlock()
		if err := l.waitFor(ctx, a); err != nil {
			return nil, err
		}
		if a.err == nil {
			return a.conn, nil
		}
		if !since.IsZero() {
			since = since.Add(min(a.queued, time.Since(since)))
		}
		if a.parallel {
			n--
			continue
		}
		if excused < maxExcused && l.failedFromOverload(a) {
			excused++
			n--
			if !since.IsZero() {
				since = since.Add(time.Since(a.began) - a.queued)
			}
			continue
		}
		over, longestPause := l.expired(a.err, since, sent)
		if !again && !serverRestarts(a.err, since) || final(a.err) || over || l.f.ctx.Err() != nil {
			return nil, &Unreachable{Host: l.name, Err: l.cause(a.err)}
		}
		pause := min(100*time.Millisecond<<min(n, 6), longestPause)
		select { // full jitter
		case <-time.After(pause/4 + rand.N(pause)):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// failedFromOverload reports whether the controller's own load may have made an attempt fail.
func (l *hostLink) failedFromOverload(a *attempt) bool {
	slow := time.Since(a.began)-a.queued >= callTimeout
	return slow && !final(a.err) && l.f.overload.since(a.began) && l.f.ctx.Err() == nil
}

// final tells errors that trying again does not mend.
func final(err error) bool {
	if errors.As(err, new(*OlderAgentError)) {
		return true
	}
	var be *bootstrap.Error
	if !errors.As(err, &be) {
		return false
	}
	switch be.Kind {
	case bootstrap.KindConnect, bootstrap.KindTimeout, bootstrap.KindStart, bootstrap.KindUpload:
		return false
	}
	return true
}

// try makes one attempt, within bound when that is not zero.
func (l *hostLink) try(ctx context.Context, a *attempt, n int, bound time.Duration) {
	if bound > 0 {
		var cancel context.CancelFunc
		ctx, cancel = throttle.WithTimeout(ctx, bound, errors.New("the connection was not restored in time"))
		defer cancel()
	}
	queuedBefore := l.build.queue().Total()
	a.conn, a.err = l.build.build(ctx, n)
	a.queued = l.build.queue().Total() - queuedBefore
	l.finish(a)
	if a.err == nil {
		l.f.prepareHeap(a.conn)
		context.AfterFunc(a.conn.quic.Context(), func() { l.logInIfAsked(a.conn) })
	}
}

// logInIfAsked reconnects without waiting for the next sub-task if the agent closed c to get a
// new login. Background jobs would end with the agent.
func (l *hostLink) logInIfAsked(c *conn) {
	if closed, ok := errors.AsType[*session.ClosedError](session.Cause(c.quic)); ok && closed.Code == session.CodeLogIn {
		_, _ = l.get(l.f.ctx, time.Now()) // the next sub-task reports a failure
	}
}

// finish takes over what an attempt gave.
func (l *hostLink) finish(a *attempt) {
	if a.err == nil {
		a.conn.owner = l
	}
	l.mu.Lock()
	l.attempt = nil
	var cancels []wire.TaskID
	if a.err == nil {
		if l.lastHello != nil {
			l.f.cfg.Metrics.Reconnected()
		}
		l.conn, l.lastHello = a.conn, a.conn.hello
		l.loggedInAt = max(l.loggedInAt, a.satisfies)
		for id := range l.cancels {
			cancels = append(cancels, id)
		}
		l.cancels, l.failures = nil, failures{}
	} else if !a.parallel && l.lastHello != nil {
		if !l.failures.first.IsZero() {
			l.failures.first = l.failures.first.Add(a.queued)
		}
		l.failures.add(a.err)
	}
	l.mu.Unlock()
	for _, id := range cancels {
		a.conn.send(&wire.Cancel{ID: id})
	}
	close(a.done)
}

// goodbye ends the session on the agent.
func (l *hostLink) goodbye() {
	c := l.current()
	if c == nil {
		return
	}
	var last []wire.Message
	for _, u := range c.takeUsed() {
		last = append(last, u)
	}
	c.send(append(last, &wire.Goodbye{})...)
	ended := c.quic.Context().Done()
	if c.released != nil && l.f.large() && len(last) == 0 && c.active.Load() == 0 {
		// The agent has nothing to cancel or to log. Closing in the packet of Goodbye saves another.
		_ = c.quic.Close(session.CodeDone, "")
		ended = c.released
	}
	select {
	case <-ended:
	case <-time.After(2 * time.Second):
	}
	_ = c.quic.Close(session.CodeDone, "")
}
