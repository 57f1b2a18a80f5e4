package watch

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/mounts"
)

// timing has the delays of a Watcher.
type timing struct {
	quiet   time.Duration // without events, before a resource is read
	longest time.Duration // from the first event, if they do not stop
	gather  time.Duration // between two reads of events
	// Each reading of a changed resource is charged cost. Once the charges exceed the elapsed time by burst,
	// readings are delayed, and the cost doubles up to maxBackoff.
	cost, burst time.Duration
}

var defaultTiming = timing{
	quiet: 500 * time.Millisecond, longest: 2 * time.Second, gather: 100 * time.Millisecond,
	cost: 5 * time.Second, burst: 200 * time.Second,
}

const maxBackoff = 10 * time.Minute

// schedule says when an entry is read.
type schedule struct {
	due     time.Time // zero if nothing is pending
	first   time.Time // of the pending events
	changed time.Time // first, of the events that last changed the state
	allowed time.Time // the earliest next reading after an event
	cost    time.Duration
	retry   time.Duration // the last delay after a failure
}

// postpone notes an event, and reports whether the entry is backing off.
func (s *schedule) postpone(now time.Time, t timing) bool {
	if s.first.IsZero() {
		s.first = now
	}
	s.due = now.Add(min(t.quiet, max(s.first.Add(t.longest).Sub(now), 0)))
	if s.allowed.After(s.due) {
		s.due = s.allowed
		return true
	}
	return false
}

// charge accounts for a reading. Each MiB that was hashed costs another tenth.
func (s *schedule) charge(now time.Time, hashed int64, t timing) {
	if s.allowed.After(s.first.Add(t.longest)) {
		s.cost = min(2*max(s.cost, t.cost), maxBackoff)
	} else {
		s.cost = t.cost
	}
	if floor := now.Add(-t.burst); s.allowed.Before(floor) {
		s.allowed = floor
	}
	s.allowed = s.allowed.Add(min(s.cost+time.Duration(hashed>>20)*t.cost/10, maxBackoff))
}

// Run watches until ctx ends, and then releases everything. Call it once.
func (w *Watcher) Run(ctx context.Context) {
	var listeners sync.WaitGroup
	var stopListening context.CancelFunc
	// A mount causes no event of inotify. Without /proc the descriptor is -1, which poll ignores.
	table, _ := unix.Open(mounts.Table, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	defer func() {
		if stopListening != nil {
			stopListening()
		}
		listeners.Wait()
		w.turn <- struct{}{}
		defer w.unlock()
		w.closed = true
		_, _, _ = unix.Close(table), unix.Close(w.notifier.fd), w.wake.Close()
	}()
	defer context.AfterFunc(ctx, w.interrupt)()
	for mounted := true; ctx.Err() == nil && w.lock(ctx) == nil; {
		w.wakeups++
		if mounted {
			w.notifier.readMounts()
		}
		events := w.collect()
		next := w.compareDue(ctx)
		if units := w.notifier.units; units && stopListening == nil {
			listening, stop := context.WithCancel(ctx)
			stopListening = stop
			listeners.Go(func() { w.listen(listening) })
		} else if !units && stopListening != nil {
			stopListening()
			stopListening = nil
		}
		//nolint:gosec // descriptors fit
		fds := []unix.PollFd{{Fd: int32(w.wake.Fd()), Events: unix.POLLIN}, {Fd: int32(table), Events: unix.POLLPRI}, {Fd: int32(w.notifier.fd), Events: unix.POLLIN}}
		gather := w.timing.gather
		w.unlock()
		if events { // meanwhile the kernel merges repeated events
			select {
			case <-time.After(gather):
			case <-ctx.Done():
			}
		}
		timeout := -1
		if !next.IsZero() {
			timeout = int(max(time.Until(next).Milliseconds()+1, 0))
		}
		_, _ = unix.Poll(fds, timeout) // an interrupted wait is repeated
		if fds[0].Revents != 0 {
			_, _ = w.wake.Read(make([]byte, 8))
		}
		mounted = fds[1].Revents != 0
	}
}

func (w *Watcher) interrupt() {
	_, _ = w.wake.Write(binary.NativeEndian.AppendUint64(nil, 1)) // fails after Run has returned
}

// collect schedules the entries that had events, and reports whether there were any events.
func (w *Watcher) collect() bool {
	n := w.notifier
	events := n.read()
	w.mu.Lock()
	for unit := range w.signals {
		n.hit(n.bus, unit)
		events = true
	}
	clear(w.signals)
	w.mu.Unlock()
	if !n.anyHit {
		return events
	}
	now, released := time.Now(), false
	for _, s := range w.sets {
		for _, e := range s.Entries {
			if (n.overflow || slices.ContainsFunc(e.marks, n.wasHit)) && e.postpone(now, w.timing) {
				// It will be read anyway, so its writes need not wake the process until then.
				count := len(e.marks)
				e.marks = slices.DeleteFunc(e.marks, func(m *mark) bool { return m.source.file })
				released = released || len(e.marks) < count
			}
		}
	}
	if n.overflow || w.store != nil && n.wasHit(w.store) {
		w.load()
		released = true
	}
	if released {
		w.sweep()
	}
	n.nextRound()
	return events
}

// compareDue reads the entries that are due, and returns when the next one is, or the zero time.
func (w *Watcher) compareDue(ctx context.Context) (next time.Time) {
	var p *pass
	now := time.Now()
	for _, s := range w.sets {
		var further, modified bool
		for _, e := range s.Entries {
			if !e.due.IsZero() && !e.due.After(now) && ctx.Err() == nil {
				if p == nil {
					p = w.newPass(false)
				}
				last, reason := e.Last, e.Reason
				p.compare(ctx, e)
				further = further || e.Last != last && last != digest{}
				modified = modified || e.Last != last || e.Reason != reason
			}
			if !e.due.IsZero() && (next.IsZero() || e.due.Before(next)) {
				next = e.due
			}
		}
		if modified && ctx.Err() == nil {
			s.renumber(further)
			w.save(s)
			w.publish(s.Key, now)
		}
	}
	if p != nil {
		p.end()
		w.expire()
		w.sweep()
	}
	return next
}

// sweep ends the watches that no entry needs.
func (w *Watcher) sweep() {
	w.notifier.sweep(func(keep func(...*mark)) {
		if w.store != nil {
			keep(w.store)
		}
		for _, s := range w.sets {
			for _, e := range s.Entries {
				keep(e.marks...)
			}
		}
	})
}
