package plan

import (
	"slices"

	"volant/controller/project/inventory"
	"volant/controller/report/record"
)

// Topology is what the waves of a rollout need to know of the inventory. As a part of the plan, it
// gives a preview, an approver and the rollout the same waves. Its hosts are places in
// Report.Hosts, as in Binding.Hosts.
type Topology struct {
	// Patterns has the hosts of each pattern of the waves. It lacks a pattern that matches no host
	// of the inventory.
	Patterns map[string]string `json:"patterns,omitempty"`
	// Domains has the hosts of each failure domain.
	Domains map[string]string `json:"domains,omitempty"`
	// Sole are the hosts that are the only member of a group.
	Sole string `json:"sole,omitempty"`
	// LeadingTasks has the ID of the first run_once task of each of Report.LeadingHosts.
	LeadingTasks []string `json:"leading_tasks,omitempty"`
}

// inventoryTopology is a Topology before the hosts of the plan are known.
type inventoryTopology struct {
	patterns, domains map[string][]string
	sole              []string
}

// NoteTopology makes the plan have a Topology. domains has the failure domains of each host. Call
// it after Begin and before the first task, which may alter the inventory.
func (c *Collector) NoteTopology(patterns []string, domains map[string][]string) {
	inv := c.sources.Inventory
	t := &inventoryTopology{patterns: map[string][]string{}, domains: map[string][]string{}}
	for _, pattern := range patterns {
		hosts, _ := inv.Match(pattern) // an invalid pattern matches nothing, which the rollout refuses
		for _, h := range hosts {
			t.patterns[pattern] = append(t.patterns[pattern], h.Name)
		}
	}
	for host, names := range domains {
		for _, name := range names {
			t.domains[name] = append(t.domains[name], host)
		}
	}
	for _, g := range inv.Groups() {
		if members := g.AllHosts(); len(members) == 1 && !isImplicit(g) {
			t.sole = append(t.sole, members[0].Name)
		}
	}
	c.topology = t
}

func isImplicit(g *inventory.Group) bool { return g.Name == "all" || g.Name == "ungrouped" }

// finishTopology returns Plan.Topology. The hosts have their places.
func (c *Collector) finishTopology(leading []string) *Topology {
	if c.topology == nil {
		return nil
	}
	ranges := func(names []string) string {
		var places []int
		for _, name := range names {
			if h := c.hosts[name]; h != nil && h.planned {
				places = append(places, h.place)
			}
		}
		return record.Ranges(places)
	}

	t := &Topology{Patterns: map[string]string{}, Domains: map[string]string{}, Sole: ranges(c.topology.sole)}
	for pattern, hosts := range c.topology.patterns {
		t.Patterns[pattern] = ranges(hosts)
	}
	shown := map[string][]string{}
	for name, hosts := range c.topology.domains { // a name is the value of a variable
		name = shortened(c.hide(name), maxMessage)
		shown[name] = append(shown[name], hosts...)
	}
	for name, hosts := range shown {
		if places := ranges(hosts); places != "" {
			t.Domains[name] = places
		}
	}
	for _, host := range leading {
		first := slices.IndexFunc(c.leaders, func(l leader) bool { return l.host == host })
		t.LeadingTasks = append(t.LeadingTasks, c.leaders[first].task)
	}
	return t
}

// HostsAt returns the hosts at some places, as a Topology has them.
func (r *Report) HostsAt(places string) (hosts []string) {
	for _, place := range record.Numbers(places, len(r.Hosts)) {
		hosts = append(hosts, r.Hosts[place])
	}
	return hosts
}

// LeadersBefore returns for each changing host how many of Report.LeadingHosts have a run_once task
// that precedes one of its changes.
func (p *Plan) LeadersBefore() map[string]int {
	counts := map[string]int{}
	if p.Topology == nil {
		return counts
	}
	passed := 0
	for _, e := range p.Report.Entries {
		passed = max(passed, slices.Index(p.Topology.LeadingTasks, e.Task.ID)+1)
		if e.ReadsOnly || passed == 0 {
			continue
		}
		for _, host := range e.Hosts {
			counts[host] = passed
		}
	}
	return counts
}
