package executor

import (
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/runindex"
)

// Remediates reports whether a run of a finding's job on this server can resolve it.
func (e *Executor) Remediates(f *runindex.Finding) bool {
	project, name, _ := strings.Cut(f.Job, "/")
	j, err := e.Projects.Job(project, name)
	return err == nil && !j.Check && f.State != model.HostUnreachable
}
