package review

import (
	"context"
	"slices"
	"sync"

	"volant/controller/change"
	"volant/controller/change/plan"
	"volant/controller/server/model"
)

// NoUndoData is a reason why hosts would keep no undo data, so that none of their changes can be undone.
type NoUndoData struct {
	Reason string   `json:"reason"`
	Hosts  []string `json:"hosts"`
}

// WithoutUndoData returns the changing hosts that would keep no undo data, as far as the plan of a
// request tells. It is nil if that cannot be read.
func (rv *Service) WithoutUndoData(ctx context.Context, q *model.Request) (list []NoUndoData) {
	if q.Options.Plan == nil {
		return nil
	}
	report, err := rv.Requests.PlanOf(ctx, q)
	if err != nil { // the plan's own page and route report it
		return nil
	}
	planned, err := rv.History.ChangesOf(ctx, q.Options.Plan.Run)
	if err != nil {
		return nil
	}
	changed, places := sync.OnceValue(report.Changed), map[string]int{}
	for _, h := range planned.Hosts {
		i := slices.IndexFunc(h.Logins, func(l change.Login) bool { return l.NotUndoable != "" })
		if i < 0 || changed()[h.Name] == nil {
			continue
		}
		reason := h.Logins[i].NotUndoable
		place, known := places[reason]
		if !known {
			place, places[reason] = len(list), len(list)
			list = append(list, NoUndoData{Reason: reason})
		}
		list[place].Hosts = append(list[place].Hosts, h.Name)
	}
	return list
}

// Irreversible returns what an undo of a request's changes would leave, as far as its plan tells. It is
// nil if the request is held to no plan, or if that cannot be read.
func (rv *Service) Irreversible(ctx context.Context, q *model.Request) []plan.Irreversible {
	if q.Options.Plan == nil || q.Definition == nil {
		return nil
	}
	report, err := rv.Requests.PlanOf(ctx, q)
	if err != nil { // the plan's own page and route report it
		return nil
	}
	rollout := q.Definition.Rollout
	return report.Irreversible(rollout == nil || rollout.UndoHandlers) // the undo of a single run can be asked to repeat handlers
}
