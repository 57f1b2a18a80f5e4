package summary

import (
	"path"
	"strings"

	"volant/wire"
)

// minKept is from how many entries on a new directory that stays is summarized.
const minKept = 3

// keptKey identifies the entries of a new directory that stay for the same reason.
type keptKey struct{ root, did, reason string }

func isKeptFile(l Line) bool {
	return l.Section == Remains && l.Status != wire.UndoFailed && l.Change.Kind == wire.ChangeFile && path.IsAbs(l.Change.Name)
}

// keptKeys returns the key of each line. It is zero unless the line is in, or is, a new directory
// that stays.
func keptKeys(lines []Line) []keptKey {
	newDirs := map[string]bool{}
	for _, l := range lines {
		if isKeptFile(l) && l.Change.Before == "" && existing(l.Change).Directory {
			newDirs[l.Change.Name] = true
		}
	}

	keys := make([]keptKey, len(lines))
	for i, l := range lines {
		if !isKeptFile(l) {
			continue
		}
		for dir := l.Change.Name; dir != "/"; dir = path.Dir(dir) {
			if newDirs[dir] {
				keys[i] = keptKey{dir, l.Did, l.Reason}
			}
		}
	}
	return keys
}

// summarizeKept makes one line of a new directory that stays, such as a release. An entry with a
// reason of its own, such as an edit, keeps its line.
func summarizeKept(lines []Line) (out []Line) {
	keys := keptKeys(lines)
	counts := map[keptKey]int{}
	summarized := map[string]bool{} // by root
	for i, key := range keys {
		if key.root == "" || staysAsParent(lines[i]) {
			continue
		}
		counts[key]++
		if counts[key] >= minKept {
			summarized[key.root] = true
		}
	}

	places := map[keptKey]int{}
	for i, l := range lines {
		key := keys[i]
		place, known := places[key]
		switch {
		case summarized[key.root] && staysAsParent(l):
		case counts[key] < minKept:
			out = append(out, l)
		case known:
			out[place].Change.Name = commonDirectory(out[place].Change.Name, l.Change.Name)
		default:
			places[key] = len(out)
			l.Task = ""
			l.Files = counts[key]
			l.Change = wire.Change{Kind: wire.ChangeFile, Name: l.Change.Name}
			out = append(out, l)
		}
	}
	return out
}

// staysAsParent reports whether a directory stays only for an entry that has a line too.
func staysAsParent(l Line) bool {
	return l.Detail == wire.DetailHoldsKept
}

// commonDirectory returns the longest path that is, or contains, both of two absolute paths.
func commonDirectory(a, b string) string {
	for a != "/" && !strings.HasPrefix(b+"/", a+"/") {
		a = path.Dir(a)
	}
	return a
}

// summarizeNotes makes one line of the links that are left for the same reason, such as those that
// enabled the service of a removed package. It also leaves out the package manager's own paths.
func summarizeNotes(lines []Line) (out []Line) {
	isLink := func(l Line) bool {
		return l.Section == Notes && l.Files == 0 && existing(l.Change).LinkTarget != "" && path.IsAbs(l.Change.Name)
	}
	counts := map[string]int{} // by reason
	for _, l := range lines {
		if isLink(l) {
			counts[l.Reason]++
		}
	}

	places := map[string]int{}
	for _, l := range lines {
		place, known := places[l.Reason]
		switch {
		case l.Section == Notes && l.Detail == wire.DetailPackageRecords:
			l.Reason = "the package manager keeps its own files"
			out = append(out, l)
		case !isLink(l) || counts[l.Reason] < minKept:
			out = append(out, l)
		case known:
			out[place].Change.Name = commonDirectory(out[place].Change.Name, l.Change.Name)
		default:
			places[l.Reason] = len(out)
			l.Files = counts[l.Reason]
			l.Change = wire.Change{Kind: wire.ChangeFile, Name: l.Change.Name, Observed: l.Change.Observed}
			out = append(out, l)
		}
	}
	return out
}
