package python

import _ "embed"

//go:embed memory.py
var memorySource string

// tuneAfter is the number of runs after which a server begins to use memory.py. That costs
// tens of milliseconds once, which a server with few runs would not get back.
const tuneAfter = 16

// countRun counts a run in a general server, and tunes the server when that is due.
func (s *server) countRun() {
	if s.runs.Add(1) != tuneAfter {
		return
	}
	_ = s.send(&spawnRequest{Tune: memorySource}) // the next run notices a server that has ended
	s.preloads.renew()
}
