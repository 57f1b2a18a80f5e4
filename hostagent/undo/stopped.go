package undo

import (
	"slices"
	"strings"

	"volant/hostagent/undo/system"
	"volant/wire"
)

// noteServices opens the log before a command that may stop a service, since that notes which
// services run.
func (r *Recorder) noteServices() {
	if line := r.watch.commandLine(); strings.Contains(line, "stop") || strings.Contains(line, "kill") {
		_ = r.begin() // the first change reports the error
	}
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
