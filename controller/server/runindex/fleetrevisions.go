package runindex

import (
	"context"
	"slices"
	"sync"

	"volant/controller/server/revision"
)

// fleetRevisions caches the results of RevisionsIn for as long as their Fleet is cached.
type fleetRevisions struct {
	mu    sync.Mutex
	byJob map[string]revision.History
}

// RevisionsIn returns the Revisions and Events of PresentRevisions, with the revisions limited to
// the hosts of the caller's fleet. The result is shared and must not be modified.
func (h *History) RevisionsIn(ctx context.Context, f *Fleet, project, job string) (revision.History, error) {
	name := project + "/" + job
	f.revisions.mu.Lock()
	defer f.revisions.mu.Unlock()
	if history, ok := f.revisions.byJob[name]; ok {
		return history, nil
	}

	history, err := h.PresentRevisions(ctx, project, job)
	if err != nil {
		return history, err
	}
	included := make(map[string]bool, len(f.cells[name]))
	for _, c := range f.cells[name] {
		included[f.listed[c>>8].name] = true
	}
	excluded := func(host string) bool { return !included[host] }
	for _, r := range history.Revisions {
		r.Hosts = slices.DeleteFunc(r.Hosts, excluded)
		r.Incomplete = slices.DeleteFunc(r.Incomplete, excluded)
	}
	f.revisions.byJob[name] = revision.History{Revisions: history.Revisions, Events: history.Events}
	return f.revisions.byJob[name], nil
}
