package ui

import (
	"context"
	"net/http"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

// shownUnconfirmed bounds the jobs in the notice of a restore.
const shownUnconfirmed = 20

// restoreNotice lists the jobs whose release awaits confirmation after a restore.
type restoreNotice struct {
	Jobs excerpt[unconfirmedJob]
	Back string // the page's address
}

type unconfirmedJob struct {
	model.Failure
	Released *revisionView // nil if the job has no release
	May      bool          // the reader may confirm it
}

// restoreNotice makes a notice of the failures of the kind restore, and returns the others.
func (p *views) restoreNotice(ctx context.Context, failures []model.Failure, back string) (_ restoreNotice, others []model.Failure, _ error) {
	var unconfirmed []unconfirmedJob
	for _, f := range failures {
		if f.Kind == model.FailureRestore {
			unconfirmed = append(unconfirmed, unconfirmedJob{Failure: f})
		} else {
			others = append(others, f)
		}
	}

	notice := restoreNotice{Jobs: firstOf(unconfirmed, shownUnconfirmed), Back: back}
	for i := range notice.Jobs.Shown {
		j := &notice.Jobs.Shown[i]
		history, err := p.History.Revisions(ctx, j.Project, j.Job)
		if err != nil {
			return notice, nil, err
		}
		if history.Released != nil {
			j.Released = &revisionView{Revision: history.Released}
		}
		j.May = p.Services.Reconciler.RequireConfirm(ctx, j.Project, j.Job) == nil
	}
	return notice, others, nil
}

// confirmRelease confirms the release of a job after a restore.
func (p *jobPages) confirmRelease(w http.ResponseWriter, r *http.Request) error {
	err := p.Services.Reconciler.ConfirmRelease(r.Context(), r.PathValue("project"), r.PathValue("job"), r.PostForm.Get("reason"))
	if err != nil {
		return err
	}
	return redirect(w, r, auth.Local(r.PostForm.Get("back")))
}
