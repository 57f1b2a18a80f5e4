package runscmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/internal/pathgroup"
	"volant/wire"
)

// maxTaskFiles is how many files with the same kind of change a task lists one by one.
const maxTaskFiles = 5

var reversalText = map[wire.Reversal]string{
	wire.ReversalExact: "reversible", wire.ReversalCounter: "counter-action", wire.ReversalNone: "not reversible",
}

// byTask joins the steps of a loop's items.
func byTask(steps []change.Step) (tasks []change.Step) {
	for _, s := range steps {
		if len(tasks) > 0 {
			t := &tasks[len(tasks)-1]
			if t.Task == s.Task && t.Path == s.Path && t.User == s.User && t.Private == s.Private && t.NotUndoable == s.NotUndoable {
				t.Changes, t.Omitted = append(t.Changes, s.Changes...), t.Omitted+s.Omitted
				continue
			}
		}
		s.Changes = slices.Clone(s.Changes)
		tasks = append(tasks, s)
	}
	return tasks
}

func printTask(b *strings.Builder, s *change.Step) {
	fmt.Fprintf(b, "  %s", record.Cell(cmp.Or(s.Task, "unknown task")))
	if s.User != "" {
		fmt.Fprintf(b, ", as %s", record.Cell(s.User))
	}
	if s.Path != "" && s.Path[0] != '<' { // an ad hoc task has no file
		fmt.Fprintf(b, " (%s)", record.Cell(s.Path))
	}
	b.WriteString("\n")
}

// printStep lists the changes of a task, and reports whether a line stands for several.
func printStep(b *strings.Builder, s *change.Step, all bool) (summarized bool) {
	line := func(r wire.Reversal, text string) {
		fmt.Fprintf(b, "    %-14s  %s\n", reversalText[r], record.Cell(text))
	}
	changes := s.Changes
	if !all {
		changes = summarizeChanges(changes)
	}
	for _, c := range changes {
		line(c.Reversal, changeText(c, s.Private))
	}
	if s.NotUndoable != "" {
		line(wire.ReversalNone, "not undoable: "+s.NotUndoable)
	}
	if s.Omitted > 0 {
		fmt.Fprintf(b, "    and %d more changes, which only the host has recorded\n", s.Omitted)
	}
	return len(changes) < len(s.Changes)
}

func changeText(c wire.Change, private bool) string {
	text := strings.TrimSpace(string(c.Kind) + " " + c.Name)
	if private {
		text += " (no_log)"
	}
	if c.Observed {
		text += " (observed)"
	}
	switch {
	case c.Before != c.After:
		text += ": " + cmp.Or(c.Before, "absent") + " -> " + cmp.Or(c.After, "absent")
	case c.After != "":
		text += ": " + c.After
	}
	if c.Note != "" {
		text += " (" + c.Note + ")"
	}
	return text
}

// fileClass returns what the files of a directory's line have in common.
func fileClass(c wire.Change) wire.Change {
	what := "changed"
	if c.Before == "" && c.After != "" {
		what = "created"
	} else if c.Before != "" && c.After == "" {
		what = "deleted"
	}
	return wire.Change{Before: what, After: what, Reversal: c.Reversal, Observed: c.Observed, Note: c.Note}
}

// summarizeChanges returns one change for each resource, and one for the files of a directory. The kind of the latter is a count.
func summarizeChanges(changes []wire.Change) (out []wire.Change) {
	places := map[wire.Change]int{}
	var folded []wire.Change
	for _, c := range changes {
		key := c
		key.Before, key.After = "", ""
		if i, known := places[key]; known {
			folded[i] = record.Fold(folded[i], c)
		} else {
			places[key], folded = len(folded), append(folded, c)
		}
	}
	var classes []wire.Change
	paths, files := map[wire.Change][]string{}, map[wire.Change]wire.Change{}
	for _, c := range folded {
		if c.Kind != wire.ChangeFile || c.Name == "" {
			out = append(out, c)
			continue
		}
		class := fileClass(c)
		if paths[class] == nil {
			classes = append(classes, class)
		}
		paths[class] = append(paths[class], c.Name)
		class.Name = c.Name
		files[class] = c
	}
	for _, class := range classes {
		for _, g := range pathgroup.Of(paths[class], maxTaskFiles) {
			c := class
			c.Name = g.Path
			if g.Count == 1 {
				c = files[c]
			} else {
				c.Kind = wire.ChangeKind(fmt.Sprintf("%d files in", g.Count))
			}
			out = append(out, c)
		}
	}
	return out
}
