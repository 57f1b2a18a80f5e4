package ui

import (
	"context"
	"slices"
	"strings"
	"sync"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/status/runindex"
)

// revisionView is a revision on the page of a job or, if Job is set, of a host.
type revisionView struct {
	*revision.Revision
	Project string
	Job     string // PROJECT/JOB
	Values  string // see revisionValues
	// RollbackOf is the job, if the reader may roll it back to the revision.
	RollbackOf string
	// Current says that it is rejected and has the project's present files.
	// Partial says that the page's host is among Incomplete.
	Current, Partial bool
}

// Name returns the commit of the revision, or its ID in a directory project.
func (v revisionView) Name() string {
	if len(v.Content.Commit) < len(v.ID) {
		return v.ID
	}
	return v.Content.Commit[:len(v.ID)]
}

var revisionLabels = map[revision.Status]statusLabel{
	revision.Candidate:  {"waits", "Candidate"},
	revision.Released:   {"ok", "Released"},
	revision.Superseded: {"none", "Superseded"},
	revision.Rejected:   {"failed", "Rejected"},
}

// Label returns the status of the revision.
func (v revisionView) Label() statusLabel { return revisionLabels[v.Status] }

// Rejected reports whether the revision failed a gate, was undone or was rolled back.
func (v revisionView) Rejected() bool { return v.Status == revision.Rejected }

// jobRevisions returns the revisions of a job that are current, run on a host, or are kept
// releases.
func (p *jobPages) jobRevisions(ctx context.Context, project, job string) (views []revisionView, _ error) {
	history, err := p.History.PresentRevisions(ctx, project, job)
	if len(history.Revisions) == 0 {
		return nil, err
	}
	content := sync.OnceValue(func() model.Content { // a directory has to be read
		c, _, _ := p.Services.Projects.Content(p.Services.Projects.Get(project)) // without it, no revision is current
		return c
	})
	var targets []revision.Release
	if p.Services.Projects.Commit(project) != "" && p.Services.Requests.MayRun(ctx, project, job) {
		targets = history.Targets()
	}
	for _, r := range history.All() {
		v := revisionView{Revision: r, Project: project, Current: r.Status == revision.Rejected && r.Content == content()}
		release := history.ReleaseOf(r)
		if slices.Contains(targets, release) {
			v.RollbackOf = job
		}
		// A directory project cannot return to an earlier release.
		keptInGit := release.Revision != nil && r.Content.Commit != ""
		if v.Current || len(r.Hosts) > 0 || r.Status == revision.Released || keptInGit {
			v.Values = p.revisionValues(ctx, history, r.ID)
			views = append(views, v)
		}
	}
	return views, nil
}

// releaseNote is History.ReleaseNote for the request of a run. A plan without changes stands for the request that it is for.
func (p *runPages) releaseNote(ctx context.Context, q *model.Request) string {
	if q.Options.PlanFor != 0 && (q.Converges() || q.Options.Rollback != nil) {
		planned, err := p.Services.Requests.Request(ctx, q.Options.PlanFor)
		if err == nil && planned.Run == q.Run {
			q = planned
		}
	}
	return p.noteOnRelease(ctx, q)
}

// noteOnRelease says what a request has released, and which hosts a rollback did not reach.
func (p *views) noteOnRelease(ctx context.Context, q *model.Request) string {
	unreached, _ := p.Services.Requests.Rollbacks().UnreachedNote(ctx, q) // a run is also shown without the database
	return strings.TrimSpace(p.History.ReleaseNote(ctx, q) + " " + unreached)
}

// pendingInPlan returns the pending hosts of the plan that a request has applied as a whole.
func (p *runPages) pendingInPlan(ctx context.Context, q *model.Request) []string {
	if !q.ReleasesToLaterHosts() || q.Options.Plan == nil || q.Options.Plan.Run == q.Run {
		return nil
	}
	report, err := p.Services.Requests.PlanOf(ctx, q)
	if err != nil { // the plan's own page shows it
		return nil
	}
	return report.Pending
}

// hostRevisions returns the revision that each of the server's jobs has applied to a host.
func (p *fleetPages) hostRevisions(ctx context.Context, h *runindex.Host) (views []revisionView, _ error) {
	for _, j := range h.Jobs {
		project, job, _ := strings.Cut(j.Job, "/")
		history, err := p.History.RevisionsOn(ctx, project, job, h.Name)
		if err != nil {
			return nil, err
		}
		r := history.ByID(history.Hosts[h.Name].Revision)
		if r != nil {
			views = append(views, revisionView{Revision: r, Project: project, Job: j.Job, Values: p.revisionValues(ctx, history, r.ID), Partial: history.Hosts[h.Name].Incomplete})
		}
	}
	return views, nil
}
