package link

import (
	"crypto/ed25519"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/hostagent/sim"
	"volant/internal/testkit/netdelay"
)

// TestFarAgent limits the round trips until a known agent's first answer: QUIC's handshake, the
// agent's Hello, and the sub-task. A result of ordinary length takes one.
func TestFarAgent(t *testing.T) {
	agent := startSim(t, sim.Options{Agents: 1, Runner: new(scripted)}).Agents[0]
	exchange := func(address string, longResult bool) {
		l := link(t, newFleet(t, sshTo{agent: func() (ed25519.PublicKey, string) { return agent.Key, address }}))
		run(t, l, task("echo"))
		if longResult {
			// QUIC sends about 40 KB before it waits for the first acknowledgment.
			run(t, l, task("big", "n", int64(200<<10)))
		}
	}

	for _, c := range []struct {
		name       string
		longResult bool
		trips      int64
	}{
		{"connection and first answer", false, 3},
		{"the same, and a long result", true, 4},
	} {
		// A stall of a whole round trip can raise the count. Nothing can lower it.
		var trips int64
		for delay := 100 * time.Millisecond; delay < time.Second; delay *= 2 {
			address, legs := countingRelay(t, agent.Addr, delay)
			exchange(address, c.longResult)
			trips = legs.Load() / 2
			t.Logf("%s: %d round trips of %v", c.name, trips, 2*delay)
			if trips <= c.trips {
				break
			}
		}
		if trips != c.trips {
			t.Errorf("%s: expected %d round trips, got %d", c.name, c.trips, trips)
		}

		if harness.MeasuresLatency() { // also finds waits for timers
			netdelay.AtMost(t, c.name, float64(c.trips)+0.4, func(roundTrip time.Duration) {
				exchange(netdelay.UDP(t, agent.Addr.String(), roundTrip), c.longResult)
			})
		}
	}
}

// farEnd is a relay's side of the controller or the agent.
type farEnd struct {
	socket *net.UDPConn
	peer   atomic.Pointer[net.UDPAddr]
	legs   atomic.Int64 // one-way trips in the longest chain of datagrams that has reached the peer
}

// countingRelay delays datagrams in each direction. It returns the address to dial, and the number
// of one-way trips that the controller has waited for.
func countingRelay(t *testing.T, to *net.UDPAddr, delay time.Duration) (string, *atomic.Int64) {
	t.Helper()
	var forwarding sync.WaitGroup
	t.Cleanup(forwarding.Wait)

	var controller, agent farEnd
	for _, end := range []*farEnd{&controller, &agent} {
		socket, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = socket.Close() })
		end.socket = socket
	}
	agent.peer.Store(to)

	forwarding.Go(func() { controller.forward(&agent, delay) })
	forwarding.Go(func() { agent.forward(&controller, delay) })
	return controller.socket.LocalAddr().String(), &controller.legs
}

// forward passes on datagrams until the socket is closed. Each is taken to depend on all that its
// sender has received.
func (e *farEnd) forward(to *farEnd, delay time.Duration) {
	type datagram struct {
		data []byte
		legs int64
		due  time.Time
	}
	queue := make(chan datagram, 1<<12)

	go func() { // ends when the socket is closed
		defer close(queue)
		for {
			data := make([]byte, 2048)
			n, from, err := e.socket.ReadFromUDP(data)
			if err != nil {
				return
			}
			if n > 1 { // a single byte is a probe of the port, from another socket
				e.peer.Store(from)
				queue <- datagram{data[:n], e.legs.Load() + 1, time.Now().Add(delay)}
			}
		}
	}()

	for d := range queue {
		time.Sleep(time.Until(d.due)) // the simulated latency
		to.legs.Store(d.legs)
		_, _ = to.socket.WriteToUDP(d.data, to.peer.Load())
	}
}
