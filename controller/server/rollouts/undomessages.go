package rollouts

import (
	"fmt"
	"slices"
	"strings"

	"volant/controller/change/summary"
	"volant/controller/record"
	"volant/controller/server/model"
	"volant/wire"
)

// leftovers says in sentences why hosts are not undone.
func leftovers(results []*record.Undone) (text string) {
	remain, unknown := summary.Leftovers(results)
	if len(remain) > 0 {
		text += " Changes remain on " + model.HostList(remain) + "."
	}
	if len(unknown) > 0 {
		text += " Commands whose effects are unknown ran on " + model.HostList(unknown) + "."
	}
	if hosts := summary.Unverified(results); len(hosts) > 0 {
		text += " The result could not be checked on " + model.HostList(hosts) + "."
	}
	if offline := undoHosts(results, func(u *record.Undone) bool { return u.Offline }); len(offline) > 0 {
		text += " These hosts were offline: " + model.HostList(offline) + "."
	}
	if hosts := summary.StillDrained(results); len(hosts) > 0 {
		text += " Still drained: " + model.HostList(hosts) + "."
	}
	return text + leftAlone(results) + firstUndoFailure(results)
}

// undoHosts returns the hosts whose results match.
func undoHosts(results []*record.Undone, match func(*record.Undone) bool) (hosts []string) {
	for _, u := range results {
		if match(u) {
			hosts = append(hosts, u.Host)
		}
	}
	return hosts
}

// undoFailures returns the hosts on which an undo has failed, without those that it never reached
// because they were offline. A drained host counts, since the next stage would drain another.
func undoFailures(results []*record.Undone) []string {
	return undoHosts(results, func(u *record.Undone) bool { return u.Drained || (u.State == record.HostUndoFailed && !u.Offline) })
}

func leftAlone(results []*record.Undone) string {
	hosts := summary.LeftAlone(results)
	if len(hosts) == 0 {
		return ""
	}
	return " Mixed hosts were left alone: " + model.HostList(hosts) + "."
}

// firstUndoFailure says why the undo failed on a host, or returns "".
func firstUndoFailure(results []*record.Undone) string {
	for _, u := range results {
		if u.State != record.HostUndoFailed || u.NotReached || u.Offline {
			continue
		}

		reason := u.Reason
		lines := summary.HostLines(u, true)
		if i := slices.IndexFunc(lines, func(l summary.Line) bool { return l.Status == wire.UndoFailed }); i >= 0 {
			reason = strings.TrimPrefix(reason+"; "+lines[i].Subject(), "; ")
		}
		return fmt.Sprintf(" The undo failed on %s: %.500s.", u.Host, record.Cell(reason))
	}
	return ""
}

// unrepeated says on which hosts an undo did not repeat a handler of a wave, or returns "".
func unrepeated(wave *record.Report, results []*record.Undone) string {
	var handler string
	var hosts []string
	for _, u := range results {
		if u.State == record.HostLeftAlone {
			continue
		}
		for _, it := range u.Items {
			if record.Unknown(it) && slices.ContainsFunc(wave.Tasks, func(t *record.TaskReport) bool { return t.Handler && t.Name == it.Task }) {
				handler = it.Task
				hosts = append(hosts, u.Host)
				break
			}
		}
	}
	if hosts == nil {
		return ""
	}
	slices.Sort(hosts)
	return fmt.Sprintf(" The handler %.100q was not repeated on %s, so a service that it restarted still runs with the configuration of this rollout. Restart that service.",
		handler, model.HostList(hosts))
}
