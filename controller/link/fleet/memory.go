package fleet

import "volant/internal/heap"

const (
	// manyFrom is the number of hosts from which the controller's work matters more than one host's latency.
	manyFrom = 8
	// sampledLinks is how many connections are made before the size of the heap is estimated.
	sampledLinks = 500
	// heapPerLink is the heap that a QUIC link takes in the end, with its share of garbage.
	heapPerLink = 56 << 10
)

// Expect announces how many hosts are about to be used.
func (f *Fleet) Expect(hosts int) {
	f.expected.Store(int64(hosts))
	if hosts >= manyFrom && !f.cfg.NoFastPaths {
		f.many.Store(true)
	}
}

// manyHosts reports whether the fast paths apply that pay only if hosts have results in common.
func (f *Fleet) manyHosts() bool { return f.many.Load() }

// prepareHeap counts a new connection. The first ones tell which share of the hosts needs a
// QUIC link of its own: those of the pool and the relay do not.
func (f *Fleet) prepareHeap(c *conn) {
	if c.udp != nil {
		f.overUDP.Add(1)
	}
	if f.connected.Add(1) != sampledLinks {
		return
	}
	if links := f.expected.Load() * f.overUDP.Load() / sampledLinks; links >= heap.ManyLinks {
		heap.Expect(uint64(links * heapPerLink))
	}
}
