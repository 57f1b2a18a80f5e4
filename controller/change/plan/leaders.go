package plan

import (
	"cmp"
	"slices"
)

// leader is the first host on which a task with run_once would or may change something.
type leader struct{ task, host string }

// noteLeader notes such an item. Of a play with serial, only the first batch counts. mu is held.
func (c *Collector) noteLeader(it *Item, t *Trial) {
	known := slices.ContainsFunc(c.leaders, func(l leader) bool { return l.task == it.ID })
	if !known && !it.Task.Handler {
		c.leaders = append(c.leaders, leader{it.ID, cmp.Or(t.StandbyFor, it.Host)})
	}
}

// noteRunOnce notes the task of such an item, which may be a handler. mu is held.
func (c *Collector) noteRunOnce(it *Item) {
	if !slices.ContainsFunc(c.runOnce, func(t Task) bool { return t.ID == it.ID }) {
		c.runOnce = append(c.runOnce, c.describe(it))
	}
}

// leadingHosts returns Report.LeadingHosts.
func (c *Collector) leadingHosts() (hosts []string) {
	for _, l := range c.leaders {
		if !slices.Contains(hosts, l.host) {
			hosts = append(hosts, l.host)
		}
	}
	return hosts
}
