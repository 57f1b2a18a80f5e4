package summary

import (
	"cmp"
	"path"

	"volant/controller/report/record"
	"volant/wire"
)

var causeWords = map[wire.UndoCause]string{
	wire.CauseChangedSince: "changed since",
	wire.CauseIrreversible: "cannot be reversed",
	wire.CauseDependency:   "something newer depends on it",
	wire.CauseNewerData:    "newer data would be hidden",
	wire.CauseCredential:   "a revoked credential would return",
}

// Cause returns a cause in the words of the manual.
func Cause(c wire.UndoCause) string { return cmp.Or(causeWords[c], record.Cell(string(c))) }

// Causes returns a line for each item that stops a host, by cause. Its Reason is the evidence.
// Unless all is set, one line stands for the files of a cause beyond the first maxFiles.
func Causes(u *record.Undone, all bool) (lines []Line) {
	for _, cause := range u.Causes {
		var rest Line
		files := 0
		for _, it := range stoppingItems(u, cause) {
			l := Line{UndoItem: it, Section: Remains, Did: Action(it)}
			l.Reason = cmp.Or(it.Reason, it.Change.Note)
			isFile := it.Change.Kind == wire.ChangeFile && path.IsAbs(it.Change.Name)
			if isFile {
				files++
			}
			if all || !isFile || files <= maxFiles {
				lines = append(lines, l)
				continue
			}

			dir := commonDirectory(cmp.Or(rest.Change.Name, path.Dir(it.Change.Name)), it.Change.Name)
			rest.Change = wire.Change{Kind: wire.ChangeFile, Name: dir}
			rest.Files++
		}
		if rest.Files > 0 {
			rest.Cause, rest.Section = cause, Remains
			lines = append(lines, rest)
		}
	}
	return lines
}

// stoppingItems returns one item for each resource that stops a host with a cause.
func stoppingItems(u *record.Undone, cause wire.UndoCause) (items []wire.UndoItem) {
	type key struct {
		kind               wire.ChangeKind
		name, task, reason string
	}
	seen := map[key]bool{}
	for _, it := range u.Items {
		k := key{kind: it.Change.Kind, name: it.Change.Name}
		if k.kind == wire.ChangeExternal || k.name == "" { // such names do not tell items apart
			k.task, k.reason = it.Task, it.Reason
		}
		if it.Cause == cause && u.Stops(it) && !seen[k] {
			seen[k] = true
			items = append(items, it)
		}
	}
	return items
}

func isRestored(it wire.UndoItem) bool { return it.Status == wire.UndoRestored }

// Refused returns the sorted names of the hosts that an undo left alone for a cause.
func Refused(results []*record.Undone) []string { return hostsWith(results, (*record.Undone).Refused) }

// AwaitsVerify reports whether the preview of a host says "left alone" only because it assumes that
// the host passes the verify playbook before the undo.
func AwaitsVerify(u *record.Undone) bool { return u.Refused() && len(u.Passed) > 0 }
