package fleet

import (
	"testing"
	"testing/synctest"
	"time"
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
