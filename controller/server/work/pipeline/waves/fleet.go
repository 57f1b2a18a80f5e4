package waves

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/transaction"
)

const maxDomainName = 200 // bytes

// Fleet is what Split knows of the hosts of a rollout.
type Fleet struct {
	// Changed has the tasks that would change each host. Its keys are the hosts of the waves.
	Changed  map[string][]string
	Packages map[string][]transaction.Change
	Domain   map[string]string
	// Members has the sorted hosts of each pattern that matches a host of the inventory.
	Members map[string][]string
	// Sole are the sorted hosts that are the only member of a group.
	Sole []string
	// Leaders are the planned hosts of run_once tasks.
	Leaders []string
	// LeadersBefore is plan.Plan.LeadersBefore.
	LeadersBefore map[string]int
}

// FleetOf returns the fleet of a plan. changed is Fleet.Changed. Errors are model.UserError.
func FleetOf(r model.Rollout, p *plan.Plan, changed map[string][]string) (f Fleet, err error) {
	report, topology := &p.Report, cmp.Or(p.Topology, &plan.Topology{})
	f = Fleet{
		Changed: changed, Packages: report.Packages(), Members: map[string][]string{},
		Sole: slices.Sorted(slices.Values(report.HostsAt(topology.Sole))), Leaders: report.LeadingHosts, LeadersBefore: p.LeadersBefore(),
	}
	for pattern, places := range topology.Patterns {
		f.Members[pattern] = slices.Sorted(slices.Values(report.HostsAt(places)))
	}
	if r.By == "" {
		return f, nil
	}

	listed := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(topology.Domains)) {
		for _, host := range report.HostsAt(topology.Domains[name]) {
			listed[host] = append(listed[host], name)
		}
	}
	f.Domain, err = domains(r.By, listed, slices.Collect(maps.Keys(changed)))
	return f, err
}

// domains returns Fleet.Domain. listed has the domains of each host that has any. Each of hosts may
// have at most one.
func domains(by string, listed map[string][]string, hosts []string) (map[string]string, error) {
	domain := map[string]string{}
	for _, h := range slices.Sorted(slices.Values(hosts)) {
		switch list := listed[h]; {
		case len(list) == 0:
		case len(list) > 1:
			return nil, model.UserError(fmt.Sprintf("The host %.100q is in several failure domains of %s: %.100q and %.100q.", h, by, list[0], list[1]))
		case len(list[0]) > maxDomainName || list[0] != record.Cell(list[0]):
			return nil, model.UserError(fmt.Sprintf("The %s of the host %.100q is not a name of at most %d printable characters.", by, h, maxDomainName))
		default:
			domain[h] = list[0]
		}
	}
	if len(domain) == 0 && len(hosts) > 0 {
		return nil, noDomains(by)
	}
	return domain, nil
}

func noDomains(by string) error {
	return model.UserError(fmt.Sprintf("The rollout has by: %s, but none of its hosts has this inventory variable or is in a child group of this group.", by))
}
