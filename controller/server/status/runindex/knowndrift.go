package runindex

import (
	"context"
	"slices"

	"volant/controller/server/model"
)

// DriftOn returns the drift that checks of a job have found on some hosts, including silenced
// drift and incidental changes. hosts is nil for all.
func (h *History) DriftOn(ctx context.Context, job string, hosts []string) ([]*Finding, error) {
	findings, _, err := h.JobFindings(ctx, job, nil)
	wanted := setOf(hosts)
	return slices.DeleteFunc(findings, func(f *Finding) bool {
		f.Hosts = slices.DeleteFunc(f.Hosts, func(host string) bool { return hosts != nil && !wanted[host] })
		return f.State != model.HostDrifted || len(f.Hosts) == 0
	}), err
}

// HostsNamed returns the hosts that have one of some names, or were last seen in a group with it.
func (h *History) HostsNamed(ctx context.Context, names []string) ([]string, error) {
	all, err := h.cachedFleet(ctx, "")
	if err != nil {
		return nil, err
	}
	hosts, isNamed := []string{}, setOf(names)
	for _, host := range all.hosts {
		if isNamed[host] || isNamed["all"] {
			hosts = append(hosts, host)
		}
	}
	groups := slices.DeleteFunc(slices.Clone(all.groupNames), func(group string) bool { return !isNamed[group] })
	if len(groups) > maxCachedGroups { // each would be loaded anew
		return hosts, nil
	}
	for _, group := range groups {
		members, err := h.cachedFleet(ctx, group)
		if err != nil {
			return nil, err
		}
		for _, host := range members.hosts {
			hosts = append(hosts, host)
		}
	}
	return hosts, nil
}
