package runindex

import (
	"context"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/internal/panics"
)

// fleetRevisions caches the results of RevisionsIn for as long as their Fleet is cached.
type fleetRevisions struct {
	byJob sync.Map // of *jobRevisions
}

// jobRevisions has the result for one job, once it has been read.
type jobRevisions struct {
	mu      sync.Mutex
	history *revision.History
}

// RevisionsIn returns the Revisions and Events of PresentRevisions, with the revisions limited to
// the hosts of the caller's fleet. The result is shared and must not be modified.
func (h *History) RevisionsIn(ctx context.Context, f *Fleet, project, job string) (revision.History, error) {
	name := project + "/" + job
	value, _ := f.revisions.byJob.LoadOrStore(name, &jobRevisions{})
	cached, _ := value.(*jobRevisions)
	cached.mu.Lock()
	defer cached.mu.Unlock()
	if cached.history != nil {
		return *cached.history, nil
	}

	history, err := h.sharedRevisions(ctx, project, job)
	if err != nil {
		return history, err
	}
	included := make(map[string]bool, len(f.cells[name]))
	for _, c := range f.cells[name] {
		included[f.listed[c>>8].name] = true
	}
	excluded := func(host string) bool { return !included[host] }
	cached.history = &revision.History{Events: history.Events}
	for _, shared := range history.Revisions {
		r := *shared
		r.Hosts = slices.DeleteFunc(slices.Clone(r.Hosts), excluded)
		r.Incomplete = slices.DeleteFunc(slices.Clone(r.Incomplete), excluded)
		cached.history.Revisions = append(cached.history.Revisions, &r)
	}
	return *cached.history, nil
}

// sharedRevisions returns the Revisions and Events of PresentRevisions. They are the same for all
// who may view the job, and must not be modified.
func (h *History) sharedRevisions(ctx context.Context, project, job string) (revision.History, error) {
	if !model.PermissionsFrom(ctx).May(model.RightView, project, job) {
		return revision.History{}, nil
	}
	stored, _ := h.fleet.revisions.LoadOrStore(project+"/"+job, &shownRevisions{})
	shown, _ := stored.(*shownRevisions)
	return shown.get(model.Unrestricted(ctx), h, project, job)
}

// parallelJobs leaves one of the connections of SQLite to other readers.
const parallelJobs = 3

// LoadRevisions reads the results of RevisionsIn for some jobs side by side. Each takes time in
// proportion to its hosts. The jobs are given as PROJECT/JOB.
func (h *History) LoadRevisions(ctx context.Context, f *Fleet, jobs []string) error {
	var work errgroup.Group
	work.SetLimit(parallelJobs)
	for _, name := range jobs {
		project, job, _ := strings.Cut(name, "/")
		work.Go(func() error {
			return panics.Catch(func() error {
				_, err := h.RevisionsIn(ctx, f, project, job)
				return err
			})
		})
	}
	return work.Wait()
}
