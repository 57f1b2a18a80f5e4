package inputs

import (
	"slices"

	"volant/controller/server/model"
)

// Causes and refusals are stored, and shown to all who may view the job. A right on a single job
// does not show the other hosts of its inventory, so the texts of such a job only count those.

// listOwn only counts the hosts that are not the job's own.
func listOwn(hosts []string, isOwn func(host string) bool) model.Names {
	own := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return !isOwn(host) })
	return model.NamesOf(own, len(hosts)-len(own))
}

// list names hosts in a cause.
func (c *Comparison) list(hosts []string) model.Names {
	return listOwn(hosts, func(host string) bool { return !c.now.Private || contains(c.reached, host) })
}

// list names hosts in a refusal.
func (r Rollback) list(hosts []string) string {
	return listOwn(hosts, func(host string) bool { return !r.Private || r.Present.selected[host] || r.Earlier.selected[host] }).String()
}
