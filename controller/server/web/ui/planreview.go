package ui

import (
	"net/http"
	"strings"

	"volant/controller/change/plan"
	"volant/controller/server/model"
	"volant/controller/server/work/review"
)

// wavesView is a page of the stages of a rollout, as its plan shows them.
type wavesView struct {
	Error string
	Count int      // of waves, without approvals
	First []string // the hosts of the first wave
	List  *List
	Rows  []model.Stage
	Long  bool // it needs its filter and pager
}

func (p *jobPages) newWavesView(r *http.Request, q *model.Request) *wavesView {
	stages, why := p.Services.Reviews.Waves(r.Context(), q)
	return wavesViewOf(r, stages, why)
}

func wavesViewOf(r *http.Request, stages []model.Stage, why string) *wavesView {
	const namedHosts = 200 // by the template hostnames
	v := &wavesView{Error: why, List: newList(r, "wave_", "Filter by wave or host")}
	for _, s := range stages {
		if s.Kind != model.StageWave {
			continue
		}
		if v.Count == 0 {
			v.First = s.Hosts
		}
		v.Count++
		v.Long = v.Long || len(s.Hosts) > namedHosts
	}
	v.List.Anchor, v.List.Size = "waves", shortList
	v.Rows = pageOf(v.List, stages, func(s model.Stage) string { return s.Name + " " + strings.Join(s.Hosts, " ") })
	v.Long = v.Long || v.List.Long()
	return v
}

// irreversibleView is a page of what an undo of a request's changes would leave.
type irreversibleView struct {
	Count  int // of tasks
	Hosts  int // that keep no undo data
	List   *List
	Rows   []plan.Irreversible
	NoData []review.NoUndoData
}

func (p *jobPages) newIrreversibleView(r *http.Request, q *model.Request) *irreversibleView {
	tasks, noData := p.Services.Reviews.Irreversible(r.Context(), q), p.Services.Reviews.WithoutUndoData(r.Context(), q)
	v := &irreversibleView{Count: len(tasks), List: newList(r, "undo_", ""), NoData: noData[:min(len(noData), shortList)]}
	for _, n := range noData {
		v.Hosts += len(n.Hosts)
	}
	v.List.Anchor, v.List.Size = "notundoable", shortList
	v.Rows = pageOf(v.List, tasks, nil)
	return v
}
