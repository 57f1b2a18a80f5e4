package projects

import (
	"context"
	"strings"

	"volant/controller/server/model"
)

// Unconfirmed returns a failure for each job that can change hosts, and whose release awaits
// confirmation after a restore.
func (m *Manager) Unconfirmed(ctx context.Context) (failures []model.Failure, _ error) {
	names, err := m.DB.UnconfirmedReleases(ctx)
	if len(names) == 0 {
		return nil, err
	}
	at, err := m.DB.LatestRestore(ctx)
	if err != nil {
		return nil, err
	}

	for _, name := range names {
		project, job, _ := strings.Cut(name, "/")
		j, err := m.Job(project, job)
		if err == nil && !j.Check && j.Adhoc == nil {
			failures = append(failures, model.Failure{Project: project, Job: job, Kind: model.FailureRestore, Message: model.RestoreAdvice, Since: at})
		}
	}
	return failures, nil
}
