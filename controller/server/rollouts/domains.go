package rollouts

import (
	"context"

	"volant/controller/server/model"
	"volant/controller/server/pipeline/waves"
	"volant/controller/server/projects"
	"volant/controller/server/runspec"
)

// domains returns the failure domains of the changing hosts of a rollout, for waves.Split. spec and
// p are as admit returns them. It lists the inventory, unless the rollout has no domains.
func (ro *Service) domains(ctx context.Context, spec model.RunSpec, p *projects.Project, hosts []string) (map[string]string, error) {
	d := runspec.Launched(spec)
	if d.Rollout == nil || d.Rollout.By == "" || len(hosts) == 0 {
		return map[string]string{}, nil
	}
	listed, err := ro.Executor.ListDomains(ctx, spec, p, d.Rollout.By)
	if err != nil {
		return nil, err
	}
	return waves.Domains(d.Rollout.By, listed, hosts)
}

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
