package fleet

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// retransmitter is a connection that keeps sending packets.
type retransmitter struct {
	packetCounter
	sent uint64
}

func (*retransmitter) Context() context.Context { return context.Background() }

func (c *retransmitter) Packets() (received, sent uint64) {
	c.sent++
	return c.received.Load(), c.sent
}

func TestAgentIsProbedAgainIfAStrayPacketEndsTheProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		link := &retransmitter{}
		c := &conn{f: &Fleet{ctx: t.Context(), probes: make(chan struct{}, 1)}, quic: link}
		defer c.watch.stop()

		c.f.probes <- struct{}{} // another agent is being probed
		c.expect()
		time.Sleep(pingAfter) // until the answer is overdue
		synctest.Wait()

		link.received.Add(1)
		<-c.f.probes
		synctest.Wait()
		if c.suspected.Load() {
			t.Fatal("expected the packet to end the probe")
		}

		c.f.probes <- struct{}{}
		time.Sleep(2 * pingAfter) // until it is overdue again
		synctest.Wait()
		if !c.suspected.Load() {
			t.Error("expected another probe, since nothing has followed the packet")
		}
	})
}
