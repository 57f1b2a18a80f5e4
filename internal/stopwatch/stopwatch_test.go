package stopwatch

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func pass(seconds time.Duration) {
	time.Sleep(seconds * time.Second) // the clock of synctest
}

func wantTimes(t *testing.T, w *Watch, want map[Key]time.Duration) {
	t.Helper()
	got := map[Key]time.Duration{}
	for _, i := range w.Take() {
		if i.Time != 0 {
			got[i.Key] = i.Time / time.Second
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("seconds (-want +got):\n%s", diff)
	}
}

func TestEachMomentCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, w := Start(t.Context(), Task)
		pass(1)
		outer := Begin(ctx, Filter, "a")
		pass(2)
		inner := w.Begin(Lookup, "b")
		w.Relabel(Filter, PythonFilter)
		w.Relabel(Lookup, PythonLookup)
		w.Explain("why")
		pass(4)
		outer.End() // out of order, as concurrent spans end
		pass(8)
		b := Key{Kind: PythonLookup, Name: "b", Reason: "why"}
		wantTimes(t, w, map[Key]time.Duration{{Kind: Task}: 1, {Kind: Filter, Name: "a"}: 2, b: 12})
		pass(16)
		inner.End()
		inner.End()
		pass(32)
		wantTimes(t, w, map[Key]time.Duration{{Kind: Task}: 32, b: 16})
	})
}

func TestSplitShortensPartsThatAreTooLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, w := Start(t.Context(), Task)
		module, program := Key{Kind: Module}, Key{Kind: Program}
		s := w.Begin(Network, "")
		pass(4)
		s.Split([]Item{{Key: module, Time: time.Second}})
		wantTimes(t, w, map[Key]time.Duration{module: 1, {Kind: Network}: 3})
		s = w.Begin(Network, "")
		pass(4)
		s.Split([]Item{{Key: module, Time: 1 << 62}, {Key: program, Time: 1 << 62}})
		wantTimes(t, w, map[Key]time.Duration{module: 2, program: 2})
	})
}

func TestSharedSpanTakesOnlyFromThoseThatMayWaitForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, run := Start(t.Context(), Wait)
		_, task := Start(ctx, Template)
		pass(1)
		end := run.BeginShared(PythonStart, "")
		pass(2)
		end()
		pass(4)
		wantTimes(t, run, map[Key]time.Duration{{Kind: Wait}: 7})
		wantTimes(t, task, map[Key]time.Duration{{Kind: Template}: 5, {Kind: PythonStart}: 2})
	})
}

func TestItemsAreBounded(t *testing.T) {
	_, w := Start(t.Context(), Agent)
	for i := range 10 * maxItems {
		w.Begin(Program, strconv.Itoa(i)).End()
	}
	items, calls := w.Take(), int64(0)
	for _, i := range items {
		calls += i.Calls
	}
	if len(items) > maxItems+2 || calls != 10*maxItems {
		t.Errorf("%d items with %d calls, expected about %d with %d", len(items), calls, maxItems, 10*maxItems)
	}
}

func TestWithoutAWatchNothingIsAllocated(t *testing.T) {
	ctx := t.Context()
	if n := testing.AllocsPerRun(10, func() { Begin(ctx, Filter, "a").End(); From(ctx).BeginShared(Load, "")() }); n != 0 {
		t.Errorf("%v allocations, expected none", n)
	}
}
