package summary

import (
	"cmp"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/internal/pathgroup"
	"volant/internal/py/value"
	"volant/wire"
)

// Section is a part of the report of a host.
type Section int

// The sections, in order.
const (
	Done    Section = iota // the change is reversed
	Notes                  // a harmless leftover
	Unknown                // an effect of a command or request
	Remains                // any other change that is not reversed
)

// Line is what an undo did with one resource, or with several files of a directory.
type Line struct {
	// The item has the state before the resource's first change, and after its last.
	wire.UndoItem
	Section Section
	Did     string        // see Action
	Files   int           // unless 0, the line stands for this many files in the directory Change.Name
	Diffs   []*value.Dict // of all its changes
	Command string        // of a program, if the record has it
}

// maxFiles is how many files with the same result are listed one by one.
const maxFiles = 20

// Lines returns the lines of a host's items by section, and within one in the order of the undo. Unless
// all is set, files are summarized by directory, except those with a diff or their own problem.
func Lines(items []wire.UndoItem, all bool) []Line {
	lines := fold(items)
	relate(lines)
	if !all {
		lines = summarize(summarizeNotes(summarizeKept(lines)))
	}
	slices.SortStableFunc(lines, func(a, b Line) int { return cmp.Compare(a.Section, b.Section) })
	return lines
}

func sectionOf(it wire.UndoItem) Section {
	switch {
	case record.Succeeded(it):
		return Done
	case record.Harmless(it):
		return Notes
	case record.Effect(it):
		return Unknown
	}
	return Remains
}

// fold makes one line of the items that have the same resource and result. They come latest first.
func fold(items []wire.UndoItem) (lines []Line) {
	type key struct {
		kind               wire.ChangeKind
		name, task, reason string
		section            Section
		status             wire.UndoStatus
	}
	places := map[key]int{}
	for _, it := range items {
		c := it.Change
		k := key{kind: c.Kind, name: c.Name, section: sectionOf(it)}
		if c.Kind == wire.ChangeProgram || c.Kind == wire.ChangeExternal || c.Name == "" {
			k.task = it.Task
		}
		if k.section != Done {
			k.status, k.reason = it.Status, it.Reason
		}
		i, known := places[k]
		if !known {
			i, places[k], lines = len(lines), len(lines), append(lines, Line{UndoItem: it, Section: k.section})
		}
		l := &lines[i]
		if it.Status == wire.UndoRestored || l.Status == it.Status {
			l.Status, l.Change.Before = it.Status, c.Before
			l.Action = cmp.Or(it.Action, l.Action)
			if it.Reason != "" {
				l.Reason, l.Detail = it.Reason, it.Detail
			}
		}
		if followsPackage(it) { // as when a purge deletes a file that a later task had edited
			l.Change.Before, l.Change.Reversal = c.Before, c.Reversal
		}
		l.Change.Observed = l.Change.Observed || c.Observed
		if it.Diff.Dict != nil {
			l.Diffs = append(l.Diffs, it.Diff.Dict)
		}
	}
	return lines
}

// relate sets the action and the reason of each line, some of which depend on other lines.
func relate(lines []Line) {
	packages, gone := false, map[string]bool{}
	for i := range lines {
		l := &lines[i]
		l.Did = Action(l.UndoItem)
		if l.Section != Done {
			l.Reason = cmp.Or(l.Reason, l.Change.Note)
		} else if !isOmission(l.Did) && l.Action != wire.UndoLocked {
			l.Reason, l.Detail = "", ""
		}
		isPackage := l.Change.Kind == wire.ChangePackage && l.Status == wire.UndoRestored
		if isPackage || l.Did == string(wire.UndoStopped) {
			packages, gone[strings.TrimSuffix(l.Change.Name, ".service")] = packages || isPackage, true
		}
	}
	for i := range lines {
		l := &lines[i]
		c := l.Change
		switch before, after := c.States(); {
		case l.Did == restored && before.Unmounted:
			l.Did = unmounted
		case l.Did == restored && after.Unmounted:
			l.Did = mounted
		case packages && followsPackage(l.UndoItem) && c.Before == "":
			l.Did = removed
		case packages && followsPackage(l.UndoItem):
			l.Did = restored
		case l.Action == "" && l.Status == wire.UndoRestored && (c.Kind == wire.ChangeRestart || c.Kind == wire.ChangeReload) && gone[strings.TrimSuffix(c.Name, ".service")] && c.Name != "systemd":
			// 0.3.0 reported a restart that it skipped as repeated.
			l.Did, l.Reason = "not "+l.Did, "the undo stopped or removed it"
		}
	}
}

// followsPackage reports whether an item has its earlier state through the removal of a package.
// The agent reports it as unchanged, since it had nothing left to do.
func followsPackage(it wire.UndoItem) bool {
	kinds := []wire.ChangeKind{wire.ChangeFile, wire.ChangeUser, wire.ChangeGroup, wire.ChangePassword}
	return it.Status == wire.UndoUnchanged && it.Change.Reversal == wire.ReversalNone && slices.Contains(kinds, it.Change.Kind)
}

// summarize replaces the files that have the same result by their directories, at the place of the first.
func summarize(lines []Line) (out []Line) {
	type key struct {
		did, reason string
		observed    bool
	}
	keyOf := func(l Line) (key, bool) {
		noProblem := l.Section <= Notes || l.Action == wire.UndoReapplied || l.Action == wire.UndoKept || l.Reason == ""
		movedLink := l.Change.Before != "" && l.Target() != ""
		return key{l.Did, l.Reason, l.Change.Observed}, l.Change.Kind == wire.ChangeFile && l.Change.Name != "" && noProblem && !movedLink && l.Diffs == nil && l.Files == 0
	}
	paths, byPath := map[key][]string{}, map[key]map[string]Line{}
	for _, l := range lines {
		k, ok := keyOf(l)
		if !ok {
			continue
		}
		if byPath[k] == nil {
			byPath[k] = map[string]Line{}
		}
		paths[k], byPath[k][l.Change.Name] = append(paths[k], l.Change.Name), l
	}
	for _, l := range lines {
		k, ok := keyOf(l)
		if !ok || len(byPath[k]) <= maxFiles {
			out = append(out, l)
			continue
		}
		for _, g := range pathgroup.Of(paths[k], maxFiles) {
			line := byPath[k][g.Path]
			if g.Count > 1 {
				line = l
				line.Task, line.Files, line.Change = "", g.Count, wire.Change{Kind: wire.ChangeFile, Name: g.Path, Observed: k.observed}
			}
			out = append(out, line)
		}
		delete(paths, k)
	}
	return out
}
