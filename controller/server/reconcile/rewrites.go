package reconcile

import (
	"context"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/requests"
	"volant/controller/server/revision"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
)

// maxRewritingRequests bounds the requests after a rollback that may end its leftovers.
const maxRewritingRequests = 100

// rewrittenFiles returns, by host, the files that were replaced after the request of a rollback, by
// runs that are neither rejected nor undone. The stored leftovers keep those, since an undo may
// bring them back.
func (e *evidence) rewrittenFiles(ctx context.Context, db *store.DB, h *runindex.History, rollback int64) (map[string][]string, error) {
	after := &model.Request{ID: rollback, RunSpec: model.RunSpec{Project: e.project, Job: e.job.Name}}
	later, err := db.ChangingRequestsAfter(ctx, after, maxRewritingRequests)
	if err != nil {
		return nil, err
	}

	files := map[string][]string{}
	undone := map[string][]string{}
	for _, q := range slices.Backward(later) {
		if q.State.Open() {
			continue
		}
		rewrites, err := e.memory.rewritesOf(ctx, h, q.Run)
		if err != nil {
			return nil, err
		}
		for run, hosts := range rewrites.Reversed {
			undone[run] = append(undone[run], hosts...)
		}

		r := e.history.ByID(revision.ID(q.RunSpec))
		isRejected := r != nil && r.Status == revision.Rejected
		if isRejected || !q.Options.RunsJob() {
			continue
		}
		for host, names := range rewrites.Files {
			if !slices.Contains(undone[q.Run], host) {
				files[host] = append(files[host], names...)
			}
		}
	}
	return files, nil
}

// rewritesOf reads the record of a finished run only once.
func (m *jobMemory) rewritesOf(ctx context.Context, h *runindex.History, run string) (requests.Rewrites, error) {
	if rewrites, known := m.rewrites[run]; known {
		return rewrites, nil
	}
	rewrites, err := requests.ReadRewrites(ctx, h, run)
	if err != nil {
		return rewrites, err
	}
	if m.rewrites == nil {
		m.rewrites = map[string]requests.Rewrites{}
	}
	m.rewrites[run] = rewrites
	return rewrites, nil
}

// withoutNames removes some names from store.Leftovers.Names.
func withoutNames(list string, names []string) string {
	kept := slices.DeleteFunc(strings.Split(list, ", "), func(name string) bool { return slices.Contains(names, name) })
	return strings.Join(kept, ", ")
}
