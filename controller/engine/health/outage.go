package health

import (
	"strings"

	"volant/controller/change/summary"
)

// Outage says why a drain would leave no host in service.
type Outage struct {
	// Last are the hosts that would be drained.
	Last []string
	// Drained and Unreachable are the other hosts of their pool.
	Drained, Unreachable []string
}

// String returns a clause without a capital or a period.
func (o *Outage) String() string {
	var causes []string
	add := func(hosts []string, state string) {
		switch {
		case len(hosts) == 1:
			causes = append(causes, hosts[0]+" is "+state)
		case len(hosts) > 1:
			causes = append(causes, summary.SomeHosts(hosts)+" are "+state)
		}
	}
	add(o.Unreachable, "unreachable")
	add(o.Drained, "still drained")
	return "draining " + summary.SomeHosts(o.Last) + " would leave no host in service: " + strings.Join(causes, ", and ")
}
