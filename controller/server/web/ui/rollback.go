package ui

import (
	"errors"
	"fmt"
	"net/http"

	"volant/controller/server/model"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
)

// rollbackPage asks for the confirmation of a rollback.
type rollbackPage struct {
	Project, Job string
	Spec         *model.RunSpec // nil if the job cannot be rolled back
	Revisions    []revisionView // the target, and those that it replaces
	Options      requests.RollbackOptions
	Rules        model.Rules
	Reason       string
	Refusal      string
	Paused       *model.Pause
	Warnings     []string
	Shown        string // see requests.Preview

	Open, Admin, Plans, Converges, Drains bool
}

func (p *jobPages) rollbackPageOf(r *http.Request, to string) (*rollbackPage, error) {
	ctx := r.Context()
	page := &rollbackPage{Project: r.PathValue("project"), Job: r.PathValue("job")}
	j, err := p.Services.Projects.VisibleJob(ctx, page.Project, page.Job)
	if err != nil {
		return nil, err
	}
	if !p.Services.Requests.MayRun(ctx, page.Project, page.Job) {
		page.Refusal = "A rollback requires the right to run the job. Ask an administrator for access."
		return page, nil
	}
	s, err := p.Services.Requests.Rollbacks().RollbackSpec(ctx, page.Project, page.Job, to)
	var preview *requests.Preview
	if err == nil {
		preview, err = p.Services.Requests.Rollbacks().Preview(ctx, s)
	}
	if page.Refusal = model.Refusal(err); page.Refusal != "" {
		return page, nil
	}
	if err != nil {
		return nil, err
	}

	history, err := p.History.Revisions(ctx, page.Project, page.Job)
	if err != nil {
		return nil, err
	}
	ids := []string{s.Options.Rollback.Revision}
	for _, replaced := range s.Options.Rollback.Replaces {
		ids = append(ids, replaced.ID)
	}
	for _, id := range ids {
		if found := history.ByID(id); found != nil {
			page.Revisions = append(page.Revisions, revisionView{Revision: found, Project: page.Project})
		}
	}

	if page.Warnings, err = p.Services.Requests.Rollbacks().RollbackWarnings(ctx, s); err != nil {
		return nil, err
	}
	page.Spec = &s
	page.Shown = preview.Shown
	page.Rules = runspec.RulesOf(j)
	page.Plans = j.Plan || j.Rollout != nil
	page.Converges = j.Converge.On
	page.Drains = preview.Spec.Definition.Drain != "" // of the release, which j may have lost
	page.Open = page.Rules.InWindow(p.Services.Now())
	page.Admin = isAdmin(ctx)
	page.Paused, err = p.Services.DB.Pause(ctx)
	return page, err
}

func (p *jobPages) showRollback(w http.ResponseWriter, r *http.Request, status int, page *rollbackPage) error {
	return p.show(w, r, status, "rollback", &Page{Title: "Roll back " + page.Job, Section: "jobs", Data: page})
}

func (p *jobPages) rollbackForm(w http.ResponseWriter, r *http.Request) error {
	page, err := p.rollbackPageOf(r, r.URL.Query().Get("to"))
	if err != nil {
		return err
	}
	return p.showRollback(w, r, http.StatusOK, page)
}

func (p *jobPages) rollBack(w http.ResponseWriter, r *http.Request) error {
	form, project, job := r.PostForm, r.PathValue("project"), r.PathValue("job")
	if err := p.Services.Requests.RequireOnJob(r.Context(), model.RightRun, project, job); err != nil {
		return err
	}
	if form.Get("to") == "" || form.Get("shown") == "" { // a partial form starts nothing
		return &statusError{http.StatusBadRequest, errIncompleteForm}
	}

	o := requests.RollbackOptions{Force: form.Get("anyway") != "", RunOnce: form.Get("run_once") != "", Shown: form.Get("shown")}
	o.SkipUnreachable = form.Get("skip_unreachable") != ""
	o.NoDrain = form.Get("no_drain") != ""
	q, refusal := p.Services.Requests.Rollbacks().RollBack(r.Context(), project, job, form.Get("to"), o, form.Get("reason"))
	if refusal == nil {
		return redirect(w, r, fmt.Sprintf("/requests/%d", q.ID))
	}
	if !errors.As(refusal, new(*model.PreviewError)) { // only then is the page out of date
		return refusal
	}

	page, err := p.rollbackPageOf(r, form.Get("to"))
	if err != nil {
		return err
	}
	page.Options = o
	page.Reason = form.Get("reason")
	page.Refusal = refusal.Error()
	return p.showRollback(w, r, http.StatusUnprocessableEntity, page)
}
