package plugins

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// screen notes what a feed shows.
type screen struct {
	mu    sync.Mutex
	lines []string
}

func (s *screen) write(line string) func() {
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.lines = append(s.lines, line)
	}
}

func (s *screen) want(t *testing.T, lines ...string) {
	t.Helper()
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.lines, lines) {
		t.Fatalf("shown: %q, want %q", s.lines, lines)
	}
}

// TestFeedHoldsOutputForCallbacks: the output that follows an event waits until the callbacks have handled it, for at
// most two seconds.
func TestFeedHoldsOutputForCallbacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, s := newFeed(false), &screen{}
		go f.show() // ends with lost
		f.hold(s.write("PLAY"))
		f.add([]byte("1"), nil)
		f.hold(s.write("TASK"))
		s.want(t, "PLAY")
		time.Sleep(maxLoad - time.Millisecond) // loading the callbacks takes just under the limit
		f.finished(0)
		s.want(t, "PLAY")
		if got := string(f.next()); got != "1" {
			t.Fatalf("sent %q", got)
		}
		f.finished(1)
		s.want(t, "PLAY", "TASK")

		f.add([]byte("2"), nil)
		f.hold(s.write("late"))
		f.insert(1, s.write("of 2"))
		s.want(t, "PLAY", "TASK", "of 2")
		f.next()
		f.finished(2)

		f.add([]byte("3"), nil) // takes long
		f.hold(s.write("ok"))
		time.Sleep(maxLag - time.Millisecond) // the callback lags by just under the limit
		s.want(t, "PLAY", "TASK", "of 2", "late")
		time.Sleep(time.Millisecond) // the lag reaches the limit
		s.want(t, "PLAY", "TASK", "of 2", "late", "ok")
		f.lost()
		synctest.Wait()
	})
}

// TestFeedKeepsOrderOfPrintingCallbacks checks that the lines of a callback that loads and
// works slowly come before what followed their event.
func TestFeedKeepsOrderOfPrintingCallbacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, s := newFeed(true), &screen{}
		go f.show() // ends with lost
		f.add([]byte("1"), nil)
		f.hold(s.write("ok"))
		time.Sleep(2 * maxLoad) // the callbacks load slowly
		f.finished(0)
		f.next()
		time.Sleep(2 * maxLag) // and work slowly
		f.insert(0, s.write("of 1"))
		f.finished(1)
		s.want(t, "of 1", "ok")

		f.add([]byte("2"), nil)
		f.hold(s.write("RECAP"))
		time.Sleep(maxLagPrinting) // a callback hangs
		s.want(t, "of 1", "ok", "RECAP")
		f.lost()
		synctest.Wait()
	})
}

// TestFeedBlocksOnlyWhenFull: events wait for the callbacks only when the buffer is full, and the feed reports how
// long they waited.
func TestFeedBlocksOnlyWhenFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFeed(false)
		half := make([]byte, maxKept/2)
		begin := time.Now()
		f.add(half, nil)
		f.add(half, nil)
		if time.Since(begin) != 0 {
			t.Fatal("there was room")
		}
		f.next()
		time.AfterFunc(3*time.Second, func() { f.finished(1) })
		f.add(half, nil)
		if waited := f.close(); waited != 3*time.Second {
			t.Fatalf("waited %s", waited)
		}
	})
}

// TestFeedFlushesAfterProcessExits: when the process exits, its pending output is written without it, in order.
func TestFeedFlushesAfterProcessExits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, s := newFeed(false), &screen{}
		go f.show() // ends with lost
		for _, line := range []string{"1", "2", "3"} {
			f.add([]byte(line), s.write(line))
		}
		f.next()
		f.finished(1)
		f.next()
		f.lost()
		f.add(nil, s.write("4"))
		f.hold(s.write("5"))
		if f.next() != nil {
			t.Error("there is something left to send")
		}
		s.want(t, "2", "3", "4", "5")
	})
}
