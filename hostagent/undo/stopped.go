package undo

import (
	"slices"
	"strings"

	"volant/hostagent/undo/require"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// noteServices opens the log before a program that may stop a service, since that notes which
// services run. The removal of a package stops its service before it changes a file.
func (r *Recorder) noteServices() {
	line := r.watch.commandLine()
	named := func(word string) bool { return strings.Contains(line, word) }
	mayStop := slices.ContainsFunc([]string{"stop", "kill", "remove", "purge", "erase"}, named)
	if mayStop || (r.watch.hasArguments() && require.RemovesPackages(r.watch.task)) {
		_ = r.begin() // the first change reports the error
	}
}

// runningBefore returns what ran before the sub-task. A Python module may have started its service
// by the time that the log is opened.
func (r *Recorder) runningBefore() *system.Running {
	running := system.ReadRunning()
	if earlier := r.watch.running; earlier != nil {
		running.Services = slices.Clone(earlier.Services)
	}
	for _, e := range r.entries {
		if e.Kind == wire.ChangeUnit && !e.Unknown && !system.Runs(e.Before) {
			running.Services = slices.DeleteFunc(running.Services, func(name string) bool { return name == e.Name })
		}
	}
	return running
}

// findRestarts turns the start of a service that ran before the run into a restart. Something that
// is not recorded stopped it, such as a command, and reversing only the start would leave it down.
func (h *history) findRestarts() {
	before := h.beforeRun()
	if before == nil || h.isUndo() {
		return
	}

	seen := map[string]bool{}
	for _, s := range h.steps {
		for _, e := range s.entries {
			if !ofService(e.Kind) || seen[e.Name] {
				continue
			}

			seen[e.Name] = true
			started := e.Kind == wire.ChangeUnit && !system.Runs(e.Before) && system.Runs(e.After)
			if started && slices.Contains(before.Services, e.Name) {
				e.Kind = wire.ChangeRestart
				e.Before = e.After
			}
		}
	}
}
