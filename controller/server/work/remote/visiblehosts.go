package remote

import (
	"context"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
)

// seesInventory reports whether the caller may view hosts of a project that no visible job selects.
func seesInventory(ctx context.Context, project string) bool {
	return model.PermissionsFrom(ctx).May(model.RightView, project, "")
}

// VisibleInventory is Inventory with only the hosts that the caller may view.
func (rm *Service) VisibleInventory(ctx context.Context, project, job string) (model.Inventory, error) {
	if seesInventory(ctx, project) {
		return rm.Inventory(ctx, project, job)
	}
	cached, err := rm.cachedInventory(ctx, project, job, true)
	if err != nil {
		return model.Inventory{}, err
	}
	inventory := cached.Inventory
	inventory.Addresses = nil
	inventory.Hosts, err = rm.visibleHosts(ctx, inventory.Hosts, cached.playHosts)
	return inventory, err
}

// visibleHosts returns the hosts that are among playHosts, or that a run which the
// caller may view has had.
func (rm *Service) visibleHosts(ctx context.Context, hosts []model.InventoryHost, playHosts []string) ([]model.InventoryHost, error) {
	names, err := rm.DB.HostNames(ctx, "")
	if err != nil {
		return nil, err
	}
	visible := map[string]bool{}
	for _, name := range names {
		visible[name] = true
	}
	for _, name := range playHosts {
		visible[name] = true
	}
	return slices.DeleteFunc(slices.Clone(hosts), func(h model.InventoryHost) bool { return !visible[h.Name] }), nil
}

// playHosts returns the hosts that the plays of a job select, or none if only a run can tell.
func (rm *Service) playHosts(ctx context.Context, p *projects.Project, j *jobs.Job) []string {
	hosts, err := rm.Requests.PlayHosts(model.Unrestricted(ctx), p, j)
	if err != nil {
		rm.Log.Debug("The hosts of the plays of a job cannot be listed", "project", p.Name, "job", j.Name, "error", err)
	}
	return hosts
}

// hostsToAsk returns the hosts of a job that a caller with a right on single jobs may view.
func (rm *Service) hostsToAsk(ctx context.Context, p *projects.Project, j *jobs.Job) ([]string, error) {
	hosts, err := rm.readInventory(ctx, p, j)
	if err == nil {
		hosts, err = rm.visibleHosts(ctx, hosts, rm.playHosts(ctx, p, j))
	}
	if err != nil {
		return nil, err
	}
	if len(hosts) == 0 {
		return nil, model.Errorf("The plays of this job select no host, and it has not run on any.")
	}
	names := make([]string, len(hosts))
	for i, h := range hosts {
		names[i] = h.Name
	}
	return names, nil
}
