package undo

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"volant/hostagent/undo/resource"
	"volant/internal/testkit/cputime"
)

// changeTextFiles makes a run that rewrites configuration files, in tasks of some size.
func (h *host) changeTextFiles(count, perTask int) {
	settings := ""
	for i := range 100 {
		settings += fmt.Sprintf("option_%d = /srv/app/%[1]d # a setting\n", i)
	}
	text := func(version int) string {
		return settings + fmt.Sprintln("timeout:", version)
	}
	name := func(i int) string { return fmt.Sprintf("conf/%d/%d.conf", i%20, i) }
	for i := range count {
		h.put(name(i), text(1))
	}
	for first := 0; first < count; first += perTask {
		r := h.recorder()
		for i := first; i < min(first+perTask, count); i++ {
			r.Describe(h.Context(), resource.File(h.path(name(i))))
			h.put(name(i), text(2))
		}
		r.End(h.Context())
	}
}

// BenchmarkUndoOfTextFiles reports the CPU time of a run's saving, and of its undo.
func BenchmarkUndoOfTextFiles(b *testing.B) {
	for _, c := range []struct{ files, perTask int }{{500, 500}, {5000, 5000}, {500, 1}, {5000, 1}} {
		b.Run(fmt.Sprintf("%d in tasks of %d", c.files, c.perTask), func(b *testing.B) {
			var run, undo time.Duration
			for b.Loop() {
				h := newHost(b)
				start := cputime.Used(b)
				h.changeTextFiles(c.files, c.perTask)
				changed := cputime.Used(b)
				if reply := attempt("run", "undo", h); !strings.HasSuffix(h.summary(reply), " restored") {
					b.Fatalf("expected restored files, got %.200s", h.summary(reply))
				}
				run, undo = run+changed-start, undo+cputime.Used(b)-changed
			}
			b.ReportMetric(run.Seconds()/float64(b.N), "run-cpu-s")
			b.ReportMetric(undo.Seconds()/float64(b.N), "undo-cpu-s")
		})
	}
}
