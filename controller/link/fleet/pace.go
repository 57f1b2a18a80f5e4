package fleet

import (
	"context"
	"sync"
	"time"
)

// Thousands of requests at once bring more answers than the socket holds. QUIC then sends again
// and links are suspected, which adds to the load. So only some hundred requests wait for their
// first answer at a time. One that takes long stops counting, so that all hosts work in parallel.
const (
	pacedPerProcessor = 128
	pacedFor          = 50 * time.Millisecond // once the host has acknowledged it
	pacedAtMost       = time.Second
)

// pace waits until a request may be sent over c. answered may be called more than once.
func (c *conn) pace(ctx context.Context) (answered func(), err error) {
	if c == nil || int(c.f.hosts.Load()) <= cap(c.f.unanswered) || c.quic.Peer() == nil {
		return func() {}, nil
	}
	release, err := c.f.backlog.acquire(ctx, c.f.unanswered)
	if err != nil {
		return nil, context.Cause(ctx)
	}
	release = sync.OnceFunc(release)
	before, _ := c.quic.Packets()
	wait := pacedFor + c.quic.RTT()
	if c.udp == nil { // no acknowledgement tells a slow task from an overloaded relay
		wait = 4 * pacedFor
	}
	late := time.AfterFunc(wait, func() {
		if now, _ := c.quic.Packets(); now != before || c.udp == nil {
			release()
		} else {
			time.AfterFunc(pacedAtMost, release)
		}
	})
	return func() {
		late.Stop()
		release()
	}, nil
}
