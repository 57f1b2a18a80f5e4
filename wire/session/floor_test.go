package session

import (
	"crypto/ed25519"
	"errors"
	"io"
	"runtime"
	"sync"
	"testing"
	"time"
)

// BenchmarkBareLinks measures the minimum cost of a large run: QUIC and TLS with nothing on top. It connects
// to b.N endpoints and has each echo a byte, and then a second one. Both ends are in this process.
func BenchmarkBareLinks(b *testing.B) {
	controller := endpoint(b, identity(b))
	controller.KeepPacketsSmall()
	agents, conns := make([]*Endpoint, b.N), make([]Conn, b.N)
	for i := range agents {
		agents[i] = echoEndpoint(b)
	}
	before := liveBytes()
	first := timeAll(b, func(i int) (err error) {
		if conns[i], err = controller.Dial(b.Context(), agents[i].Addr(), agents[i].id.Public()); err != nil {
			return err
		}
		return askEcho(conns[i])
	})
	b.ReportMetric(float64(liveBytes()-before)/2/1024/float64(b.N), "KB/end")
	b.ReportMetric(first.Seconds(), "s-first-answers")
	b.ReportMetric(timeAll(b, func(i int) error { return askEcho(conns[i]) }).Seconds(), "s-next-answers")
	b.ReportMetric(0, "ns/op")
}

// echoEndpoint accepts one connection and echoes its streams.
func echoEndpoint(b *testing.B) *Endpoint {
	b.Helper()
	e := endpoint(b, identity(b))
	e.KeepPacketsSmall()
	l, err := e.Listen(func(ed25519.PublicKey) error { return nil })
	if err != nil {
		b.Fatal(err)
	}
	ctx := b.Context()
	go func() { // ends with ctx
		c, err := l.Accept(ctx)
		for err == nil {
			var s Stream
			if s, err = c.AcceptStream(ctx); err == nil {
				_, err = io.CopyBuffer(s, s, make([]byte, 8))
				err = errors.Join(err, s.Close())
			}
		}
	}()
	return e
}

func askEcho(c Conn) error {
	s, err := OpenPooled(c.Context(), c)
	if err != nil {
		return err
	}
	if err := s.Close(); err != nil {
		return err
	}
	_, err = io.CopyN(io.Discard, s, 1)
	return err
}

// timeAll calls do b.N times, as many at once as a run dials.
func timeAll(b *testing.B, do func(i int) error) time.Duration {
	b.Helper()
	const atOnce = 64
	begin := time.Now()
	var all sync.WaitGroup
	for first := range atOnce {
		all.Go(func() {
			for i := first; i < b.N && !b.Failed(); i += atOnce {
				if err := do(i); err != nil {
					b.Error(err)
				}
			}
		})
	}
	all.Wait()
	return time.Since(begin)
}

// liveBytes is the size of heap and stacks without garbage.
func liveBytes() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc + m.StackInuse)
}
