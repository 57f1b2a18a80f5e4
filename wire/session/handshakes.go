package session

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// Bounds on peers that have not proved a key yet. A packet from an unknown address costs a
// look-up. Beyond retryThreshold connections a second, an address has to answer a Retry before
// a handshake begins, and nothing is stored for it until then.
const (
	retryThreshold = 32  // handshakes in a second before new addresses have to answer a Retry
	maxHalfOpen    = 512 // unfinished handshakes of all addresses
	maxHalfOpen1   = 64  // of one address, behind which many controllers may be
)

// handshakes counts the unfinished handshakes and refuses too many.
type handshakes struct {
	admit func(netip.Addr) (done func(), ok bool) // if set, it replaces maxHalfOpen1

	mu     sync.Mutex // guards what follows
	half   int
	from   map[netip.Addr]int
	second int64 // the second that starts refers to
	starts int
	// refused counts the handshakes that were refused.
	refused uint64
}

// halfOpen is one unfinished handshake.
type halfOpen struct {
	d    *handshakes
	addr netip.Addr
	done func() // from admit, or nil
	once sync.Once
}

type halfOpenKey struct{}

// needsRetry reports whether an address has to answer a Retry first. It is called for every
// first packet, so it only counts.
func (d *handshakes) needsRetry(net.Addr) bool {
	now := time.Now().Unix()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.second != now {
		d.second, d.starts = now, 0
	}
	d.starts++
	return d.starts > retryThreshold || d.half > retryThreshold
}

var errTooMany = errors.New("too many concurrent handshakes")

// begin counts a handshake that begins, or refuses it. The handshake counts as finished
// when ctx ends, or when handshakeDone gets the context that begin returns.
func (d *handshakes) begin(ctx context.Context, info *quic.ClientInfo) (context.Context, error) {
	h := &halfOpen{d: d}
	if udp, ok := info.RemoteAddr.(*net.UDPAddr); ok {
		h.addr = udp.AddrPort().Addr().Unmap()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	ok := d.half < maxHalfOpen
	if d.admit == nil {
		ok = ok && d.from[h.addr] < maxHalfOpen1
	} else if ok {
		h.done, ok = d.admit(h.addr)
	}
	if !ok {
		d.refused++
		return nil, errTooMany
	}
	if d.from == nil {
		d.from = map[netip.Addr]int{}
	}
	d.half++
	d.from[h.addr]++
	context.AfterFunc(ctx, h.over)
	return context.WithValue(ctx, halfOpenKey{}, h), nil
}

// over stops counting the handshake.
func (h *halfOpen) over() {
	h.once.Do(func() {
		if h.done != nil {
			h.done()
		}
		h.d.mu.Lock()
		defer h.d.mu.Unlock()
		h.d.half--
		if h.d.from[h.addr]--; h.d.from[h.addr] <= 0 {
			delete(h.d.from, h.addr)
		}
	})
}

// handshakeDone records that the peer of a connection has proved its key.
func handshakeDone(ctx context.Context) {
	if h, ok := ctx.Value(halfOpenKey{}).(*halfOpen); ok {
		h.over()
	}
}
