package review

import (
	"context"
	"errors"
	"slices"
	"sync"

	"volant/controller/change"
	"volant/controller/change/plan"
	"volant/controller/server/model"
	"volant/controller/server/pipeline/waves"
)

var errNoDomains = errors.New("the failure domains have not been listed")

// Waves returns the stages that a pending rollout with a plan would have if it started now, or says
// why they are unknown or it would be refused. It returns nothing for other requests.
func (rv *Service) Waves(ctx context.Context, q *model.Request) (stages []model.Stage, why string) {
	if !q.State.Pending() || q.Options.Plan == nil || q.PipelineKind() != model.PipelineRollout {
		return nil, ""
	}
	by := q.Definition.Rollout.By
	prepared, err := rv.Rollouts.Divide(ctx, q, func(hosts []string) (map[string]string, error) {
		if by == "" || len(hosts) == 0 {
			return nil, nil
		}
		if q.Listing == nil || q.Listing.Domains == nil {
			return nil, errNoDomains
		}
		return waves.Domains(by, q.Listing.Domains, hosts)
	})
	switch {
	case errors.Is(err, errNoDomains):
		return nil, "The waves depend on the failure domains, which have not been listed. The rollout lists them when it starts."
	case model.Refusal(err) != "":
		return nil, "The rollout would be refused. " + model.Refusal(err)
	case err != nil:
		return nil, "The waves are unknown: " + err.Error()
	}
	return prepared.Stages, ""
}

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
