package netdelay

import (
	"cmp"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// The ends of a relayed connection.
const (
	client = iota
	server
)

// flight is what one end has sent. Without data, it is the end of the stream.
type flight struct {
	from int
	data []byte
	legs int64 // one-way trips in the longest chain of messages that ends with this one
}

// counter counts the one-way trips that each end of a connection has waited for. What an end
// sends is taken to depend on all that it has received, so the count is never too low. To keep
// it from being too high, nothing is passed on until both ends have been silent for a while.
type counter struct {
	silence time.Duration
	legs    [2]atomic.Int64
}

// CountAtMost fails the test if f waits for more round trips than limit on one TCP connection to
// the address to. f dials relay instead. TCP's handshake counts, and its congestion window does
// not. The time that either end takes to answer does not matter. An end that stalls between two
// independent messages can add to the count, so a high one is measured again with longer silences.
func CountAtMost(t testing.TB, what string, limit float64, to string, f func(relay string)) {
	t.Helper()
	var trips float64
	for try := range maxTries + 1 {
		trips = count(t, to, 100*time.Millisecond<<try, f)
		t.Logf("%s: %.1f round trips", what, trips)
		if trips <= limit {
			return
		}
	}
	t.Errorf("%s: %.1f round trips, not at most %.1f", what, trips, limit)
}

func count(t testing.TB, to string, silence time.Duration, f func(relay string)) float64 {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := &counter{silence: silence}
	c.legs[client].Store(2) // TCP's handshake
	c.legs[server].Store(3)
	var all sync.WaitGroup
	done := make(chan struct{})
	defer func() {
		close(done)
		_ = ln.Close()
		all.Wait()
	}()
	all.Go(func() { // ends with done
		near, err := ln.Accept()
		_ = ln.Close() // a second connection would not be counted
		if err != nil {
			return
		}
		defer func() { _ = near.Close() }()
		far, err := net.Dial("tcp", to)
		if err != nil {
			t.Error(err)
			return
		}
		defer func() { _ = far.Close() }()
		ends, sent := [2]net.Conn{near, far}, make(chan flight)
		for from, end := range ends {
			all.Go(func() { c.read(end, from, sent, done) })
		}
		c.deliver(ends, sent, done)
	})
	f(ln.Addr().String())
	return float64(c.legs[client].Load()) / 2
}

// read reports what an end sends, until it is closed.
func (c *counter) read(end net.Conn, from int, sent chan<- flight, done <-chan struct{}) {
	for {
		data := make([]byte, 64<<10)
		n, _ := end.Read(data) // an error comes without data
		select {
		case sent <- flight{from, data[:n], c.legs[from].Load() + 1}:
		case <-done:
			return
		}
		if n == 0 {
			return
		}
	}
}

// deliver passes on the flights with the fewest legs after each silence, until done is closed.
func (c *counter) deliver(ends [2]net.Conn, sent <-chan flight, done <-chan struct{}) {
	var held []flight
	for {
		select {
		case <-done:
			return
		case f := <-sent:
			held = append(held, f)
			continue
		case <-time.After(c.silence):
		}
		if len(held) == 0 {
			continue
		}
		fewest := slices.MinFunc(held, func(a, b flight) int { return cmp.Compare(a.legs, b.legs) }).legs
		var later []flight
		for _, f := range held {
			if f.legs > fewest {
				later = append(later, f)
				continue
			}
			to := server - f.from
			c.legs[to].Store(max(c.legs[to].Load(), f.legs))
			if len(f.data) > 0 {
				_, _ = ends[to].Write(f.data) // the reader sees a closed connection too
			} else if tcp, ok := ends[to].(*net.TCPConn); ok {
				_ = tcp.CloseWrite()
			}
		}
		held = later
	}
}
