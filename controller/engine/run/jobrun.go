package run

import (
	"encoding/json"
	"fmt"

	"volant/controller/engine/resume/journal"
	"volant/controller/project/usererr"
	"volant/internal/jobenv"
	"volant/wire"
)

// jobRun returns what a server has said about the run's job, or nil for a run without one.
func (p *Project) jobRun() (*wire.JobRun, error) {
	text, _ := p.Getenv(jobenv.JobRun)
	if text == "" {
		return nil, nil
	}
	run := new(wire.JobRun)
	if err := json.Unmarshal([]byte(text), run); err != nil || !run.Valid() {
		return nil, fmt.Errorf("%s does not describe the run of a job; only volant serve sets this variable", jobenv.JobRun)
	}
	return run, nil
}

// ofJob refuses to resume the run of a server's job. The server's queue would not know of it, and
// could start the job's next run between two of its tasks.
func ofJob(name string) error {
	if !journal.OfJob(name) {
		return nil
	}
	return &usererr.Error{
		Msg:  fmt.Sprintf("Run %s cannot be resumed, because a server started it and could not keep it apart from the other runs of its job.", name),
		Help: "Run the job again on the server.",
	}
}
