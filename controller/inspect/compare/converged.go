package compare

import (
	"fmt"
	"slices"

	"volant/internal/plural"
)

// Unconverged counts the hosts on which a task of the run would change something.
func (r *Run) Unconverged() int {
	hosts := hostSet{}
	for _, rec := range r.records {
		if hosts[rec.host] || rec.onController() {
			continue
		}
		// Check mode cannot tell about a command, unless creates or removes decides.
		changes := func(e ending) bool { return e.changes() && (e.gap() == noGap || e.status == "changed") }
		if slices.ContainsFunc(rec.view().endings, changes) {
			hosts[rec.host] = true
		}
	}
	return len(hosts)
}

// UnconvergedNotice returns the warning about a number of hosts that are not converged.
func UnconvergedNotice(hosts int) string {
	return fmt.Sprintf("%s %s not converged, so tasks that depend on the pending changes cannot be compared. Run the playbook first to compare more.",
		plural.Count(hosts, "host"), byNumber(hosts, "is", "are"))
}
