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

// disconnectingActions may end the connection on purpose, as for a reboot.
var disconnectingActions = []string{
	"command", "nmcli", "raw", "reboot", "script", "service", "shell", "shutdown", "systemd", "systemd_service",
}

// IsUnreachable reports whether the run could not reach the host, even if it ignored that.
func (h *HostRecap) IsUnreachable() bool { return h.Unreachable > 0 || h.Lost }

// markLost returns recaps with Lost and NeverReached set. A host is not lost if it has missed only
// its last task, and that task may have ended the connection.
func (r *Report) markLost(recaps []*HostRecap) []*HostRecap {
	hasUnreachableResults := len(r.offline) > 0
	hasIgnoredErrors := func(h *HostRecap) bool { return h.Ignored > 0 }
	if r.Cut || !hasUnreachableResults || !slices.ContainsFunc(recaps, hasIgnoredErrors) {
		return recaps
	}

	type contact struct{ answered, missedLast, lost bool }
	contacts := map[string]contact{}
	for _, t := range r.Tasks {
		if t.Delegated || !NeedsConnection(t.Action) {
			continue
		}
		mayDisconnect := slices.Contains(disconnectingActions, t.Action[strings.LastIndexByte(t.Action, '.')+1:])
		for host, outcome := range t.ByHost {
			if outcome == Unreachable {
				before := contacts[host]
				contacts[host] = contact{answered: before.answered, missedLast: true, lost: before.missedLast || !mayDisconnect}
			} else if outcome != Skipped {
				contacts[host] = contact{answered: true}
			}
		}
	}

	recaps = slices.Clone(recaps)
	for i, h := range recaps {
		c := contacts[h.Host]
		neverReached := c.missedLast && !c.answered && !h.HasChanges()
		if c.lost || neverReached {
			recaps[i] = new(*h)
			recaps[i].Lost, recaps[i].NeverReached = true, neverReached
		}
	}
	return recaps
}
