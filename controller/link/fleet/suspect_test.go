package fleet

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"volant/wire/session"
)

// retransmitter is a connection that keeps sending packets.
type retransmitter struct {
	packetCounter
	sent uint64
}

func (c *retransmitter) Packets() (received, sent uint64) {
	c.sent++
	return c.received.Load(), c.sent
}

func TestStrayPacketsDoNotEndAProbe(t *testing.T) {
	link := &retransmitter{}
	c := &conn{quic: link}
	before := c.progress()

	link.received.Add(100)
	if c.worksSince(before) {
		t.Error("expected packets that acknowledge nothing not to count")
	}
	c.pongs.Add(1)
	if !c.worksSince(before) {
		t.Error("expected a Pong to count")
	}
}

func TestStallIsNotSilence(t *testing.T) {
	const stall = time.Minute
	now := time.Now()
	c := &conn{heard: now.Add(-stall - time.Second), answered: now.Add(-time.Millisecond)}
	c.excuse(stall, now)
	if now.Sub(c.heard) != time.Second || !c.answered.Equal(now) || !c.asked.IsZero() {
		t.Errorf("expected only the stall to be taken off, got %v, %v and %v", now.Sub(c.heard), now.Sub(c.answered), c.asked)
	}
}

func TestLoginWaitsOnlyAfterAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o overload
		for _, want := range []time.Duration{0, time.Second} {
			begin := time.Now()
			if err := o.settle(t.Context(), 0, time.Second); err != nil || time.Since(begin) != want {
				t.Errorf("expected a wait of %v, got %v and %v", want, time.Since(begin), err)
			}
			o.stalls.Add(1)
		}
	})
}

// closable is a connection that receives nothing, and notes that it was closed.
type closable struct {
	packetCounter
	closed bool
}

func (*closable) Context() context.Context { return context.Background() }
func (*closable) RemoteAddr() string       { return "" }

func (c *closable) Close(session.Code, string) error {
	c.closed = true
	return nil
}

// TestStalledWatchKeepsTheLink: after a stall, the watch may run before the socket is read.
func TestStalledWatchKeepsTheLink(t *testing.T) {
	f, now := fleetWith(t, Config{}), time.Now()
	for stalled, wantClosed := range map[time.Duration]bool{0: true, time.Minute: false} {
		link := &closable{}
		c := &conn{f: f, quic: link, heard: now.Add(-time.Minute), answered: now.Add(-time.Minute)}
		c.active.Store(1)
		c.check(now, stalled, quietAfter)
		if link.closed != wantClosed {
			t.Errorf("after a silent minute with a stall of %v: closed is %v", stalled, link.closed)
		}
	}
}

// TestStallDuringACallDelaysTheLogin expects the call to get its head start again.
func TestStallDuringACallDelaysTheLogin(t *testing.T) {
	agent, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = agent.Close() })
	d := &dialer{f: fleetWith(t, Config{})}
	d.pin.Store(&pin{Address: agent.LocalAddr().String(), Agent: d.f.id.Public()})
	begin := time.Now()
	d.f.overload.tick.Store(new(begin.Add(-time.Minute))) // the stall
	time.AfterFunc(2*parallelAfter, func() { d.f.overload.tick.Store(nil) })

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var waited time.Duration
	_, _ = d.callOrLogIn(ctx, nil, func(context.Context) (*conn, error) {
		waited = time.Since(begin)
		cancel()
		return nil, errSilent
	})
	if waited < 2*parallelAfter {
		t.Errorf("the login began after %v", waited)
	}
}
