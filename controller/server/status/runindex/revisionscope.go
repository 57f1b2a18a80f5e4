package runindex

import (
	"context"
	"maps"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
)

// The runs of a job decide which revisions are released and rejected, and what one host runs does
// not depend on the others. So a question about one host, or about none, does not read them all.

// RevisionsOn is Revisions with only one host. It lacks the candidates and the superseded revisions
// that the host does not run, and the Events and FullRuns that only concern other hosts.
func (h *History) RevisionsOn(ctx context.Context, project, job, host string) (revision.History, error) {
	return h.revisionsOf(ctx, project, job, revisionScope{limited: true, host: host})
}

// maxScope bounds the hosts of RevisionsAmong. For more, it takes less time to read all.
const maxScope = 1000

// RevisionsAmong is RevisionsOn for several hosts. It may have the others too.
func (h *History) RevisionsAmong(ctx context.Context, project, job string, hosts []string) (revision.History, error) {
	if len(hosts) > maxScope {
		return h.Revisions(ctx, project, job)
	}
	ids, err := h.db.HostIDs(model.Unrestricted(ctx), hosts)
	if err != nil {
		return revision.History{}, err
	}
	return h.revisionsOf(ctx, project, job, revisionScope{limited: true, names: setOf(hosts), byID: ids, ids: amongHosts(ids)})
}

// RevisionVerdicts is RevisionsOn without any host: the released revision and the rejected ones.
func (h *History) RevisionVerdicts(ctx context.Context, project, job string) (revision.History, error) {
	return h.revisionsOf(ctx, project, job, revisionScope{limited: true})
}

func (h *History) revisionsOf(ctx context.Context, project, job string, s revisionScope) (revision.History, error) {
	if !model.PermissionsFrom(ctx).May(model.RightView, project, job) {
		return revision.History{}, nil
	}
	history, _, err := h.revisions.read(model.Unrestricted(ctx), h.db.Reader, project, job, s) // all that is read belongs to the job
	return history, err
}

// revisionScope selects the hosts whose revisions are derived. The zero value has all.
type revisionScope struct {
	limited bool
	host    string // the only one, or "" for none

	// These replace host in the scope of a run.
	names map[string]bool
	byID  map[int64]string
	ids   store.Among

	basis *revisionBasis // if it is set, the reading fills it
}

// scopeOfHosts returns the scope of some hosts, which are given by their ids.
func scopeOfHosts(hosts map[int64]string) revisionScope {
	return revisionScope{limited: true, names: setOf(slices.Collect(maps.Values(hosts))), byID: hosts, ids: amongHosts(hosts)}
}

func (s revisionScope) isEmpty() bool { return s.limited && s.host == "" && len(s.ids) == 0 }

func (s revisionScope) has(host string) bool {
	return !s.limited || s.names[host] || (s.host != "" && host == s.host)
}

// formerHosts returns the hosts in the scope that have left PROJECT/JOB.
func (s revisionScope) formerHosts(ctx context.Context, db store.Reader, job string) (map[string]bool, error) {
	switch {
	case s.isEmpty():
		return nil, nil
	case s.host != "":
		return db.FormerHost(ctx, job, s.host)
	}
	return db.FormerHostsAmong(ctx, job, s.ids)
}

// namesInScope is namesOf, but it may leave out the hosts that are not in the reader's scope.
func (r *revisionReader) namesInScope(ctx context.Context, run *store.IndexedRun) (map[int]string, error) {
	switch {
	case !r.scope.limited, r.sets[run.HostSet] != nil:
		return r.namesOf(ctx, run)
	case r.scope.host != "":
		return r.db.HostSetName(ctx, run.HostSet, r.scope.host)
	}
	if r.setsInScope[run.HostSet] == nil {
		places, err := r.db.HostSetPlaces(ctx, run.HostSet, r.scope.ids)
		if err != nil {
			return nil, err
		}
		names := make(map[int]string, len(places))
		for place, id := range places {
			names[place] = r.scope.byID[id]
		}
		r.setsInScope[run.HostSet] = names
	}
	return r.setsInScope[run.HostSet], nil
}
