package summary

import (
	"fmt"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/wire"
)

const restartNotice = "A restart discards whatever was set only in the running service."

// Notices returns what a user should know besides the results: the playbooks that run on the hosts,
// and what the restarts of a preview would lose.
func Notices(results []*record.Undone, preview bool) (notices []string) {
	if text := playbooksNotice(results, preview); text != "" {
		notices = append(notices, text)
	}
	restarts := func(it wire.UndoItem) bool { return Action(it) == string(wire.UndoRestarted) }
	if preview && anyItem(results, restarts) {
		notices = append(notices, restartNotice)
	}
	return notices
}

// playbooksNotice says on which hosts drain, verify and undrain have passed or would run.
func playbooksNotice(results []*record.Undone, preview bool) string {
	var sentences []string
	for _, step := range record.PlaybookSteps {
		hosts := hostsWith(results, func(u *record.Undone) bool { return slices.Contains(u.Passed, step) })
		if len(hosts) == 0 {
			continue
		}

		verb := " passed on "
		if preview {
			verb = " would run on "
		}
		sentences = append(sentences, "The "+string(step)+" playbook"+verb+record.Cell(SomeHosts(hosts))+".")
	}
	return strings.Join(sentences, " ")
}

// StillDrained returns the sorted names of the hosts that an undo has not returned to service.
func StillDrained(results []*record.Undone) []string {
	return hostsWith(results, func(u *record.Undone) bool { return u.Drained })
}

// SomeHosts names up to ten hosts.
func SomeHosts(hosts []string) string {
	const shown = 10
	if len(hosts) > shown {
		hosts = append(slices.Clone(hosts[:shown-1]), fmt.Sprintf("and %d more", len(hosts)-shown+1))
	}
	return strings.Join(hosts, ", ")
}
