package record

import (
	"slices"
	"strings"
)

// controllerActions succeed without a connection to the host.
var controllerActions = []string{
	"add_host", "assert", "debug", "fail", "group_by", "include_role", "include_tasks", "include_vars",
	"meta", "pause", "set_fact", "set_stats", "validate_argument_spec",
}

// NeedsConnection reports whether an action connects to the host on which it runs.
func NeedsConnection(action string) bool {
	short := strings.TrimPrefix(strings.TrimPrefix(action, "ansible.builtin."), "ansible.legacy.")
	return !slices.Contains(controllerActions, short)
}

// markNeverReached returns recaps with NeverReached set. A host that has answered once is not
// marked, because a task such as a reboot may end the connection on purpose.
func (r *Report) markNeverReached(recaps []*HostRecap) []*HostRecap {
	hasUnreachableResults := len(r.offline) > 0
	hasIgnoredErrors := func(h *HostRecap) bool { return h.Ignored > 0 }
	if r.Cut || !hasUnreachableResults || !slices.ContainsFunc(recaps, hasIgnoredErrors) {
		return recaps
	}

	missed, answered := map[string]bool{}, map[string]bool{}
	for _, t := range r.Tasks {
		if t.Delegated || !NeedsConnection(t.Action) {
			continue
		}
		for host, outcome := range t.ByHost {
			if outcome == Unreachable {
				missed[host] = true
			} else if outcome != Skipped {
				answered[host] = true
			}
		}
	}

	recaps = slices.Clone(recaps)
	for i, h := range recaps {
		if missed[h.Host] && !answered[h.Host] && !h.HasChanges() {
			recaps[i] = new(*h)
			recaps[i].NeverReached = true
		}
	}
	return recaps
}
