package main

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	// collectorSlack is how much garbage may pile up besides the usual share. Most runs end
	// before the first collection.
	collectorSlack = 64 << 20
	// smallestHeap is the size at which Go collects for the first time, at 100 percent.
	smallestHeap = 4 << 20
	// largeHeap is from where the collector may not let as much again pile up: a
	// run with so much has thousands of hosts, and memory matters more than a few
	// seconds of it.
	largeHeap      = 192 << 20
	largePercent   = 40
	collectorLooks = 2 * time.Second
	// Between two looks, less than quietBytes or a thirty-second of the live heap is no
	// burst: that much is allocated to keep thousands of links alive. After a burst
	// memory is given back to the system from worthGiving on.
	quietBytes  = 4 << 20
	worthGiving = 64 << 20
)

// heapState is what the collector is steered by, in bytes.
type heapState struct {
	live      uint64 // marked by the last collection
	held      uint64 // of the heap, used or not, and not given back to the system
	allocated uint64 // since the process began
}

// percent is how much garbage may pile up over what lives.
func (h heapState) percent() int {
	if h.live > largeHeap {
		return largePercent
	}
	return 100 + int(100*collectorSlack/max(h.live, smallestHeap))
}

// gives tells whether memory is to be given back: what a burst of connections
// needed is over and would be kept for as long as the run lasts.
func (h heapState) gives(before heapState) bool {
	return h.allocated-before.allocated < max(quietBytes, h.live/32) && h.held > h.live+worthGiving
}

// collect steers the garbage collector until the function it returns is called. GOGC in the
// environment has precedence.
func collect() (stop func()) {
	ctx, stop := context.WithCancel(context.Background())
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(heapState{}.percent())
		steerAfterCollection(ctx)
	}
	go giveBack(ctx) // ends with ctx
	return stop
}

// steerAfterCollection sets the collector's percentage after each collection, until ctx ends.
func steerAfterCollection(ctx context.Context) {
	runtime.AddCleanup(new(*byte), func(ctx context.Context) {
		if ctx.Err() == nil {
			debug.SetGCPercent(readHeap().percent())
			steerAfterCollection(ctx)
		}
	}, ctx)
}

// giveBack returns memory to the system after bursts, until ctx ends.
func giveBack(ctx context.Context) {
	var before heapState
	var given uint64
	for ticks := time.Tick(collectorLooks); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		now := readHeap()
		// Again only after as much was allocated as made it worth it.
		if now.gives(before) && now.allocated-given > worthGiving {
			debug.FreeOSMemory()
			now = readHeap()
			given = now.allocated
		}
		before = now
	}
}

func readHeap() heapState {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/gc/heap/allocs:bytes"},
	}
	metrics.Read(s)
	n := func(i int) uint64 { return s[i].Value.Uint64() }
	return heapState{live: n(0), held: n(1) + n(2) + n(3), allocated: n(4)}
}
