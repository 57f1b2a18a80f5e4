package link

import (
	"errors"
	"maps"
	"net"
	"slices"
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
	latest      []byte                // datagram of the agent
	blocked     map[connectionID]bool // has every ID that was seen
	wg          sync.WaitGroup
}

// connectionID follows the first byte of a QUIC packet with a short header.
type connectionID [8]byte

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
	r := &relay{front: front, back: back, blocked: map[connectionID]bool{}}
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
			if r.passes(buf[:n]) && !r.deaf.Load() {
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
			if err == nil && peer != nil && r.passes(buf[:n]) && !r.mute.Load() {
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

// passes notes the connection of a datagram, and reports whether the datagram is passed on.
func (r *relay) passes(datagram []byte) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if hasShortHeader := len(datagram) > len(connectionID{}) && datagram[0]&0x80 == 0; hasShortHeader {
		id := connectionID(datagram[1:])
		if r.blocked[id] {
			return false
		}
		r.blocked[id] = false
	}
	return !r.cut.Load() && r.fits(len(datagram))
}

// reconnected reports whether a connection is in use that began after the last cutUntilDialled.
func (r *relay) reconnected() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.cut.Load() && slices.Contains(slices.Collect(maps.Values(r.blocked)), false)
}

// cutUntilDialled cuts the relay until the controller has noticed and dials anew. The earlier
// connections stay cut, since one that recovered would make the new one needless.
func (r *relay) cutUntilDialled() {
	before := r.dials.Load()
	r.cut.Store(true)
	r.wg.Go(func() { // ends with the next call, or soon
		testwait.Poll(time.Minute, func() bool { return r.dials.Load() != before })
		r.mu.Lock()
		defer r.mu.Unlock()
		for id := range r.blocked {
			r.blocked[id] = true
		}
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
