package fleet

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"volant/wire"
	"volant/wire/session"
)

// QUIC acknowledges what was sent within a round trip and 25 ms, whatever the
// agent is busy with. When nothing at all comes back the agent is probed:
//
//	sent --250 ms or 10 RTT--> Ping, and ask whether anything listens there
//	     --500 ms more-----> dial a second connection; the first that is up is used
//	     --500 ms more-----> also through SSH
//	     --Silence---------> given up
//
// Any packet may be the acknowledgement, so the probe does not begin after one. It may also have
// been sent before. Then QUIC goes on sending, and the wait begins again with twice the time.
// A probe that has begun ends only when the connection works in both directions.
const (
	pingAfter  = 250 * time.Millisecond
	dialAfter  = 500 * time.Millisecond
	listenStep = 20 * time.Millisecond
	maxProbes  = 4 // of one wait: from then on Silence decides
	// maxSuspects is how many agents are probed at a time. When thousands are silent, the cause
	// is load here, and probing them all would add to it.
	maxSuspects = 16
)

// wait is something sent that the agent owes an answer to.
type wait struct {
	due            time.Time   // when the agent is probed
	received, sent uint64      // packets before
	probes         int         // done so far
	answered       atomic.Bool // it answered
}

// watch is over what a link waits for. One timer serves all of it, and is left as
// it is while answers come: to set one for each sub-task wakes a thread each time.
type watch struct {
	mu    sync.Mutex // guards what follows
	waits []*wait
	timer *time.Timer // nil: not set
	over  bool
}

// expect is called before something is sent; whoever sees an answer says that it
// is answered. Else the agent is probed.
func (c *conn) expect() *wait {
	if c.quic.Peer() == nil {
		return nil
	}
	w := new(wait)
	w.received, w.sent = c.quic.Packets()
	c.watchFor(w, c.patience())
	return w
}

// watchFor has a wait checked after a time, unless it is answered by then.
func (c *conn) watchFor(w *wait, after time.Duration) {
	w.due = time.Now().Add(after)
	c.watch.mu.Lock()
	defer c.watch.mu.Unlock()
	if c.watch.over {
		return
	}
	if len(c.watch.waits) == cap(c.watch.waits) {
		c.watch.tidy()
	}
	c.watch.waits = append(c.watch.waits, w)
	if c.watch.timer == nil {
		c.watch.timer = time.AfterFunc(after, c.checkOverdue)
	}
}

// patience is how long an acknowledgement may take.
func (c *conn) patience() time.Duration { return max(pingAfter, 10*c.quic.RTT()) }

// tidy forgets what is met. mu is held.
func (w *watch) tidy() {
	w.waits = slices.DeleteFunc(w.waits, func(e *wait) bool { return e.answered.Load() })
}

func (w *watch) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.over, w.waits = true, nil
	if w.timer != nil {
		w.timer.Stop()
	}
}

// checkOverdue probes the agent if an answer is overdue. The watch's timer calls it.
func (c *conn) checkOverdue() {
	w, now := &c.watch, time.Now()
	w.mu.Lock()
	w.tidy()
	var late []*wait
	var next time.Time
	w.waits = slices.DeleteFunc(w.waits, func(e *wait) bool {
		if !e.due.After(now) {
			late = append(late, e)
			return true
		}
		if next.IsZero() || e.due.Before(next) {
			next = e.due
		}
		return false
	})
	if w.over || next.IsZero() {
		w.timer = nil
	} else {
		w.timer.Reset(next.Sub(now))
	}
	w.mu.Unlock()
	if len(late) > 0 { // what came since the last of them came since all of them
		c.checkWait(late[len(late)-1])
	}
}

// checkWait probes the agent if nothing has come since an overdue wait began. If a packet comes,
// before or during the probe, the wait begins again.
func (c *conn) checkWait(w *wait) {
	received, sent := c.quic.Packets()
	if sent == w.sent { // nothing is owed
		return
	}
	if received == w.received {
		c.suspect(c.progress())
		received, sent = c.quic.Packets()
	}

	w.probes++
	if received != w.received && w.probes < maxProbes {
		w.received, w.sent = received, sent
		c.watchFor(w, 2*c.patience())
	}
}

// suspect probes an agent whose connection has not been seen to work since it was at p.
func (c *conn) suspect(p progress) {
	if !c.alive() || !c.suspected.CompareAndSwap(false, true) {
		return
	}
	defer c.suspected.Store(false)
	var helpers sync.WaitGroup
	defer helpers.Wait()
	ctx, cancel := context.WithCancel(c.f.ctx)
	defer cancel()
	defer context.AfterFunc(c.quic.Context(), cancel)()
	suspected := func() bool {
		if c.worksSince(p) {
			cancel()
		}
		return ctx.Err() == nil && c.alive()
	}
	release, err := acquire(ctx, c.f.probes)
	if err != nil {
		return
	}
	release = sync.OnceFunc(release)
	defer release()
	if !suspected() {
		return
	}

	c.f.log.Debug("Agent does not respond", "remote", c.quic.RemoteAddr())
	go c.ping()         // ends when written, or with the connection
	helpers.Go(func() { // ends with ctx
		if c.udp != nil && portClosed(ctx, c.udp) && suspected() {
			c.f.log.Info("Agent has stopped, reconnecting", "remote", c.quic.RemoteAddr())
			c.owner.build.markPortClosed()
			_ = c.quic.Close(session.CodeSilent, "nothing is listening on the port anymore")
		}
	})
	// Steps are counted, so that a time in which this process is stopped counts as one.
	for range max(dialAfter, c.patience()) / listenStep {
		if time.Sleep(listenStep); !suspected() {
			return
		}
	}

	release()           // dials and logins have their own queues, and hosts that are down must not fill this one
	helpers.Go(func() { // ends with ctx
		for suspected() {
			time.Sleep(listenStep)
		}
	})
	c.owner.redialInParallel(ctx, c, suspected)
}

// redialInParallel dials the agent while its silent connection stays open. The new
// connection replaces it if that still says nothing by then.
func (l *hostLink) redialInParallel(ctx context.Context, old *conn, suspected func() bool) {
	l.mu.Lock()
	if l.attempt != nil || l.conn != old || l.f.ctx.Err() != nil {
		l.mu.Unlock()
		return
	}
	a := &attempt{done: make(chan struct{}), parallel: true}
	l.attempt = a
	l.mu.Unlock()
	a.conn, a.err = l.build.redialInParallel(ctx, old, suspected)
	l.finish(a)
	if a.err == nil {
		l.f.log.Info("Connection is unresponsive and was replaced", "remote", old.quic.RemoteAddr())
		_ = old.quic.Close(session.CodeSilent, "unresponsive; replaced by another connection")
	}
}

// reset ends what is warm on the agent, waiting for that a little.
func (c *conn) reset(ctx context.Context) {
	done := make(chan struct{})
	c.mu.Lock()
	c.wasReset = done
	c.mu.Unlock()
	c.send(&wire.Reset{})
	select {
	case <-done:
	case <-ctx.Done():
	case <-c.quic.Context().Done():
	case <-time.After(resetTimeout):
	}
}

// resetTimeout bounds the wait for warm processes to end.
const resetTimeout = 5 * time.Second
