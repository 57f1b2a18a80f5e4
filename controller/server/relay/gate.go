package relay

import (
	"net/netip"
	"sync"
	"time"
)

// gate limits how many clients are in one stage of connecting. Two rules keep slow clients from
// locking out the others: a place is lost after the lease, and half of the places are reserved for
// sources that have none.
type gate struct {
	places int
	lease  time.Duration

	mu    sync.Mutex
	taken int
	from  map[netip.Prefix]int // the places of each source
}

func newGate(places int, lease time.Duration) *gate {
	return &gate{places: places, lease: lease, from: map[netip.Prefix]int{}}
}

// enter takes a place if there is one. leave returns it, and may be called after the lease.
func (g *gate) enter(addr netip.Addr) (leave func(), ok bool) {
	source := sourceOf(addr)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.taken >= g.limit(source) {
		return nil, false
	}
	g.taken++
	g.from[source]++
	release := sync.OnceFunc(func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.taken--
		if g.from[source]--; g.from[source] == 0 {
			delete(g.from, source)
		}
	})
	expiry := time.AfterFunc(g.lease, release)
	return func() { expiry.Stop(); release() }, true
}

// hasRoom reports whether enter would succeed now.
func (g *gate) hasRoom(addr netip.Addr) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.taken < g.limit(sourceOf(addr))
}

// limit returns how many taken places keep a source out. The caller holds mu.
func (g *gate) limit(source netip.Prefix) int {
	if g.from[source] > 0 {
		return g.places / 2
	}
	return g.places
}

// sourceOf returns an IPv4 address, or the /64 of an IPv6 address, all of which one host can use.
func sourceOf(addr netip.Addr) netip.Prefix {
	addr = addr.Unmap()
	source, _ := addr.Prefix(min(addr.BitLen(), 64)) // the length is valid
	return source
}

// addressOf returns the address of ip:port, or the zero address.
func addressOf(from string) netip.Addr {
	at, _ := netip.ParseAddrPort(from)
	return at.Addr()
}
