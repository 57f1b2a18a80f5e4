package ui

import (
	"net/http"
	"slices"

	"volant/controller/server/model"
)

// pipelinesPage lists rollouts, steps and slices, the newest first.
type pipelinesPage struct {
	List      *List
	Pipelines []*model.Pipeline
}

func (p *jobPages) pipelines(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	version, _ := p.History.Changes.Value()
	counts, err := p.Services.DB.PipelineCounts(ctx)
	names, states := []string{}, []string{"", "All statuses"}
	for _, c := range counts {
		names = append(names, c.Job)
	}
	for _, s := range model.PipelineStates {
		states = append(states, string(s), pipelineLabels[s].Word)
	}
	l := newList(r, "", "")
	q := model.PipelineQuery{Job: l.chooseName("job", "Job", "All jobs", slices.Compact(names)), State: model.PipelineState(l.choose("state", "Status", states...))}
	if err := listError(l); err != nil {
		return err
	}
	total := 0
	for _, c := range counts {
		if (q.Job == "" || q.Job == c.Job) && (q.State == "" || q.State == c.State) {
			total += c.Count
		}
	}
	l.setTotal(total)
	page := &pipelinesPage{List: l}
	q.Offset, q.Limit = l.Offset(), l.Size
	if err == nil && total > 0 {
		page.Pipelines, err = p.Services.Rollouts.Pipelines(ctx, q)
	}
	if err != nil {
		return err
	}
	return p.show(w, r, http.StatusOK, "pipelines", &Page{Title: "Pipelines", Section: "pipelines", Live: "/live", Version: version, Data: page})
}
