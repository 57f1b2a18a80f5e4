package server

import (
	"context"
	"sync"
	"time"

	"volant/controller/server/model"
	"volant/metrics"
)

// revisionCounts keeps the numbers of hosts by revision, because deriving them reads the history of every job.
type revisionCounts struct {
	mu    sync.Mutex
	until time.Time
	all   []metrics.Revision
}

// revisionStaleFactor times the time that counting took is how long its result is used.
const revisionStaleFactor = 20

// revisionMetrics returns the revisions of the jobs that the caller may view.
func (s *Server) revisionMetrics(ctx context.Context) (visible []metrics.Revision, _ error) {
	c := &s.revisions
	c.mu.Lock()
	defer c.mu.Unlock()
	if started := time.Now(); started.After(c.until) {
		var all []metrics.Revision
		for project, j := range s.services.AllJobs {
			history, err := s.history.Revisions(model.Unrestricted(ctx), project, j.Name)
			if err != nil {
				return nil, err
			}
			for _, r := range history.Revisions {
				if len(r.Hosts) > 0 {
					all = append(all, metrics.Revision{Project: project, Job: j.Name, ID: r.ID, Commit: r.Content.Commit, Status: string(r.Status), Hosts: len(r.Hosts)})
				}
			}
		}
		c.all, c.until = all, time.Now().Add(revisionStaleFactor*time.Since(started))
	}
	may := model.PermissionsFrom(ctx)
	for _, r := range c.all {
		if may.May(model.RightView, r.Project, r.Job) {
			visible = append(visible, r)
		}
	}
	return visible, nil
}
