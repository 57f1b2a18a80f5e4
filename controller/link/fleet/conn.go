package fleet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"volant/wire"
	"volant/wire/frame"
	"volant/wire/session"
)

const (
	helloTimeout   = 5 * time.Second
	holdWelcomeFor = time.Second // agents wait 15 s for it
	// An Ack that no Task has carried is sent separately after a delay. With many hosts it takes
	// longer until each gets its next Task.
	minAckDelay     = time.Second
	ackDelayPerHost = 3 * time.Millisecond
	maxAckDelay     = 30 * time.Second
)

func (f *Fleet) ackDelay() time.Duration {
	return min(minAckDelay+time.Duration(f.hosts.Load())*ackDelayPerHost, maxAckDelay)
}

// conn is an established connection.
type conn struct {
	f     *Fleet
	quic  session.Conn
	hello *wire.Hello
	owner *hostLink     // set before any sub-task uses it
	udp   *net.UDPAddr  // where the agent was called; nil for every other way
	hints *frame.Reader // the control stream of a listener, which reads it itself
	// released is nil unless the connection came from the pool; see pool.Client.Open.
	released <-chan struct{}

	ctlMu sync.Mutex // guards ctl
	ctl   *frame.Writer
	// heldWelcome sends a Welcome that was not sent with a sub-task. It is nil if none is pending.
	heldWelcome atomic.Pointer[time.Timer]

	active atomic.Int32 // sub-tasks under way
	// heldBack counts files that are not read because of the transfer limit. A Pong may be stuck behind them.
	heldBack atomic.Int32
	// suspected: a check whether the agent is still alive is in progress.
	suspected atomic.Bool
	// loginFailed: such a check could not get through SSH. Hosts may ban clients that fail often.
	loginFailed atomic.Bool
	pongs       atomic.Uint64 // received so far
	// draining: the agent is about to exit, so no new sub-task may start here.
	draining atomic.Bool

	watch watch // over what is sent and not answered
	quiet quiet

	mu       sync.Mutex // guards what follows
	idle     []*slot
	waiters  []chan *slot
	acks     []wire.TaskID
	used     []*wire.Used // of what was read ahead, not said yet
	ackSince time.Time    // when the first of acks came
	ackTimer *time.Timer  // nil: not set
	ended    map[wire.TaskID]chan struct{}
	wasReset chan struct{} // closed by the Pong that answers Reset
	packets  uint64        // received when last looked at
	heard    time.Time     // when that number last grew
	asked    time.Time     // when a Ping went that no Pong answered yet; zero: none is due
	askedN   uint64        // its number
	answered time.Time     // when the last Pong came, or sub-tasks began

	tunnelClosed chan struct{} // closed with the stream of a tunnel; nil for another connection
}

// slot is a stream over which the agent pulls sub-tasks.
type slot struct {
	s session.Stream
	r *frame.Reader
	w *frame.Writer
	// pulled: its Pull was read, and so were the read-ahead answers before it.
	pulled bool
}

// handshake is greet for an agent that may be dead.
func (f *Fleet) handshake(ctx context.Context, quic session.Conn, sshConnection string, suspected func() bool) (*conn, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, helloTimeout, errors.New("the agent does not respond"))
	defer cancel()
	return f.greet(ctx, quic, sshConnection, suspected)
}

