package ui

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/work/review"
	"volant/controller/server/work/runspec"
)

// pause holds all runs, or resumes them.
func (p *jobPages) pause(w http.ResponseWriter, r *http.Request) error {
	if !r.PostForm.Has("hold") && (len(r.PostForm) > 0 || r.URL.RawQuery != "") { // only an empty form resumes without it
		return &statusError{http.StatusBadRequest, model.UserError("The form lacks the field hold. Nothing was changed.")}
	}
	if err := p.Services.Requests.SetPause(r.Context(), r.PostFormValue("hold") != "", r.PostFormValue("reason")); err != nil {
		return err
	}
	return redirect(w, r, "/jobs")
}

// requestPage is a request without a run.
type requestPage struct {
	*model.Request
	Review           *model.Review
	Expected         *review.Expected // nil if it has a plan
	Plan             *planView
	Waves            *wavesView
	NotUndoable      *irreversibleView
	PlanNotice       string
	Leftovers        []model.Leftover
	RollbackWarnings []string
	Waits, Outdated  string
	Closed           bool // its windows
	MayDecide        bool
	Rejects          bool // the reader has chosen Reject
	Actions          workActions
}

func requestID(r *http.Request) int64 { return pathID(r, "request") }

func (p *jobPages) request(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	version, _ := p.History.Changes.Value()
	q, err := p.Services.Requests.Request(ctx, requestID(r))
	if err != nil {
		return err
	}
	if q.Pipeline != "" {
		return redirect(w, r, fmt.Sprintf("/pipelines/%d", q.ID))
	}
	if q.Run != "" {
		return redirect(w, r, "/runs/"+url.PathEscape(q.Run))
	}
	page := &requestPage{
		Request: q, Outdated: p.Services.Requests.Unrunnable(ctx, q), Closed: !q.Rules.InWindow(p.Services.Now()),
		MayDecide: p.Services.Requests.MayDecide(ctx, q), PlanNotice: p.Services.Requests.PlanNotice(ctx, q),
	}
	page.Leftovers = p.Services.Requests.Rollbacks().Leftovers(ctx, q)
	if q.Options.RollsBack() {
		if page.RollbackWarnings, err = p.Services.Requests.Rollbacks().Warnings(ctx, q); err != nil {
			return err
		}
	}
	if page.Waits, err = p.Services.Requests.Waits(ctx, q); err == nil {
		page.Review, err = p.Services.Reviews.Review(ctx, q)
	}
	if err == nil && !q.Options.Planned() && !q.NeedsPlan() {
		page.Expected, err = p.Services.Reviews.Expected(ctx, q)
	}
	if err != nil {
		return err
	}
	page.Actions, page.Rejects = p.requestActions(ctx, page), page.MayDecide && r.URL.Query().Get("action") == "reject"
	if q.Options.Plan != nil {
		report, hidden, err := p.Services.Reviews.ShownPlan(ctx, "", q, true)
		page.Plan, page.Waves, page.NotUndoable = newPlanView(r, report, hidden, err), p.newWavesView(r, q), p.newIrreversibleView(r, q)
		if err := listError(page.Plan.List, page.Waves.List, page.NotUndoable.List); err != nil {
			return err
		}
	}
	return p.show(w, r, http.StatusOK, "request", &Page{Title: q.Job, Section: "runs", Live: "/live", Version: version, Data: page})
}

// decide approves, previews, rejects or cancels a request and shows it again.
func (p *jobPages) decide(w http.ResponseWriter, r *http.Request) error {
	var err error
	id := requestID(r)
	switch r.PathValue("action") {
	case "approve":
		err = p.Services.Reviews.Approve(r.Context(), id, r.PostFormValue("digest"), r.PostFormValue("shown"))
	case "preview":
		var check *model.Request
		if check, err = p.Services.Reviews.RequestPreview(r.Context(), id); err == nil && check.PipelineKind() == model.PipelineSteps {
			id = check.ID // a pipeline makes no prediction, so its own page has the results
		}
	case "reject":
		err = p.Services.Requests.Reject(r.Context(), id, r.PostFormValue("reason"))
	case "cancel":
		err = p.Services.Queue.Cancel(r.Context(), id)
	default:
		err = errNoPage
	}
	switch {
	case errors.As(err, new(model.UserError)):
		return &statusError{http.StatusForbidden, err}
	case err != nil:
		return err
	default:
		return redirect(w, r, fmt.Sprintf("/requests/%d", id))
	}
}

// jobRows lists how a job is defined, as label and value.
func jobRows(j *jobs.Job) ([][2]string, error) {
	d, err := runspec.DefinitionOf(j)
	rows := runspec.Parameters(model.RunSpec{Definition: d, Rules: runspec.RulesOf(j), Options: model.Options{Check: j.Check}})
	rows = append(rows, [2]string{"Runs on a push to", j.Push}, [2]string{"Notification targets", strings.Join(j.Notify, ", ")})
	return slices.DeleteFunc(rows, func(row [2]string) bool { return row[1] == "" }), err
}
