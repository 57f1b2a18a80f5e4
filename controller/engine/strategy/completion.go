package strategy

import (
	"slices"

	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
)

// completion has each host that a play has selected, and whether it finished its last play.
type completion map[string]bool

func (c completion) set(hosts []string, finished bool) {
	for _, host := range hosts {
		c[host] = finished
	}
}

// batchEnded notes the hosts of a batch that ended with a code.
func (c completion) batchEnded(b *batch, code int) {
	for _, h := range b.members {
		stopped := code&failedBreak != 0 || h.cursor.Failed() || b.runner.aborted[h.name]
		c[h.name] = !stopped
	}
}

// skipPlays notes the hosts of plays that will not start. Templates in their patterns are not
// rendered, since that could run lookups.
func (r *Runner) skipPlays(plays []*playbook.Play) {
	for _, p := range plays {
		r.skipHosts(playbook.TextList(p.Keywords.Value(playbook.Hosts)))
	}
}

// skipPlaybooks is skipPlays for the playbooks from an index on.
func (r *Runner) skipPlaybooks(first int) {
	for i := first; i < len(r.opt.Playbooks); i++ {
		for _, patterns := range r.opt.Loader.PeekHosts(r.opt.Playbooks[i]) {
			r.skipHosts(patterns)
		}
	}
}

func (r *Runner) skipHosts(patterns []string) {
	r.opt.Store.Inventory(func(inv *inventory.Inventory) {
		for _, h := range inv.Peek(patterns...) {
			r.completion[h.Name] = false
		}
	})
}

// countUnfinished sets Stats.Unfinished.
func (r *Runner) countUnfinished() {
	var hosts []string
	for host, finished := range r.completion {
		counts, hasResults := r.stats.Lookup(host)
		failed := counts.Failed > 0 || counts.Unreachable > 0
		if !hasResults || (!finished && !failed) {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	r.stats.Unfinished = hosts
}
