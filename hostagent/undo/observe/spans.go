package observe

import (
	"maps"
	"slices"

	"volant/internal/wait"
)

// listen reads events at once while a window is open, because a writer is best identified while it
// runs. Otherwise they wait in the kernel.
func (w *watch) listen() {
	conn, err := w.file.SyscallConn()
	if err != nil {
		return
	}
	for range w.wake {
		if conn.Read(func(uintptr) bool { return !w.readIfOpen() }) != nil {
			return
		}
	}
}

// readIfOpen reads the events if a window is open, and reports whether one is.
func (w *watch) readIfOpen() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.hasOpenSpan() {
		return false
	}
	if w.drain() {
		for _, s := range w.spans {
			s.visit.check()
			s.window.reportSoon()
		}
	}
	return true
}

func (w *watch) hasOpenSpan() bool {
	w.spans = slices.DeleteFunc(w.spans, func(s *span) bool { return s.ended.Load() })
	return len(w.spans) > 0
}

// addSpan starts to identify the writers of events, until the span ends. It makes the extra effort only if
// the span's changes can be restored.
func (w *watch) addSpan(s *span, restorable bool) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.hasOpenSpan() {
		w.stopIdentifying()
		w.writers = writers{since: sinceBoot()}
		clear(w.foreign)
		clear(w.unidentified)
		if restorable && w.source == (fanotify{}) {
			w.writers.lineage = openLineage()
		} else if restorable {
			w.inference = w.newInference(w.writers.since)
		}
	}
	w.spans = append(w.spans, s)
	wait.Signal(w.wake)
}

// leave is called after a span has ended.
func (w *watch) leave() {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.hasOpenSpan() {
		w.stopIdentifying()
	}
}

func (w *watch) stopIdentifying() {
	if w.inference != nil {
		w.inference.timer.Stop()
	}
	w.writers.lineage.close()
	w.writers.lineage, w.inference = nil, nil
}

// foreignChanges returns the paths that other processes changed since the first open window began.
func (w *watch) foreignChanges() map[string]string {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drain()
	if w.inference != nil && w.inference.last.program && len(w.inference.changed) > 0 {
		w.judge()
	}
	return maps.Clone(w.foreign)
}
