package outbound

import (
	"context"
	"io"
	"sync"
	"time"

	"volant/wire/session"
)

// closeGrace is how long a closed stream has to deliver what was written to it.
const closeGrace = time.Second

// Channel is a QUIC stream that carries a link. Close ends both directions.
type Channel struct{ session.Stream }

// Close implements io.Closer.
func (c Channel) Close() error {
	err := c.Stream.Close()
	time.AfterFunc(closeGrace, c.Reset)
	return err
}

// Splice copies between a run and an agent until either ends, or ctx does. It closes both.
func Splice(ctx context.Context, run, agent io.ReadWriteCloser) {
	closeAgent := sync.OnceFunc(func() { _ = agent.Close() })
	// A write to an agent that does not read would not notice that the run has gone.
	defer context.AfterFunc(ctx, func() { time.AfterFunc(closeGrace, closeAgent) })()
	var toAgent sync.WaitGroup
	toAgent.Go(func() { // ends with run or agent, which are closed below
		forward(agent, run)
		closeAgent()
	})
	forward(run, agent)
	_ = run.Close()
	closeAgent()
	toAgent.Wait()
}

// Sizes of the buffer of forward.
const (
	smallCopy = 2 << 10
	largeCopy = 32 << 10
)

// forward is io.Copy with a buffer that stays small unless it fills up. Thousands of links
// wait in it at a time.
func forward(to io.Writer, from io.Reader) {
	buf := make([]byte, smallCopy)
	for {
		n, err := from.Read(buf)
		if n > 0 {
			if _, err := to.Write(buf[:n]); err != nil {
				return
			}
		}
		if err != nil {
			return
		}
		if n == len(buf) && n < largeCopy {
			buf = make([]byte, 2*n)
		}
	}
}
