package outbound

// Progress is how far the jobs of a host's enrollment link are on that host. The agent opens a
// stream with an empty line, and the relay writes a Progress there whenever it changes, up to
// a final one.
type Progress struct {
	State ProgressState `json:"state"`
	Job   string        `json:"job,omitempty"` // that the state is about, as PROJECT/JOB; all of them if Converged
	Run   string        `json:"run,omitempty"`
	Why   string        `json:"why,omitempty"` // the host is Pending or Queued, or waiting is Impossible
}

// ProgressState is the state of a Progress.
type ProgressState string

// The states.
const (
	Pending    ProgressState = "pending"
	Queued     ProgressState = "queued" // its run has been requested, and has not started
	Running    ProgressState = "running"
	Converged  ProgressState = "converged"
	Failed     ProgressState = "failed"     // and the server will not try again by itself
	Impossible ProgressState = "impossible" // there is nothing to wait for
)

// Final reports whether no other Progress follows.
func (p Progress) Final() bool {
	return p.State == Converged || p.State == Failed || p.State == Impossible
}
