package runindex

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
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
	// These grow with the hosts of a job, and most reads find them unchanged.
	journals sync.Map // by job, the store.StoredJournal that was read last
	sets     sync.Map // by job, the namedSets of the last read with all hosts
}

// namedSets has the names of the hosts of sets, by digest and place. The digest stands for the
// names themselves, whereas a new index gives the sets other IDs.
type namedSets map[string]map[int]string

// add adds a set, unless its names are not those of the digest, as when the index was rebuilt
// between two queries.
func (s namedSets) add(digest string, byPlace map[int]string) {
	names := make([]string, len(byPlace))
	for place := range names {
		names[place] = byPlace[place]
	}
	if store.Digest(names...) == digest {
		s[digest] = byPlace
	}
}

// knownSets returns the sets of PROJECT/JOB, which must not be modified.
func (c *revisionCache) knownSets(name string) namedSets {
	value, _ := c.sets.Load(name)
	sets, _ := value.(namedSets)
	return sets
}

// journal returns the stored journal of a job, which must not be modified.
func (c *revisionCache) journal(ctx context.Context, db store.Reader, project, job string) (revision.Journal, error) {
	value, _ := c.journals.Load(project + "/" + job)
	known, _ := value.(store.StoredJournal)
	stored, err := db.RevisionJournal(ctx, project, job, known)
	c.journals.Store(project+"/"+job, stored)
	return stored.Journal, err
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
