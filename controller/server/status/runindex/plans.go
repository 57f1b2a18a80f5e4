package runindex

import (
	"context"
	"errors"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
)

// RunPlan is the plan in the record of a run. It is shared and must not be modified.
type RunPlan struct {
	*plan.Plan
	Ref model.PlanRef

	size int64
}

const keptPlans = 3

// ErrNoPlan reports that a record has no plan.
const ErrNoPlan = model.NotFoundError("This run has no plan, or the plan was deleted after the retention period.")

// ErrPlanNeeded reports that a record cannot be removed.
var ErrPlanNeeded = errors.New("an open request needs the plan of this run")

// PlanOf returns the plan that a run made, if the caller may view the run.
func (h *History) PlanOf(ctx context.Context, id string) (*RunPlan, error) {
	_, s, err := h.Summary(ctx, id)
	if err != nil {
		return nil, err
	}
	if p, ok := h.plans.Get(id); ok && p.size == s.Size {
		return p, nil
	}
	read, err := plan.FromRecord(s.Path)
	if errors.Is(err, plan.ErrNoPlan) {
		return nil, ErrNoPlan
	}
	if err != nil {
		return nil, err
	}
	p := &RunPlan{read, model.PlanRef{Run: id, Digest: read.Digest()}, s.Size}
	h.plans.Add(id, p)
	return p, nil
}

// withPlans extends a retention to the plans of open requests.
func (h *History) withPlans(ctx context.Context, keep record.Keep, now time.Time) (record.Keep, error) {
	open, err := h.db.OpenRequests(model.Unrestricted(ctx))
	for _, q := range open {
		if p := q.Options.Plan; p != nil {
			keep.Needed, keep.Runs = append(keep.Needed, p.Run), max(keep.Runs, now.Sub(q.Requested)+time.Hour) // clocks differ
		}
	}
	return keep, err
}
