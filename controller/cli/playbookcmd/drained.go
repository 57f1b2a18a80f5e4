package playbookcmd

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/record"
	"volant/controller/run"
	"volant/internal/jobenv"
)

// maxDrainingRuns bounds the records that leftDrained reads to their end.
const maxDrainingRuns = 100

// leftDrained returns the hosts that earlier runs with the same inventory have left drained.
func (p *runner) leftDrained(r *run.Request) []string {
	if r.Health.Drain == "" || r.Check {
		return nil
	}
	if names, ok := p.Getenv(jobenv.Drained); ok {
		return strings.FieldsFunc(names, func(c rune) bool { return c == '\n' })
	}

	dir := record.Dir(filepath.Join(p.StateDir(), "records"))
	ids, _ := dir.IDs() // without records, no host is known to be drained
	// A resumed run must take its hosts in the same order as before, so only older runs count.
	ids = ids[slices.Index(ids, p.recording.ID())+1:]
	drained, read := map[string]bool{}, 0
	for _, id := range ids {
		s, err := dir.Summary(id)
		if err != nil || s.Hosts == nil || !record.IsID(id) {
			continue
		}
		if time.Since(s.Begun) > record.DueWithin || read == maxDrainingRuns {
			break
		}
		if s.Drain == "" || s.Check || !p.sameInventory(s, r) {
			continue
		}
		read++
		lines, _ := record.ReadHealth(s.Path) // the start of a damaged record still counts
		older := record.DrainStates(lines)
		maps.Copy(older, drained)
		drained = older
	}
	maps.DeleteFunc(drained, func(_ string, still bool) bool { return !still })
	return slices.Sorted(maps.Keys(drained))
}
