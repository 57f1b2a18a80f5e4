package executor

import (
	"crypto/rand"
	"encoding/json"

	"volant/controller/server/model"
	"volant/internal/jobenv"
	"volant/wire"
)

// JobRunEnviron returns the variable by which agents keep a run apart from the other runs of its
// job. scope is from WatchScope, and running are the requests beside which it was admitted. Ad hoc
// commands neither wait nor block.
func JobRunEnviron(q *model.Request, scope string, running []*model.Request) []string {
	if q.Options.Command != nil {
		return nil
	}

	run := wire.JobRun{Job: scope, ID: rand.Text(), Request: q.ID, Undo: q.Options.Undo != nil}
	for _, other := range running {
		if other.FullName() == q.FullName() && len(run.Beside) < wire.MaxBeside {
			run.Beside = append(run.Beside, other.ID)
		}
	}
	text, _ := json.Marshal(run) // it has only plain fields
	return []string{jobenv.JobRun + "=" + string(text)}
}
