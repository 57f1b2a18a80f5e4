package rollouts

import (
	"context"

	"volant/controller/server/model"
)

// addresses returns the addresses of the hosts in the inventory of a rollout, or nil if listing
// them fails.
func (ro *Service) addresses(ctx context.Context, q *model.Request) map[string]string {
	var listed map[string]string
	spec, p, err := ro.Requests.Admit(ctx, probeOf(q))
	if err == nil {
		listed, err = ro.Executor.ListAddresses(ctx, spec, p)
	}
	if err != nil {
		ro.Log.Warn("Listing the addresses of hosts for a gate failed", "pipeline", q.ID, "error", err)
		return nil
	}
	return listed
}
