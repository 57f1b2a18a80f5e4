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
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	text, err := e.listOutput(ctx, p.WithBranches(spec.Content.Branches), d, filepath.Dir(d.Playbooks[0]), "inventory", "--list", "--domains="+d.Rollout.By)
	if err != nil {
		return nil, err
	}
	var listed map[string][]string
	if err := json.Unmarshal([]byte(text), &listed); err != nil {
		return nil, fmt.Errorf("reading the failure domains: %w", err)
	}
	return waves.Domains(d.Rollout.By, listed, hosts)
}
