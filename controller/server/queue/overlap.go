package queue

import (
	"fmt"
	"slices"

	"volant/controller/server/model"
)

// Concurrent reports whether the rules let a request run beside others of its job.
func Concurrent(q *model.Request, c Conditions) bool {
	return c.Rules != nil && !slices.ContainsFunc(c.rulesOf(q), func(r model.Rules) bool { return !r.Concurrent })
}

// hostsOf returns the sorted hosts that a request is confined to, or nil if they are unknown.
func hostsOf(q *model.Request) []string {
	if l := q.Listing; l != nil && l.Complete && (l.Enforced || q.State != model.RequestRunning) {
		return l.Hosts
	}
	return nil
}

// disjoint reports whether two requests are known to have no host in common.
func disjoint(a, b *model.Request) bool {
	these, those := hostsOf(a), hostsOf(b)
	return len(these) > 0 && len(those) > 0 && !slices.ContainsFunc(these, func(host string) bool {
		_, found := slices.BinarySearch(those, host)
		return found
	})
}

// otherHosts reports whether earlier runs say nothing about the hosts of one of two requests.
func otherHosts(a, b *model.Request) bool {
	return a.Options.OtherHosts() || b.Options.OtherHosts()
}

// overlap names a run that may be on the same hosts. Ad hoc commands neither wait nor block.
func (c Conditions) overlap(q *model.Request, parallel bool) string {
	concurrent, joins := Concurrent(q, c), false
	for _, n := range c.Running {
		switch {
		case n.ID == q.ID, q.Options.Command != nil, n.Options.Command != nil:
		case n.FullName() == q.FullName() && !concurrent:
			return "Another run of this job is in progress."
		case n.FullName() == q.FullName():
			if joins = true; !disjoint(q, n.Request) {
				return "Another run of this job is in progress, possibly on the same hosts."
			}
		case parallel:
		case otherHosts(q, n.Request):
			return n.FullName() + " is running, possibly on the same hosts."
		case n.HostsShared:
			return n.FullName() + " is running on the same hosts."
		case !n.HostsKnown:
			return n.FullName() + " is running, possibly on the same hosts. The overlap is known once both jobs have run."
		}
	}
	// Runs that keep joining each other must not hold up an earlier request forever.
	for _, n := range c.Ahead {
		sameJob := n.FullName() == q.FullName()
		if concurrent && n.Options.Command == nil &&
			(sameJob && !disjoint(q, n.Request) || !sameJob && joins && !n.Rules.Parallel && (n.HostsShared || !n.HostsKnown || otherHosts(q, n.Request))) {
			return fmt.Sprintf("Request %d was made earlier, possibly for the same hosts.", n.ID)
		}
	}
	return ""
}
