package requests

import (
	"bufio"
	"context"
	"path/filepath"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/runspec"
)

// InventoryHosts returns all hosts that the inventory of a queued request has now, whatever its
// limit. static reports that only enrollments can change them.
func (rs *Service) InventoryHosts(ctx context.Context, q *model.Request) (hosts []string, static bool, _ error) {
	spec, p, err := rs.Admit(ctx, q)
	if err != nil {
		return nil, false, err
	}
	d := runspec.Launched(spec)
	text, err := rs.Executor.ListOutput(ctx, p.WithBranches(spec.Content.Branches), d, filepath.Dir(d.Playbooks[0]), "adhoc", "all", "--list-hosts")
	if err != nil {
		return nil, false, err
	}
	static = len(d.Inventories) > 0 && rs.Projects.StaticInventory(p, model.Without(d.Inventories, []string{jobs.Enrolled}))
	hosts, err = executor.ParseHosts(bufio.NewScanner(strings.NewReader(text)))
	return hosts, static, err
}
