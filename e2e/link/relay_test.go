package link

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"volant/internal/testkit/testwait"
)

// relay passes datagrams between a controller and an agent until it is cut.
type relay struct {
	front, back *net.UDPConn // the controller's side, the agent's side
	cut         atomic.Bool  // nothing passes
	mute        atomic.Bool  // nothing comes back from the agent
	deaf        atomic.Bool  // nothing reaches the agent
	dials       atomic.Int32 // packets of the controller that begin a connection
	width       atomic.Int64 // bytes of the largest datagram that passes, 0: any
	mu          sync.Mutex   // guards what follows
	peer        *net.UDPAddr
	latest      []byte // datagram of the agent
	wg          sync.WaitGroup
}

func newRelay(t testing.TB, agent *net.UDPAddr) *relay {
	t.Helper()
	front, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	back, err := net.DialUDP("udp4", nil, agent)
	if err != nil {
		t.Fatal(err)
	}
	r := &relay{front: front, back: back}
	r.wg.Go(func() { // ends when front is closed
		buf := make([]byte, 65536)
		for {
			n, from, err := front.ReadFromUDP(buf)
			if err != nil {
				return
			}
			if n <= 1 { // the controller tests from another socket whether the port is open
				continue
			}
			if buf[0]&0xb0 == 0x80 { // a long header of the type Initial
				r.dials.Add(1)
			}
			r.mu.Lock()
			r.peer = from
			r.mu.Unlock()
			if !r.cut.Load() && !r.deaf.Load() && r.fits(n) {
				_, _ = back.Write(buf[:n])
			}
		}
	})
	r.wg.Go(func() { // ends when back is closed
		buf := make([]byte, 65536)
		for {
			n, err := back.Read(buf)
			if errors.Is(err, net.ErrClosed) {
				return
			}
			r.mu.Lock()
			peer := r.peer
			r.latest = append(r.latest[:0], buf[:n]...)
			r.mu.Unlock()
			if err == nil && peer != nil && !r.cut.Load() && !r.mute.Load() && r.fits(n) {
				_, _ = front.WriteToUDP(buf[:n], peer)
			}
		}
	})
	t.Cleanup(func() {
		if err := errors.Join(front.Close(), back.Close()); err != nil {
			t.Error(err)
		}
		r.wg.Wait()
	})
	return r
}

// cutUntilDialled cuts the relay until the controller has noticed and dials anew,
// and so long that what it has given up cannot come back.
func (r *relay) cutUntilDialled() {
	before := r.dials.Load()
	r.cut.Store(true)
	r.wg.Go(func() { // ends with the next call, or soon
		testwait.Poll(time.Minute, func() bool { return r.dials.Load() != before })
		time.Sleep(time.Second) // the remaining duration of the fault
		r.cut.Store(false)
	})
}

// stray passes on what the agent sent last, again, whatever is cut.
func (r *relay) stray() {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, _ = r.front.WriteToUDP(r.latest, r.peer)
}

func (r *relay) fits(n int) bool { w := r.width.Load(); return w == 0 || int64(n) <= w }

func (r *relay) addr() string { return r.front.LocalAddr().String() }
