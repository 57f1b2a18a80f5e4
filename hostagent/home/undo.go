package home

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"volant/hostagent/idle"
)

// Undo is the undo store of the home's user.
func (h Home) Undo() string { return h.Path("undo") }

// WorkerUndo returns the undo store of a worker that runs as this process's user, or "" for a
// worker of a transient agent. agent is as for NewWorkerDirs. Unlike a cache, the store does not
// move when a disk is full.
func WorkerUndo(agent Home) string {
	if agent.Transient() {
		return ""
	}
	if h := cmp.Or(agent, DefaultHome(0, "")); os.Getuid() == 0 && h.Open() == nil && unix.Access(string(h), unix.W_OK) == nil {
		return h.Undo()
	}
	return idle.UndoOf(os.Getuid())
}

// purgeUndo removes the undo store of this user's workers. Root's stays if root has an agent, which shares it.
func purgeUndo() error {
	dirs := []string{idle.UndoOf(os.Getuid())}
	if h := DefaultHome(0, ""); os.Getuid() == 0 {
		if _, err := os.Lstat(h.Path("key")); errors.Is(err, fs.ErrNotExist) {
			dirs = append(dirs, h.Undo())
		}
	}
	var errs []error
	for _, dir := range dirs {
		errs = append(errs, removeUndo(dir, os.Getuid()))
	}
	return errors.Join(errs...)
}

func removeUndo(dir string, uid int) error {
	st, err := os.Lstat(dir)
	if err != nil {
		return nil //nolint:nilerr // there is no store
	}
	if o, ok := owner(st); ok && o == uid {
		if err := os.RemoveAll(dir); err != nil {
			return fmt.Errorf("removing the undo store: %w", err)
		}
	}
	return nil
}
