package undo

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/internal/mounts"
	"volant/wire"
)

// maxOperands bounds the paths of a command that are examined outside the tracked directories.
const maxOperands = 16

// vanishedOperand is the note of such a path that is gone after the command.
const vanishedOperand = "a command moved or removed it"

// commandLine returns the text of the task's command, or "".
func (w *watch) commandLine() string {
	if !w.hasArguments() {
		return ""
	}

	var texts []string
	for _, key := range []string{"_raw_params", "cmd", "argv"} {
		eachText(w.task.Args.Lookup(key), func(text string) { texts = append(texts, text) })
	}
	return strings.Join(texts, " ")
}

// noteOperands reads the attributes of the untracked paths in a command that moves or removes
// files.
func (r *Recorder) noteOperands(ctx context.Context) {
	w := &r.watch
	line := w.commandLine()
	if !strings.Contains(line, "mv ") && !strings.Contains(line, "rm ") {
		return
	}

	for _, word := range decide.Words([]byte(line)) {
		if !filepath.IsAbs(word) || mounts.Current().Holds(word) || len(w.operands) == maxOperands {
			continue
		}
		e := &entry{Kind: wire.ChangeFile, Name: files.Resolve(filepath.Clean(word)), Metadata: true, Observed: true, settled: true}
		if slices.ContainsFunc(r.scope.Tracked, func(dir string) bool { return within(word, dir) || within(e.Name, dir) }) {
			continue
		}
		e.Before, _ = r.kinds.of(e).Read(ctx, e.Name, nil) // what cannot be read is not reported
		e.giveUpFor(doubtVanished, vanishedOperand)
		w.operands = append(w.operands, e)
	}
}

// vanishedOperands returns the entries of those that are gone, so that undo keeps what replaces
// them.
func (r *Recorder) vanishedOperands() (gone []*entry) {
	for _, e := range r.watch.operands {
		known := slices.ContainsFunc(gone, func(other *entry) bool { return other.Name == e.Name })
		if e.Before.Exists() && !known && missing(e.Name) {
			gone = append(gone, r.number(e))
		}
	}
	return gone
}
