package session

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/quic-go/quic-go"
)

// quicStream is a Stream of a QUIC connection.
type quicStream struct {
	*quic.Stream
	once sync.Once // makes ctx, which most streams are never asked for
	ctx  context.Context

	peerEnded, ended, writing atomic.Bool
}

func (q *quicStream) Context() context.Context {
	q.once.Do(func() {
		own := q.Stream.Context()
		ctx, cancel := context.WithCancelCause(context.Background())
		end := func() { cancel(mapErr(context.Cause(own))) }
		q.ctx = ctx
		if own.Err() != nil {
			end()
			return
		}
		context.AfterFunc(own, end)
	})
	return q.ctx
}

func (q *quicStream) Read(p []byte) (int, error) {
	n, err := q.Stream.Read(p)
	if errors.Is(err, io.EOF) {
		q.peerEnded.Store(true)
	}
	return n, mapErr(err)
}

func (q *quicStream) Write(p []byte) (int, error) {
	q.writing.Store(true)
	defer q.writing.Store(false)
	n, err := q.Stream.Write(p)
	return n, mapErr(err)
}

func (q *quicStream) Close() error {
	q.ended.Store(true)
	return q.Stream.Close()
}

func (q *quicStream) Reset() {
	if q.peerEnded.Load() && q.ended.Load() && !q.writing.Load() {
		return // it is over, and quic-go would still send a packet
	}
	q.CancelRead(0)
	q.CancelWrite(0)
}
