package wire

// JobRun identifies a run of a server's job. An agent starts none of its sub-tasks while a task of
// another run of that job is in progress, unless the server lets the two run side by side.
type JobRun struct {
	Job string `cbor:"1,keyasint" json:"job"` // the same for all runs of the job, on all servers
	// ID is random, because the numbers of requests repeat after a database was restored.
	ID      string `cbor:"2,keyasint" json:"id"`
	Request int64  `cbor:"3,keyasint" json:"request"`
	// Beside has the requests of the job that were running when this one started, such as slices.
	Beside []int64 `cbor:"4,keyasint,omitempty" json:"beside,omitempty"`
	// Undo says that the run does not wait. An undo stops the tasks of the run that it reverts.
	Undo bool `cbor:"5,keyasint,omitempty" json:"undo,omitempty"`
}

// Bounds of a JobRun.
const (
	MaxJobRunText = 128  // bytes of Job and of ID
	MaxBeside     = 4096 // requests
)

// Valid reports whether the fields are within their bounds.
func (r *JobRun) Valid() bool {
	return len(r.Job) <= MaxJobRunText && len(r.ID) <= MaxJobRunText && len(r.Beside) <= MaxBeside
}
