package rollouts

import (
	"fmt"
	"slices"
	"strings"

	"volant/controller/change/summary"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/plural"
	"volant/wire"
)

// incompleteUndo says in sentences why an undo has failed on some hosts.
func incompleteUndo(failed []string, results []*record.Undone) string {
	var text string
	if hosts := model.Without(failed, summary.LeftAlone(results)); len(hosts) > 0 {
		text = "Not fully undone: " + model.HostList(hosts) + "."
	}
	others := slices.DeleteFunc(slices.Clone(results), func(u *record.Undone) bool { return u.State == record.HostLeftAlone || !u.Incomplete() })
	return strings.TrimSpace(text + leftovers(others) + leftAlone(results) + leftDrained(results) + firstUndoFailure(results))
}

// leftoversOf returns what the stage of an undo stores about its results.
func leftoversOf(results []*record.Undone) model.StageLeftovers {
	commandsStay := func(u *record.Undone) bool { return u.State == record.HostUndone && u.UnknownEffects }
	return model.StageLeftovers{
		LeftAlone:    sortedSet(summary.LeftAlone(results)),
		Stopped:      sortedSet(summary.Refused(results)),
		Revoked:      slices.ContainsFunc(results, func(u *record.Undone) bool { return slices.Contains(u.Causes, wire.CauseCredential) }),
		CommandsStay: undoHosts(results, commandsStay),
	}
}

// leftovers says in sentences what stays on hosts.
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
	return text
}

// leftDrained is in the past tense, because the message stays after a host was undrained.
func leftDrained(results []*record.Undone) string {
	hosts := summary.StillDrained(results)
	if len(hosts) == 0 {
		return ""
	}
	return " The undo left " + model.HostList(hosts) + " drained."
}

// undoHosts returns the sorted hosts whose results match.
func undoHosts(results []*record.Undone, match func(*record.Undone) bool) (hosts []string) {
	for _, u := range results {
		if match(u) {
			hosts = append(hosts, u.Host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// undoFailures returns the hosts on which an undo has failed, without those that it never reached
// because they were offline. A drained host counts, since the next stage would drain another.
func undoFailures(results []*record.Undone) []string {
	return undoHosts(results, func(u *record.Undone) bool { return u.Drained || (u.State == record.HostUndoFailed && !u.Offline) })
}

// leftAlone names the hosts that an undo has left alone, and the first cause.
func leftAlone(results []*record.Undone) (text string) {
	refused := summary.Refused(results)
	if len(refused) > 0 {
		text = " Left alone: " + model.HostList(refused) + "." + firstCause(results)
	}
	if mixed := model.Without(summary.LeftAlone(results), refused); len(mixed) > 0 {
		text += " Mixed hosts were left alone: " + model.HostList(mixed) + "."
	}
	return text
}

// firstCause says why a host was left alone, or returns "".
func firstCause(results []*record.Undone) string {
	for _, u := range results {
		lines := summary.Causes(u, false)
		if !u.Refused() || len(lines) == 0 {
			continue
		}
		text := fmt.Sprintf(" The cause on %s: %s: %.300s", u.Host, summary.Cause(lines[0].Cause), record.Cell(lines[0].Subject()))
		if len(lines) > 1 {
			text += ", and " + plural.Count(len(lines)-1, "more item")
		}
		return text + "."
	}
	return ""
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
