package undo

import (
	"slices"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/wire"
)

// maxCommands bounds the command lines of one item, such as those of a loop, and maxHostCommands
// those of a host.
const (
	maxCommands     = 20
	maxHostCommands = 500
)

// explainPrograms marks the items of commands that only read as harmless, and returns the command
// lines of the items. One item stands for all tasks that have the same name and program.
func (h *hostPlan) explainPrograms(items []wire.UndoItem) (commands []record.UndoneCommand) {
	readers := map[itemKey][]string{}
	writers := map[itemKey][]string{}
	for _, s := range h.steps {
		lines := writers
		if s.ReadsOnly {
			lines = readers
		}
		for _, c := range s.Changes {
			if c.Kind == wire.ChangeProgram {
				key := keyOf(c, s.Task)
				lines[key] = addCommand(lines[key], s.Command)
			}
		}
	}

	listed := map[itemKey]bool{}
	for i, it := range items {
		key := keyOf(it.Change, it.Task)
		lines := writers[key]
		if lines == nil && readers[key] != nil && record.Unknown(it) {
			lines = readers[key]
			items[i].Harmless = true
			items[i].Reason = "it only reads"
		}

		hasText := slices.ContainsFunc(lines, func(line string) bool { return line != "" })
		if !hasText || listed[key] || len(commands) >= maxHostCommands {
			continue
		}
		listed[key] = true
		for _, line := range lines {
			commands = append(commands, record.UndoneCommand{Task: it.Task, Program: it.Change.Name, Text: line})
		}
	}
	return commands
}

// hasUnknownEffects reports whether the run has a program that may have changed anything.
func (h *hostPlan) hasUnknownEffects() bool {
	isProgram := func(c wire.Change) bool { return c.Kind == wire.ChangeProgram && !runsApt(c) }
	return slices.ContainsFunc(h.steps, func(s change.Step) bool {
		return !s.ReadsOnly && slices.ContainsFunc(s.Changes, isProgram)
	})
}

// addCommand adds a new line. An empty one stands for those that are unknown or do not fit.
func addCommand(lines []string, line string) []string {
	if len(lines) >= maxCommands && !slices.Contains(lines, line) {
		line = ""
	}
	if slices.Contains(lines, line) {
		return lines
	}
	return append(lines, line)
}
