package executor

import (
	"context"
	"errors"
	"slices"
	"sync"

	"volant/controller/change"
	"volant/controller/server/model"
	"volant/controller/server/pipeline/waves"
)

var errNoDomains = errors.New("the failure domains have not been listed")

// Waves returns the stages that a pending rollout with a plan would have if it started now, or says
// why they are unknown or it would be refused. It returns nothing for other requests.
func (e *Executor) Waves(ctx context.Context, q *model.Request) (stages []model.Stage, why string) {
	if !q.State.Pending() || q.Options.Plan == nil || q.PipelineKind() != model.PipelineRollout {
		return nil, ""
	}
	by := q.Definition.Rollout.By
	prepared, err := e.divide(ctx, q, func(hosts []string) (map[string]string, error) {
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
	case refusal(err) != "":
		return nil, "The rollout would be refused. " + refusal(err)
	case err != nil:
		return nil, "The waves are unknown: " + err.Error()
	}
	return prepared.Stages, ""
}

// domainsForApprover returns model.Listing.Domains. A failure is reported when the rollout starts.
func (e *Executor) domainsForApprover(ctx context.Context, q *model.Request) map[string][]string {
	if q.State != model.RequestAwaitingApproval || q.PipelineKind() != model.PipelineRollout || q.Definition.Rollout.By == "" {
		return nil
	}
	spec, p, err := e.listable(ctx, q)
	if err != nil {
		return nil
	}
	listed, _ := e.listDomains(ctx, spec, p, q.Definition.Rollout.By)
	return listed
}

// NoUndoData is a reason why hosts would keep no undo data, so that none of their changes can be undone.
type NoUndoData struct {
	Reason string   `json:"reason"`
	Hosts  []string `json:"hosts"`
}

// WithoutUndoData returns the changing hosts that would keep no undo data, as far as the plan of a
// request tells. It is nil if that cannot be read.
func (e *Executor) WithoutUndoData(ctx context.Context, q *model.Request) (list []NoUndoData) {
	if q.Options.Plan == nil {
		return nil
	}
	report, err := e.PlanOf(ctx, q)
	if err != nil { // the plan's own page and route report it
		return nil
	}
	planned, err := e.History.ChangesOf(ctx, q.Options.Plan.Run)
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
