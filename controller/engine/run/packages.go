package run

import (
	"context"
	"path/filepath"

	"volant/controller/change/plan"
	"volant/controller/change/versions"
	"volant/controller/engine/task"
)

// Packages is what the runs of one command share about the tasks of apt and dnf.
type Packages = task.Packages

// NewPackages is task.NewPackages.
func NewPackages(project plan.Project, downloads int, handover *versions.Handover) *Packages {
	return task.NewPackages(project, downloads, handover)
}

// beginPackages starts to record the versions. end removes the stores on the hosts, except after
// the check of an apply, whose run needs them.
func (r *Prepared) beginPackages(ctx context.Context, tr *links) (end func(succeeded bool)) {
	q := &r.request
	if q.Packages != nil && q.Packages.Versions != nil && !q.Check {
		q.Packages.Versions.Record(q.RecordVersions)
	}
	return func(succeeded bool) {
		runFollows := q.Check && q.Hold != nil && ctx.Err() == nil
		if q.Packages.HasStores() && !runFollows {
			q.Packages.Release(ctx, tr, succeeded && !q.Check)
		}
	}
}

// ReleasePackages removes the stores after the check of an apply that does not run on its hosts.
// A rollout keeps its downloads.
func (r *Prepared) ReleasePackages(ctx context.Context) {
	p, q := r.project, &r.request
	if !q.Packages.HasStores() {
		return
	}
	tr, err := p.acquireLinks(filepath.Dir(p.Absolute(q.Playbooks[0])), r.journal)
	if err != nil {
		return // the stores expire
	}
	defer p.releaseLinks(ctx, tr)
	q.Packages.Release(ctx, tr, false)
}
