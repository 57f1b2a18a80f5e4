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

// Contact follows the connections to one host, which its counts do not show with
// ignore_unreachable.
type Contact struct{ answered, missedLast, lost bool }

// After returns the contact after a task that has tried to connect to the host.
func (c Contact) After(action string, answered bool) Contact {
	if answered {
		return Contact{answered: true}
	}
	mayDisconnect := slices.Contains(disconnectingActions, action[strings.LastIndexByte(action, '.')+1:])
	return Contact{answered: c.answered, missedLast: true, lost: c.missedLast || !mayDisconnect}
}

// Lost reports whether the host counts as unreachable. One that has answered or changed is not lost
// if it has missed only its last task, and that task may have ended the connection.
func (c Contact) Lost(changed bool) bool { return c.lost || c.neverReached(changed) }

func (c Contact) neverReached(changed bool) bool { return c.missedLast && !c.answered && !changed }

// markLost returns recaps with Lost and NeverReached set.
func (r *Report) markLost(recaps []*HostRecap) []*HostRecap {
	hasUnreachableResults := len(r.offline) > 0
	hasIgnoredErrors := func(h *HostRecap) bool { return h.Ignored > 0 }
	if r.Cut || !hasUnreachableResults || !slices.ContainsFunc(recaps, hasIgnoredErrors) {
		return recaps
	}

	contacts := map[string]Contact{}
	for _, t := range r.Tasks {
		if t.Delegated || !NeedsConnection(t.Action) {
			continue
		}
		for host, outcome := range t.ByHost {
			if outcome != Skipped {
				contacts[host] = contacts[host].After(t.Action, outcome != Unreachable)
			}
		}
	}

	recaps = slices.Clone(recaps)
	for i, h := range recaps {
		if c := contacts[h.Host]; c.Lost(h.HasChanges()) {
			recaps[i] = new(*h)
			recaps[i].Lost, recaps[i].NeverReached = true, c.neverReached(h.HasChanges())
		}
	}
	return recaps
}
