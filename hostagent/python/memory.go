package python

import _ "embed"

//go:embed memory.py
var memorySource string

// A server begins to use memory.py after so many runs. Moving the heap pays off only over
// many runs, so a server that ends with the playbook waits longer.
const (
	tuneAfter           = 16
	tuneShortLivedAfter = 128
)

// countRun counts a run in a general server, and tunes the server when that is due.
func (s *server) countRun(resident bool) {
	due := int64(tuneShortLivedAfter)
	if resident {
		due = tuneAfter
	}
	if s.runs.Add(1) != due {
		return
	}
	_ = s.send(&spawnRequest{Tune: memorySource}) // the next run notices a server that has ended
	s.preloads.renew()
}
