package runindex

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/store"
)

// appliedRequest is a request that has started, with what was derived from it.
type appliedRequest struct {
	*model.Request
	revision string
	// run and hosts are set for a finished repair or convergence run. From then on, nothing
	// changes.
	run   *store.IndexedRun
	hosts map[int]string // by place
}

func newAppliedRequest(q *model.Request) *appliedRequest {
	return &appliedRequest{Request: q, revision: revision.ID(q.RunSpec)}
}

// revisionCache has the finished repairs and convergence runs that the journal of each job does not
// cover yet. A converging job has hundreds of them, and its revisions are read in every pass.
// The zero value is ready.
type revisionCache struct {
	byJob sync.Map // of map[int64]*appliedRequest, which is not modified
	specs sync.Map // by job, the store.Specs of the other requests that were read last
}

// appliedRequests returns the requests of store.Reader.AppliedRequestIDs, the newest first.
func (c *revisionCache) appliedRequests(ctx context.Context, db store.Reader, project, job string, from int64) ([]*appliedRequest, error) {
	ids, err := db.AppliedRequestIDs(ctx, project, job, from, maxRevisionRequests)
	if err != nil {
		return nil, err
	}

	value, _ := c.byJob.Load(project + "/" + job)
	cached, _ := value.(map[int64]*appliedRequest)
	var list []*appliedRequest
	var missing []int64
	for _, id := range ids {
		if cached[id] == nil {
			missing = append(missing, id)
		} else {
			list = append(list, cached[id])
		}
	}

	value, _ = c.specs.Load(project + "/" + job)
	known, _ := value.(store.Specs)
	read, specs, err := db.RereadRequests(ctx, missing, known)
	c.specs.Store(project+"/"+job, specs)
	for _, q := range read {
		if !q.Started.IsZero() { // it may have been queued again meanwhile
			list = append(list, newAppliedRequest(q))
		}
	}
	slices.SortFunc(list, func(a, b *appliedRequest) int { return cmp.Compare(b.ID, a.ID) })
	return list, err
}

// keep replaces the cached requests of PROJECT/JOB.
func (c *revisionCache) keep(name string, requests []*appliedRequest) {
	final := map[int64]*appliedRequest{}
	for _, q := range requests {
		if q.run != nil {
			final[q.ID] = q
		}
	}
	c.byJob.Store(name, final)
}