// greet exchanges the first frames on a new connection. The link is up only when the agent's has
// arrived. An attempt to replace a link stops if suspected reports false.
func (f *Fleet) greet(ctx context.Context, quic session.Conn, sshConnection string, suspected func() bool) (*conn, error) {
	stop := context.AfterFunc(ctx, func() { _ = quic.Close(session.CodeProtocol, "no Hello") })
	defer stop()
	s, err := quic.AcceptStream(ctx)
	if err != nil {
		return nil, fmt.Errorf("waiting for the agent: %w", errors.Join(err, context.Cause(ctx)))
	}
	r := frame.NewReader(s)
	m, err := r.Read()
	if err != nil {
		return nil, fmt.Errorf("waiting for the agent: %w", err)
	}
	h, ok := m.(*wire.Hello)
	if !ok {
		return nil, fmt.Errorf("got %s, expected Hello", m.Kind())
	}
	c := &conn{f: f, quic: quic, hello: h, ctl: frame.NewWriter(s), ended: map[wire.TaskID]chan struct{}{}, heard: time.Now(), answered: time.Now()}
	if h.Version < wire.MinVersion || h.MinVersion > wire.Version {
		c.send(&wire.Refused{Code: wire.RefusedVersion, Text: "no common protocol version"})
		return nil, &versionError{agent: h}
	}
	if suspected != nil && !suspected() {
		return nil, errAnswered
	}
	w := &wire.Welcome{
		Version: min(h.Version, wire.Version), Controller: f.cfg.Name, Run: f.run, SessionKey: f.key[:],
		Clock: time.Now().UnixNano(), MaxResult: f.cfg.MaxResult, MaxFile: f.cfg.MaxFile,
		KeepBecome: uint32(f.cfg.KeepBecome / time.Second),
		Compressed: quic.Peer() != nil, // not within this process
		Announce:   true,
		Connection: sshConnection, Listener: f.cfg.Listener, Job: f.cfg.Job,
	}
	w.Fence, w.Revoked = f.cfg.Lease.Fence(), f.revoked
	c.welcome(w, suspected == nil && f.large())
	if f.cfg.Listener {
		c.hints = r
		return c, nil
	}
	if h.Clock != 0 {
		f.cfg.Metrics.Skew(time.Since(time.Unix(0, h.Clock)))
	}
	f.cfg.Metrics.Links(1)
	if !f.spawn(func() { c.accept(quic.Context()) }) || !f.spawn(func() { c.control(r) }) { // end with the connection
		return nil, errOver
	}
	return c, nil
}

// welcome sends Welcome. With hold it waits for the first sub-task, so that both leave in one
// packet.
func (c *conn) welcome(w *wire.Welcome, hold bool) {
	if !hold {
		c.send(w)
		return
	}
	_ = c.ctl.Put(w) // a failure shows on the connection
	c.heldWelcome.Store(time.AfterFunc(holdWelcomeFor, func() { c.send() }))
}

// releaseWelcome sends a Welcome that is held.
func (c *conn) releaseWelcome() {
	if timer := c.heldWelcome.Swap(nil); timer != nil && timer.Stop() {
		c.send()
	}
}

// versionError means that the agent and the controller have no protocol version in common. The agent is then
// replaced over SSH.
type versionError struct{ agent *wire.Hello }

func (e *versionError) Error() string {
	text := fmt.Sprintf("the agent (%s) supports protocol %d to %d, this controller %d to %d",
		e.agent.Agent, e.agent.MinVersion, e.agent.Version, wire.MinVersion, wire.Version)
	if e.agent.MinVersion > wire.Version {
		text += "; upgrade Volant on this controller"
	}
	return text
}

func (c *conn) alive() bool { return c != nil && c.quic.Context().Err() == nil }

// send sends on the control stream; a failure shows on the connection.
func (c *conn) send(messages ...wire.Message) {
	c.ctlMu.Lock()
	defer c.ctlMu.Unlock()
	for _, m := range messages {
		_ = c.ctl.Put(m)
	}
	_ = c.ctl.Flush()
}

