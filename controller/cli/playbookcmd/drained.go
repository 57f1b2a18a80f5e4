package playbookcmd

import (
	"path/filepath"

	"volant/controller/engine/run"
	"volant/controller/report/record"
	"volant/internal/jobenv"
)

// leftDrained returns the hosts that earlier runs with the same inventory have left drained.
func (p *runner) leftDrained(r *run.Request) []string {
	if r.Health.Drain == "" || r.Check {
		return nil
	}
	if names, ok := p.Getenv(jobenv.Drained); ok {
		return jobenv.HostNames(names)
	}

	dir := record.Dir(filepath.Join(p.StateDir(), "records"))
	// A resumed run must take its hosts in the same order as before, so only older runs count.
	return dir.LeftDrained(p.recording.ID(), func(s *record.Summary) bool { return p.sameInventory(s, r) })
}
