package inputs

import (
	"slices"

	"volant/controller/server/model"
	"volant/internal/plural"
)

// Causes and refusals are stored, and shown to all who may view the job. A right on a single job
// does not show the other hosts of its inventory, so the texts of such a job only count those.

// listOwn is model.HostList, but only counts the hosts that are not the job's own.
func listOwn(hosts []string, isOwn func(host string) bool) string {
	own := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return !isOwn(host) })
	others := plural.Count(len(hosts)-len(own), "other host")
	switch len(own) {
	case len(hosts):
		return model.HostList(hosts)
	case 0:
		return others
	}
	return model.HostList(own) + " and " + others
}

// list names hosts in a cause.
func (c *Comparison) list(hosts []string) string {
	return listOwn(hosts, func(host string) bool { return !c.now.Private || contains(c.reached, host) })
}

// list names hosts in a refusal.
func (r Rollback) list(hosts []string) string {
	return listOwn(hosts, func(host string) bool { return !r.Private || r.Present.selected[host] || r.Earlier.selected[host] })
}