// accept takes the slots the agent opens, until the connection or the fleet ends.
func (c *conn) accept(ctx context.Context) {
	// A connection that is established while the fleet closes gets no Goodbye.
	defer context.AfterFunc(c.f.ctx, func() { _ = c.quic.Close(session.CodeDone, "") })()
	n := 0
	for {
		s, err := c.quic.AcceptStream(ctx)
		if err != nil {
			break
		}
		if n++; n > 1<<20 {
			_ = c.quic.Close(session.CodeProtocol, "too many streams")
			break
		}
		if m := c.f.cfg.Metrics; m != nil {
			m.Slots(1)
			context.AfterFunc(s.Context(), func() { m.Slots(-1) })
		}
		c.put(&slot{s: s, r: frame.NewReader(s), w: frame.NewWriter(s)})
	}
	c.f.cfg.Metrics.Links(-1)
	c.mu.Lock()
	waiters := c.waiters
	c.waiters, c.idle = nil, nil
	if c.ackTimer != nil {
		c.ackTimer.Stop()
	}
	c.watch.stop()
	ended := c.ended
	c.ended = nil
	c.mu.Unlock()
	for _, w := range waiters {
		close(w)
	}
	for _, done := range ended {
		close(done)
	}
}

// put makes a slot available.
func (c *conn) put(s *slot) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := len(c.waiters); n > 0 {
		w := c.waiters[0]
		c.waiters = c.waiters[1:]
		w <- s
		return
	}
	c.idle = append(c.idle, s)
}

// errAnswered ends the attempt to replace a connection that turned out to work.
var errAnswered = errors.New("the agent responded again")

// errLink means that the connection was lost, so the state of the sub-task must be queried.
var errLink = errors.New("connection lost")

// take returns a slot on which the agent has pulled.
func (c *conn) take(ctx context.Context) (*slot, error) {
	for {
		s, err := c.next(ctx)
		if err != nil {
			return nil, err
		}
		if s.pulled {
			s.pulled = false
			return s, nil
		}
		stop := context.AfterFunc(ctx, s.s.Reset)
		m, err := s.r.Read()
		if !stop() {
			return nil, context.Cause(ctx)
		}
		if err != nil { // the agent had slots enough and closed this one, or all is lost
			s.s.Reset()
			if !c.alive() {
				return nil, errLink
			}
			continue
		}
		if m.Kind() != wire.KindPull {
			_ = c.quic.Close(session.CodeProtocol, m.Kind().String()+" instead of Pull")
			return nil, errLink
		}
		return s, nil
	}
}

func (c *conn) next(ctx context.Context) (*slot, error) {
	c.mu.Lock()
	if n := len(c.idle); n > 0 {
		s := c.idle[n-1]
		c.idle = c.idle[:n-1]
		c.mu.Unlock()
		return s, nil
	}
	if !c.alive() {
		c.mu.Unlock()
		return nil, errLink
	}
	w := make(chan *slot, 1)
	c.waiters = append(c.waiters, w)
	c.mu.Unlock()
	select {
	case s, ok := <-w:
		if !ok {
			return nil, errLink
		}
		return s, nil
	case <-c.quic.Context().Done():
		return nil, errLink
	case <-ctx.Done():
		c.mu.Lock()
		for i, o := range c.waiters {
			if o == w {
				c.waiters = append(c.waiters[:i:i], c.waiters[i+1:]...)
			}
		}
		c.mu.Unlock()
		select {
		case s, ok := <-w: // came meanwhile
			if ok {
				c.put(s)
			}
		default:
		}
		return nil, context.Cause(ctx)
	}
}

// control reads the agent's messages on the control stream.
func (c *conn) control(r *frame.Reader) {
	for {
		m, err := r.Read()
		if _, ok := errors.AsType[*frame.UnknownError](err); ok {
			c.f.cfg.Metrics.Dropped("control_message")
			continue
		}
		if err != nil {
			_ = c.quic.Close(session.CodeProtocol, "the control stream ended")
			return
		}
		switch m := m.(type) {
		case *wire.Pong:
			c.pongs.Add(1)
			c.f.cfg.Metrics.RoundTrip(c.quic.RTT())
			c.mu.Lock()
			if m.N == 0 && c.wasReset != nil {
				close(c.wasReset)
				c.wasReset = nil
			}
			if m.N == c.askedN { // not what somebody else asked, which may have fitted where this does not
				c.asked, c.answered = time.Time{}, time.Now()
			}
			c.mu.Unlock()
		case *wire.Ended:
			c.mu.Lock()
			done := c.ended[m.ID]
			delete(c.ended, m.ID)
			c.mu.Unlock()
			if done != nil {
				close(done)
			}
		case *wire.Drain:
			c.draining.Store(true)
		case *wire.Refused:
			c.f.log.Warn("Agent refused the connection", "code", int(m.Code), "text", m.Text)
		}
	}
}

