package native

import (
	"errors"
	"path/filepath"
	"strings"

	"volant/hostagent/subtask"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

// ErrWouldAct ends a module that is to read only, before it changes anything.
var ErrWouldAct = errors.New("the module would change the host")

// Act must be called before anything that changes the host, or may: a file written, a
// program run that does more than read. It describes the change, so that undo can save the old
// state first; the path of a file may be relative to the sub-task's working directory.
// A module that changes something without it also breaks reading ahead: its answer would count
// for one that changed nothing. The error ends the module; a module that goes on all the same
// gives no result. Call it again with resource.Scratch after reading that may have blocked: it
// also stops a module that was abandoned meanwhile.
func (e *Env) Act(c resource.Change) error {
	if e.Abandoned != nil && e.Abandoned() {
		return subtask.ErrAbandoned
	}
	if e.ReadOnly || e.NoChange && definite(c) {
		e.Refused = true
		return ErrWouldAct
	}
	e.Acted = true
	if e.Describe == nil || c.Kind == "" {
		return nil
	}
	e.describe(c)
	return e.Act(resource.Scratch()) // saving the old state may have blocked
}

// definite reports whether a module would report c as a change. A program may only read, and
// systemd's daemon-reload does not count.
func definite(c resource.Change) bool {
	return c.Kind != "" && c.Kind != wire.ChangeProgram && c.Kind != wire.ChangeReload && !c.Tentative
}

// describe passes a change on. A file gets its resolved path, and is left out if an earlier
// description covers it.
func (e *Env) describe(c resource.Change) {
	if c.Kind != wire.ChangeFile {
		e.Describe(c)
		return
	}
	path := e.AbsPath(c.Name)
	if c.Name = files.Resolve(path); strings.HasSuffix(path, "/") && IsLink(c.Name) { // most calls follow such a link
		target := c
		target.Name = Realpath(c.Name)
		e.describe(target)
	}
	if c.Source != "" {
		c.Source = e.AbsPath(c.Source)
	}
	for dir := c.Name; len(e.trees) > 0 && dir != "/"; dir = filepath.Dir(dir) {
		if e.trees[dir] {
			return
		}
	}
	if c.Tree {
		if e.trees == nil {
			e.trees = map[string]bool{}
		}
		e.trees[c.Name] = true
	}
	e.Describe(c)
}

// NewParents are the changes of making the missing directories above path, outermost first.
func (e *Env) NewParents(path string) (changes []resource.Change) {
	for dir := filepath.Dir(files.Resolve(e.AbsPath(path))); !Exists(dir) && dir != "/"; dir = filepath.Dir(dir) {
		changes = append([]resource.Change{resource.File(dir)}, changes...)
	}
	return changes
}

// ActAll is Act for each of the changes.
func (e *Env) ActAll(changes []resource.Change) error {
	for _, c := range changes {
		if err := e.Act(c); err != nil {
			return err
		}
	}
	return e.Act(resource.Scratch())
}
