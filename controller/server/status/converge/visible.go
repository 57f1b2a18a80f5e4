package converge

import (
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
)

// Inventory has the hosts of a listing with their groups.
type Inventory interface {
	Hosts() []string // sorted
	Has(host string) bool
	Groups(host string) []string // sorted
}

// SameHost reports whether two inventories have a host in the same groups. other may be nil.
func SameHost(inventory, other Inventory, host string) bool {
	if other == nil || !inventory.Has(host) || !other.Has(host) {
		return false
	}
	return slices.Equal(inventory.Groups(host), other.Groups(host))
}

// Visibility is what decides which hosts the tasks of a job that follows its inventory see. A load
// balancer must not list a host before that has converged or while it is on a rejected revision,
// nor drop one that serves.
type Visibility struct {
	// Listing is that of the job, with an Inventory.
	Listing *Listing
	// Jobs are all converging jobs of its project, by PROJECT/JOB.
	Jobs map[string]Other
	// Left has the hosts that have announced their departure.
	Left map[string]time.Time
	// Missing has the ephemeral hosts that have not connected since a restore, which may have lost
	// their departures.
	Missing map[string]bool
	// Settled has the hosts that have been connected for as long as any agent takes to reconnect.
	Settled []string
	// Listed reports whether a host of the job was already given a host as a member of a group.
	Listed func(host string) bool
}

// Hosts divides the inventory. relist has the jobs that must list their hosts for more to be ready.
func (v Visibility) Hosts() (hosts model.VisibleHosts, relist []string) {
	kinds := map[string]map[string]bool{}
	for name, job := range v.Jobs {
		if job.Unlisted {
			kinds[name] = v.kindsOfHosts(job)
		}
	}

	// While no host of a kind connects, the relay may be what is missing.
	reachable := map[string]bool{}
	for _, host := range v.Settled {
		if v.Listing.Inventory.Has(host) {
			reachable[v.kindOf(host)] = true
		}
	}

	for _, host := range v.Listing.Inventory.Hosts() {
		waits := v.Missing[host]
		var replaced bool
		for name, job := range v.Jobs {
			row, known := job.State[host]
			switch {
			case known && row.State != model.ConvergenceDeparted:
				waits = waits || awaitsFirstRun(row) || job.Rejected[host] || v.rejoins(job, host)
				replaced = replaced || (awaitsFirstRun(row) && row.Replaced)
			case job.Unlisted: // it may select any host like those that it has
				waits = waits || kinds[name][v.kindOf(host)]
			case job.Released && !v.hasSeen(job, host):
				waits = true
				if !slices.Contains(relist, name) {
					relist = append(relist, name)
				}
			}
		}

		// A host that serves stays, even if a job that was added later has yet to reach it.
		_, left := v.Left[host]
		gone := v.Missing[host] && reachable[v.kindOf(host)]
		if left || gone || replaced || (waits && !v.Listed(host)) {
			hosts.Waiting = append(hosts.Waiting, host)
		} else {
			hosts.Ready = append(hosts.Ready, host)
		}
	}
	return hosts, relist
}

// rejoins reports whether a job has yet to reach a host that its plays did not select for a time.
func (v Visibility) rejoins(job Other, host string) bool {
	row := job.State[host]
	if row.Unselected { // the row may be older than the host's groups
		return !job.Unlisted && !v.hasSeen(job, host)
	}
	return job.Former[host] && !row.HasRelease()
}

// hasSeen reports whether a job would have a host by now if its plays selected it.
func (v Visibility) hasSeen(job Other, host string) bool {
	if job.Listing == nil || job.Listing.Hosts[host] { // then its state is about to have the host
		return false
	}
	if SameHost(v.Listing.Inventory, job.Listing.Inventory, host) {
		return true
	}
	return !job.Listing.Valid.Before(v.Listing.Changed[host])
}

// kindOf is equal for hosts with the same groups.
func (v Visibility) kindOf(host string) string {
	return strings.Join(v.Listing.Inventory.Groups(host), "\n")
}

func (v Visibility) kindsOfHosts(job Other) map[string]bool {
	kinds := map[string]bool{}
	for host, row := range job.State {
		if row.State != model.ConvergenceDeparted && v.Listing.Inventory.Has(host) {
			kinds[v.kindOf(host)] = true
		}
	}
	return kinds
}
