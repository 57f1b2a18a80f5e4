package observe

import (
	"maps"
	"slices"
)

// listen reads events at once while a window is open, because a writer is best identified while it
// runs. Otherwise they wait in the kernel.
func (w *watch) listen() {
	conn, err := w.file.SyscallConn()
	if err != nil {
		return
	}
	for range w.wake {
		if conn.Read(func(uintptr) bool { return !w.hear() }) != nil {
			return
		}
	}
}

// hear reads the events if a window is open, and reports whether one is.
func (w *watch) hear() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.attended() {
		return false
	}
	if w.drain() {
		for _, s := range w.spans {
			s.visit.check()
			s.window.hurry()
		}
	}
	return true
}

func (w *watch) attended() bool {
	w.spans = slices.DeleteFunc(w.spans, func(s *span) bool { return s.ended.Load() })
	return len(w.spans) > 0
}

// attend identifies the writers of events until the span ends. That is worth an effort only if its
// changes can be restorable.
func (w *watch) attend(s *span, restorable bool) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.attended() {
		w.stopIdentifying()
		w.writers = writers{since: sinceBoot()}
		clear(w.foreign)
		if restorable && w.source == (fanotify{}) {
			w.writers.lineage = openLineage()
		} else if restorable {
			w.alibi = w.newAlibi(w.writers.since)
		}
	}
	w.spans = append(w.spans, s)
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// leave is called after a span has ended.
func (w *watch) leave() {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.attended() {
		w.stopIdentifying()
	}
}

func (w *watch) stopIdentifying() {
	if w.alibi != nil {
		w.alibi.timer.Stop()
	}
	w.writers.lineage.close()
	w.writers.lineage, w.alibi = nil, nil
}

// foreigners returns the paths that other processes changed since the first open window began.
func (w *watch) foreigners() map[string]string {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drain()
	if w.alibi != nil && w.alibi.last.program && len(w.alibi.changed) > 0 {
		w.judge()
	}
	return maps.Clone(w.foreign)
}
