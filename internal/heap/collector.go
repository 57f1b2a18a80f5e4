// Package heap tunes the garbage collector of a process that works on many hosts.
package heap

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

const (
	// collectorSlack is how much garbage may accumulate in addition to the usual share. Most runs
	// end before the first collection.
	collectorSlack = 64 << 20
	// smallestHeap is the size at which Go collects for the first time, at 100 percent.
	smallestHeap = 4 << 20
	// largeHeap is the size above which the heap may no longer double between collections. Such a
	// run has thousands of hosts, and memory matters more than a few seconds of CPU time.
	largeHeap         = 192 << 20
	largePercent      = 40
	collectorInterval = 2 * time.Second
	// While the heap grows towards an expected size, it is checked more often. The cleanup that
	// follows a collection comes too late in a busy process.
	growthInterval = 50 * time.Millisecond
	growthDuration = time.Minute
	// Allocating less than quietBytes or 1/32 of the live heap between two checks is not a burst:
	// keeping thousands of links alive takes that much. After a burst, memory is returned to the
	// system if more than minRelease bytes are unused.
	quietBytes = 4 << 20
	minRelease = 64 << 20
)

// heapState holds the measurements by which the collector is tuned, in bytes.
type heapState struct {
	live      uint64 // marked by the last collection
	held      uint64 // of the heap, used or not, and not given back to the system
	allocated uint64 // since the process began
	roots     uint64 // stacks and global variables, of which the percentage is taken too
}

// steering is the state of Steer.
var steering struct {
	sync.Mutex                 // guards what follows, and the collector's percentage
	ctx        context.Context // ends with Steer; nil: the percentage is left alone
	expected   uint64          // see Expect
	percent    int             // as last set
	// highest is the largest size that a large heap was allowed since memory was last given back.
	// Collecting below it would cost time and not lower the peak.
	highest uint64
}

// percent returns the collector's percentage for a heap that will grow to expected.
func (h heapState) percent(expected uint64) int {
	live := max(h.live, smallestHeap)
	usual := largePercent
	if live <= largeHeap {
		usual = 100 + int(100*collectorSlack/live)
	}
	return max(usual, int(100*(max(expected, live)-live)/(live+h.roots)))
}

// shouldRelease reports whether memory should be returned to the system. After a burst of connections, it
// would otherwise be held until the run ends.
func (h heapState) shouldRelease(before heapState) bool {
	return h.allocated-before.allocated < max(quietBytes, h.live/32) && h.held > h.live+minRelease
}

// Steer tunes the garbage collector until the function it returns is called. GOGC in the
// environment has precedence.
func Steer() (stop func()) {
	ctx, stop := context.WithCancel(context.Background())
	if os.Getenv("GOGC") == "" {
		steering.Lock()
		defer steering.Unlock()
		steering.ctx, steering.expected, steering.highest, steering.percent = ctx, 0, 0, heapState{}.percent(0)
		debug.SetGCPercent(steering.percent)
		steerAfterCollection(ctx)
	}
	go releaseMemory(ctx) // ends with ctx
	return stop
}

// Expect announces that the heap is about to grow to size bytes. Collecting before that would cost
// time and not lower the peak. It does nothing without Steer.
func Expect(size uint64) {
	steering.Lock()
	defer steering.Unlock()
	if steering.ctx != nil && size > 0 {
		steering.expected = size
		go steerGrowth(steering.ctx) // ends after growthDuration
	}
}

func steerGrowth(ctx context.Context) {
	for end := time.Now().Add(growthDuration); ctx.Err() == nil && time.Now().Before(end); time.Sleep(growthInterval) {
		steer(ctx)
	}
	steering.Lock()
	steering.expected = 0
	steering.Unlock()
	steer(ctx)
}

// steer sets the collector's percentage for the heap as it is now, unless ctx has ended.
func steer(ctx context.Context) {
	steering.Lock()
	defer steering.Unlock()
	h := readHeap()
	if h.live > largeHeap {
		steering.highest = max(steering.highest, h.live+(h.live+h.roots)*largePercent/100)
	}
	if p := h.percent(max(steering.expected, steering.highest)); p != steering.percent && ctx.Err() == nil { // setting it stops all goroutines
		steering.percent = p
		debug.SetGCPercent(p)
	}
}

// steerAfterCollection calls steer after each collection, until ctx ends.
func steerAfterCollection(ctx context.Context) {
	runtime.AddCleanup(new(*byte), func(ctx context.Context) {
		if ctx.Err() == nil {
			steer(ctx)
			steerAfterCollection(ctx)
		}
	}, ctx)
}

// releaseMemory returns memory to the system after bursts, until ctx ends.
func releaseMemory(ctx context.Context) {
	var before heapState
	var given uint64
	for ticks := time.Tick(collectorInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		now := readHeap()
		// Release memory again only after enough new allocations.
		if now.shouldRelease(before) && now.allocated-given > minRelease {
			steering.Lock()
			steering.highest = 0
			steering.Unlock()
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
		{Name: "/gc/scan/stack:bytes"},
		{Name: "/gc/scan/globals:bytes"},
	}
	metrics.Read(s)
	n := func(i int) uint64 { return s[i].Value.Uint64() }
	return heapState{live: n(0), held: n(1) + n(2) + n(3), allocated: n(4), roots: n(5) + n(6)}
}

// ManyLinks is the smallest number of QUIC connections for which tuning the heap pays.
const ManyLinks = 2000
