package ui

import (
	"context"
	"errors"
	"maps"
	"net/http"

	"volant/controller/record"
	"volant/controller/server/model"
)

// requestStates are the options of a filter by state. The first four are for the queue.
var requestStates = []string{
	"", "All statuses", string(model.RequestAwaitingApproval), "Awaiting approval", string(model.RequestQueued), "Queued", string(model.RequestRunning), "Running",
	string(model.RequestFinished), "Finished, any outcome", string(model.RequestCanceled), "Canceled or rejected", string(model.RequestFailed), "Error, failed or undone",
}

// requestsPage lists all requests, also those that never got a run.
type requestsPage struct {
	List     *List
	Requests []*model.Request
	Runs     map[string]*model.Run // see finishedRuns
	ForMe    excerpt[attentionItem]
}

func (p *jobPages) requests(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	version, _ := p.History.Changes.Value()
	var names []string
	for _, project := range p.Services.Projects.Visible(ctx) {
		names = append(names, project.Name)
	}
	l := newList(r, "", "Filter by job, user or reason")
	q := model.RequestQuery{Text: l.Text, Project: l.chooseName("project", "Project", "All projects", names)}
	q.State = model.RequestState(l.choose("state", "Status", requestStates...))
	l.sortBy("-requested", "job", "status", "user")
	if err := listError(l); err != nil {
		return err
	}
	total, countErr := p.Services.DB.CountRequests(ctx, q)
	l.setTotal(total)
	q.Order, q.Ascending, q.Offset, q.Limit = l.Order, !l.Descending, l.Offset(), l.Size
	list, err := p.Services.DB.Requests(ctx, q)
	waiting, waitingErr := p.Services.Reviews.AwaitingUser(ctx)
	runs, runsErr := p.finishedRuns(ctx, list)
	if err = errors.Join(err, countErr, waitingErr, runsErr); err != nil {
		return err
	}
	return p.show(w, r, http.StatusOK, "requests", &Page{Title: "Requests", Section: "requests", Live: "/live", Version: version, Data: &requestsPage{l, list, runs, firstOf(approvalItems(waiting), l.Size)}})
}

// finishedRuns returns the runs that give finished requests their outcomes, by ID.
func (p *jobPages) finishedRuns(ctx context.Context, requests []*model.Request) (map[string]*model.Run, error) {
	var ids []string
	for _, q := range requests {
		if q.State == model.RequestFinished && q.Pipeline == "" && q.Cause != model.CauseUpgradesKept {
			ids = append(ids, q.Run)
		}
	}
	runs, err := p.History.Index.RunsByID(ctx, ids)
	maps.DeleteFunc(runs, func(_ string, r *model.Run) bool { return r.State == record.StateRunning }) // the index may lag
	return runs, err
}
