package ui

import (
	"context"
	"fmt"
	"net/url"
	"strconv"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/requests"
)

// workActions is the data of the template "workactions", which gives these actions one name and
// one place on the pages of runs, requests and pipelines. Each is the address of the action, or ""
// if the reader cannot take it now.
type workActions struct {
	Approve  string
	Reviewed url.Values // the fields that say what Approve is for
	Reject   string     // the page that asks for a reason
	Cancel   string
	// ConfirmsCancel says that Cancel is the page that asks for a confirmation.
	ConfirmsCancel bool
	Rerun          string // the page that shows what would run
}

func requestURL(id int64) string { return fmt.Sprint("/requests/", id) }

// Actions returns those that the reader may take on a run.
func (h *runHead) Actions() (a workActions) {
	switch q := h.For; {
	case q == nil || !h.May || h.From != "":
	case h.Going != nil:
		a.Cancel = requestURL(q.ID) + "/cancel"
	case q.Options.Parent != nil: // its pipeline repeats it
	case q.Options.Undo == nil:
		a.Rerun = "/runs/" + h.ID + "/again"
	case !h.Check:
		a.Rerun = "/runs/" + q.Options.Undo.Run + "/undo?from=" + h.ID
	}
	return a
}

// OffersUndo reports whether the run may have changed a host.
func (h *runHead) OffersUndo() bool {
	return !h.Check && h.State != record.StateNoHosts && (h.State != record.StateOK || h.Tab == "runchanges")
}

// requestActions returns those that the reader may take on a request without a run.
func (p *jobPages) requestActions(ctx context.Context, page *requestPage) workActions {
	q, address := page.Request, requestURL(page.ID)
	a := workActions{Rerun: p.rerunURL(ctx, q)}
	if page.MayDecide {
		a.Reject = address + "?action=reject"
	}
	if page.MayDecide && page.Outdated == "" {
		a.Approve = address + "/approve"
	}
	if q.Definition != nil {
		a.Reviewed = url.Values{"digest": {q.Digest()}}
		if page.Expected != nil {
			a.Reviewed.Set("shown", page.Expected.Shown)
		}
	}
	if q.State.Pending() && p.Services.Requests.MayCancel(ctx, q) {
		a.Cancel = address + "/cancel"
	}
	return a
}

// add adds an action of a pipeline, and reports whether it is one of workActions.
func (a *workActions) add(page *pipelinePage, action model.PipelineAction) bool {
	address := fmt.Sprint("/pipelines/", page.ID)
	switch action {
	case model.PipelineApprove:
		a.Approve, a.Reviewed = address+"/approve", url.Values{"stage": {strconv.Itoa(page.StageNumber())}}
	case model.PipelineReject:
		a.Reject = address + "?action=reject"
	case model.PipelineCancel: // a halted rollout cannot be resumed afterward
		a.Cancel, a.ConfirmsCancel = address+"?action=cancel", true
	default:
		return false
	}
	return true
}

// rerunURL returns the page that repeats a request that has ended, or "" if the reader cannot.
func (p *jobPages) rerunURL(ctx context.Context, q *model.Request) string {
	o := q.Options
	if q.State.Open() || o.PartOf() != 0 || o.Undo != nil || o.LaterInventory != nil || o.RollsBack() || !p.Services.Requests.MayRun(ctx, q.Project, q.Job) {
		return ""
	}
	if _, _, err := p.Services.Requests.CurrentJob(q); err != nil {
		return ""
	}
	return fmt.Sprintf("%s?again=%d", jobURL(q.Project, q.Job), q.ID)
}

// repeated returns what the parameter again names, with the options that repeat it. That is a run,
// or the number of a request.
func (p *jobPages) repeated(ctx context.Context, again string, on requests.Which) (*model.Request, model.Options, error) {
	if id, err := strconv.ParseInt(again, 10, 64); err == nil && on == "" {
		return p.Services.Requests.RerunRequest(ctx, id)
	}
	return p.Services.Requests.Rerun(ctx, again, on, nil)
}

// requestTitle says what a request does.
func requestTitle(q *model.Request) string {
	switch {
	case q.Options.Undo != nil:
		return "Undo of " + q.FullName()
	case q.Options.RollsBack():
		return "Rollback of " + q.FullName()
	}
	return q.FullName()
}