// ack remembers that the agent may forget id; the next Task carries it.
func (c *conn) ack(id wire.TaskID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.acks = append(c.acks, id); len(c.acks)+len(c.used) == 1 {
		c.ackSince = time.Now()
	}
	c.wakeAcks()
}

// wakeAcks schedules the sending of the acks and of the used answers. mu is held.
func (c *conn) wakeAcks() {
	if c.ackTimer == nil { // as it is while Tasks carry them: setting a timer wakes a thread
		c.ackTimer = time.AfterFunc(c.f.ackDelay(), c.flushAcks)
	}
}

func (c *conn) takeAcks() []wire.TaskID {
	c.mu.Lock()
	defer c.mu.Unlock()
	acks := c.acks
	c.acks = nil
	return acks
}

// flushAcks sends the acks that no Task has carried in time. ackTimer calls it.
func (c *conn) flushAcks() {
	c.mu.Lock()
	acks, used, rest := c.acks, c.used, c.f.ackDelay()-time.Since(c.ackSince)
	if len(acks)+len(used) > 0 && rest > 0 {
		c.ackTimer.Reset(rest)
		c.mu.Unlock()
		return
	}
	c.acks, c.used, c.ackTimer = nil, nil, nil
	c.mu.Unlock()
	if len(acks)+len(used) == 0 {
		return
	}
	c.ctlMu.Lock()
	defer c.ctlMu.Unlock()
	for _, u := range used {
		if c.ctl.Put(u) != nil {
			return
		}
	}
	for _, id := range acks {
		if c.ctl.Put(&wire.Ack{ID: id}) != nil {
			return
		}
	}
	_ = c.ctl.Flush()
}

// expectEnded returns a channel that is closed when the agent sends Ended for id or the connection is
// lost.
func (c *conn) expectEnded(id wire.TaskID) <-chan struct{} {
	done := make(chan struct{})
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended == nil {
		close(done)
		return done
	}
	c.ended[id] = done
	return done
}

// probe checks that a link with running sub-tasks still responds, and that full-size datagrams arrive
// in both directions. If the path MTU has decreased, small packets, including small answers, still
// pass while all larger ones are lost.
func (c *conn) probe(now time.Time) {
	if c.active.Load() == 0 || c.heldBack.Load() > 0 || c.quic.Peer() == nil || !c.alive() {
		c.mu.Lock()
		c.heard, c.answered, c.asked = now, now, time.Time{}
		c.mu.Unlock()
		return
	}
	silence := c.f.cfg.Silence
	n, _ := c.quic.Packets()
	c.mu.Lock()
	if n != c.packets {
		c.packets, c.heard = n, now
	}
	silent := now.Sub(c.heard)
	due := c.asked.IsZero() && (silent > silence*2/5 || now.Sub(c.answered) > silence)
	unanswered := !c.asked.IsZero() && now.Sub(c.asked) > 2*silence
	if due {
		c.asked, c.askedN = now, uint64(now.UnixNano())
	}
	asked := c.askedN
	c.mu.Unlock()
	switch {
	case silent > silence:
		c.f.log.Info("Connection is unresponsive, reconnecting", "remote", c.quic.RemoteAddr())
		_ = c.quic.Close(session.CodeSilent, "silent")
	case unanswered:
		c.f.log.Info("Connection passes packets but no data, reconnecting", "remote", c.quic.RemoteAddr())
		_ = c.quic.Close(session.CodeSilent, "sent data does not arrive")
	case due:
		c.f.spawn(func() { // ends when written, or with the connection
			c.expect() // never met: it looks until something came
			c.send(&wire.Ping{N: asked, Fill: make([]byte, wire.Fill)})
		})
	}
}
