// Package netdelay simulates network latency between two programs of a test, to find out how many
// round trips an operation takes. It relays their traffic on loopback. For TCP, round trips are
// counted. For UDP they are timed, because QUIC also waits for timers.
package netdelay

import (
	"errors"
	"net"
	"sync"
	"testing"
	"time"
)

// chunk is the data of one read, and the time at which to forward it.
type chunk struct {
	due  time.Time
	data []byte
}

// UDP relays datagrams to and from the address to, and returns the address to send to
// instead.
func UDP(t testing.TB, to string, roundTrip time.Duration) string {
	t.Helper()
	front, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	var backs []net.PacketConn // read once heard is closed
	heard := make(chan struct{})
	// pass returns a channel whose datagrams are forwarded with a delay, until it is closed.
	pass := func(write func([]byte)) chan<- chunk {
		datagrams := make(chan chunk, 1<<12)
		all.Go(func() {
			for d := range datagrams {
				time.Sleep(time.Until(d.due)) // the simulated latency
				write(d.data)
			}
		})
		return datagrams
	}
	read := func(c net.PacketConn, got func([]byte, net.Addr)) {
		buf := make([]byte, 64<<10)
		for {
			n, from, err := c.ReadFrom(buf)
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err == nil {
				got(append([]byte(nil), buf[:n]...), from)
			}
		}
	}
	far, err := net.ResolveUDPAddr("udp4", to)
	if err != nil {
		t.Fatal(err)
	}
	all.Go(func() { // ends when front is closed
		defer close(heard)
		there := map[string]chan<- chunk{} // by client, each of which has a socket of its own
		read(front, func(b []byte, client net.Addr) {
			datagrams := there[client.String()]
			if datagrams == nil {
				back, err := net.ListenPacket("udp4", "127.0.0.1:0")
				if err != nil {
					return
				}
				datagrams = pass(func(b []byte) { _, _ = back.WriteTo(b, far) })
				there[client.String()] = datagrams
				all.Go(func() { // ends when back is closed
					answers := pass(func(b []byte) { _, _ = front.WriteTo(b, client) })
					defer close(answers)
					read(back, func(b []byte, _ net.Addr) { answers <- chunk{time.Now().Add(roundTrip / 2), b} })
				})
				backs = append(backs, back)
			}
			datagrams <- chunk{time.Now().Add(roundTrip / 2), b}
		})
		for _, datagrams := range there {
			close(datagrams)
		}
	})
	t.Cleanup(func() {
		_ = front.Close()
		<-heard
		for _, back := range backs {
			_ = back.Close()
		}
		all.Wait()
	})
	return front.LocalAddr().String()
}

// maxTries is how often AtMost measures before it accepts the result.
const maxTries = 4

// AtMost fails the test if f waits for more round trips than limit. f gets a latency, and also runs
// without one as a baseline. A busy machine makes f slower, never faster, so it is measured again
// when the result is too high.
func AtMost(t testing.TB, what string, limit float64, f func(roundTrip time.Duration)) {
	t.Helper()
	const far = 200 * time.Millisecond
	took := func(d time.Duration) time.Duration {
		begin := time.Now()
		f(d)
		return time.Since(begin)
	}
	took(0) // fills caches
	waits := 0.0
	for range maxTries {
		near := took(0)
		away := took(far)
		t.Logf("%s: %v near, %v far", what, near, away)
		waits = float64(away-near) / float64(far)
		if waits <= limit {
			t.Logf("%s: %.1f round trips", what, waits)
			return
		}
	}
	t.Errorf("%s: %.1f round trips, not at most %.1f", what, waits, limit)
}
