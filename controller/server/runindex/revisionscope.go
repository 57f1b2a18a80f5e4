package runindex

import (
	"context"

	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/store"
)

// The runs of a job decide which revisions are released and rejected, and what one host runs does
// not depend on the others. So a question about one host, or about none, does not read them all.

// RevisionsOn is Revisions with only one host. It lacks the candidates and the superseded revisions
// that the host does not run, and the Events and FullRuns that only concern other hosts.
func (h *History) RevisionsOn(ctx context.Context, project, job, host string) (revision.History, error) {
	return h.revisionsOf(ctx, project, job, revisionScope{limited: true, host: host})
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
}

func (s revisionScope) isEmpty() bool { return s.limited && s.host == "" }

func (s revisionScope) has(host string) bool { return !s.limited || host == s.host }

// formerHosts returns the hosts in the scope that have left PROJECT/JOB.
func (s revisionScope) formerHosts(ctx context.Context, db store.Reader, job string) (map[string]bool, error) {
	if !s.limited {
		return db.FormerHosts(ctx, job)
	}
	if s.isEmpty() {
		return nil, nil
	}
	return db.FormerHost(ctx, job, s.host)
}

// namesInScope is namesOf, but it may leave out the hosts that are not in the reader's scope.
func (r *revisionReader) namesInScope(ctx context.Context, run *store.IndexedRun) (map[int]string, error) {
	if !r.scope.limited || r.sets[run.HostSet] != nil {
		return r.namesOf(ctx, run)
	}
	return r.db.HostSetName(ctx, run.HostSet, r.scope.host)
}
