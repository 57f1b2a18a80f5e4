package summary

import (
	"cmp"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/wire"
)

// Commands has the command lines of a host by task and program.
type Commands map[[2]string][]string

// CommandsOf returns the command lines of a host.
func CommandsOf(u *record.Undone) Commands {
	commands := Commands{}
	for _, c := range u.Commands[:min(len(u.Commands), wire.MaxChanges)] {
		key := [2]string{c.Task, c.Program}
		commands[key] = append(commands[key], strings.TrimSpace(c.Text))
	}
	return commands
}

// Take removes and returns the command lines of an item. An empty one is not known.
func (c Commands) Take(it wire.UndoItem) []string {
	if it.Change.Kind != wire.ChangeProgram {
		return nil
	}

	key := [2]string{it.Task, it.Change.Name}
	texts := c[key]
	delete(c, key)
	return texts
}

// HostLines is Lines with a line for each command of a program. Commands that only read are listed
// only with all. For a host that a cause has stopped, the lines say what an override would do.
func HostLines(u *record.Undone, all bool) (lines []Line) {
	commands := CommandsOf(u)
	items := slices.Clone(u.Items)
	for i, it := range items {
		if u.Stops(it) { // Causes has the evidence
			items[i].Reason, items[i].Detail, items[i].Change.Note = "", "", ""
		}
	}
	items = slices.DeleteFunc(items, func(it wire.UndoItem) bool { return u.Stops(it) && it.Change.Name == record.UndoData })

	for _, l := range Lines(items, all) {
		texts := commands.Take(l.UndoItem)
		if texts == nil {
			lines = append(lines, l)
			continue
		}

		if l.Section == Notes && !all {
			continue
		}
		if l.Change.Untracked && l.Reason == l.Change.Note { // the heading says it
			l.Reason = ""
		}
		for _, text := range texts {
			l.Command = text
			lines = append(lines, l)
		}
	}
	return lines
}

// Target describes where a link points, such as " -> releases/1", and the state to which a package
// returns. It is "" for other lines.
func (l *Line) Target() string {
	if c := l.Change; c.Kind == wire.ChangePackage && l.Did == restored && c.Before != "" && c.After != "" {
		return " to " + c.Before + " (instead of " + c.After + ")"
	}

	earlier, later := l.Change.States()
	before, after := earlier.LinkTarget, later.LinkTarget

	switch {
	case before == "" && after == "":
		return ""
	case l.Section != Done && after == "":
		return " (before the run -> " + before + ")"
	case l.Section != Done: // it may have changed since
		return " (after the run -> " + after + ")"
	case before == "" && l.Change.Before != "":
		return " (instead of a link to " + after + ")"
	case before != "" && after != "" && before != after:
		return " -> " + before + " (instead of " + after + ")"
	}
	return " -> " + cmp.Or(before, after)
}
