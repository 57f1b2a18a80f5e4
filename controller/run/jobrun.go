package run

import (
	"encoding/json"
	"fmt"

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
