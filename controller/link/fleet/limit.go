package fleet

import (
	"context"

	"volant/internal/throttle"
)

// maxFetches is how many files are fetched at a time under a transfer limit. An agent sends a
// window of flow control before it has to wait, so all hosts at once would exceed any limit.
const maxFetches = 8

// limited reports whether the transfer limit applies to the link.
func (l *hostLink) limited() bool {
	_, local := l.build.(localBuilder)
	return l.f.cfg.Limit != nil && !local
}

// waitForLimit delays the next read after n bytes of a file, which slows down the agent.
func (c *conn) waitForLimit(ctx context.Context, n int) error {
	if c.f.cfg.Limit == nil || c.quic.Peer() == nil {
		return nil
	}
	c.heldBack.Add(1)
	defer c.heldBack.Add(-1)
	return throttle.Wait(ctx, n)
}
