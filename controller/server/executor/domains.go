package executor

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"

	"volant/controller/server/model"
	"volant/controller/server/pipeline/waves"
	"volant/controller/server/projects"
)

// domains returns the failure domains of the changing hosts of a rollout, for waves.Split. spec and
// p are as admit returns them. It lists the inventory, unless the rollout has no domains.
func (e *Executor) domains(ctx context.Context, spec model.RunSpec, p *projects.Project, hosts []string) (map[string]string, error) {
	d := launched(spec)
	if d.Rollout == nil || d.Rollout.By == "" || len(hosts) == 0 {
		return map[string]string{}, nil
	}
	listed, err := e.listDomains(ctx, spec, p, d.Rollout.By)
	if err != nil {
		return nil, err
	}
	return waves.Domains(d.Rollout.By, listed, hosts)
}

// addresses returns the ansible_host of the hosts in the inventory of a rollout, or nil if listing them fails.
func (e *Executor) addresses(ctx context.Context, q *model.Request) map[string]string {
	var listed map[string][]string
	spec, p, err := e.admit(ctx, probeOf(q))
	if err == nil {
		listed, err = e.listDomains(ctx, spec, p, "ansible_host")
	}
	if err != nil {
		e.Log.Warn("Listing the addresses of hosts for a gate failed", "pipeline", q.ID, "error", err)
		return nil
	}
	return singleValues(listed)
}

func singleValues(listed map[string][]string) map[string]string {
	addresses := map[string]string{}
	for host, values := range listed {
		if len(values) == 1 {
			addresses[host] = values[0]
		}
	}
	return addresses
}

// listDomains is domainsOf for the inventory of a run.
func (e *Executor) listDomains(ctx context.Context, spec model.RunSpec, p *projects.Project, by string) (map[string][]string, error) {
	d := launched(spec)
	return e.domainsOf(ctx, p.WithBranches(spec.Content.Branches), d, filepath.Dir(d.Playbooks[0]), by)
}

// domainsOf returns the output of `volant inventory --domains`. dir is the playbook directory.
func (e *Executor) domainsOf(ctx context.Context, p *projects.Project, d model.Definition, dir, by string) (map[string][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	text, err := e.listOutput(ctx, p, d, dir, "inventory", "--list", "--domains="+by)
	if err != nil {
		return nil, err
	}
	var listed map[string][]string
	if err := json.Unmarshal([]byte(text), &listed); err != nil {
		return nil, fmt.Errorf("reading the failure domains: %w", err)
	}
	return listed, nil
}
