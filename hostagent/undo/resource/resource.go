// Package resource defines the types that modules use to describe their changes, and that the undo store uses
// to read and restore the changed resources.
package resource

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"volant/wire"
)

// Change is what a module is about to change. The zero value is Scratch.
type Change struct {
	Kind wire.ChangeKind
	Name string // see wire.ChangeKind
	// Tree extends the change of a file to everything below it.
	Tree bool
	// Source is a file whose content Name is about to get. With it, the change can be undone even
	// if the agent dies before it has read the new state.
	Source string
	// CopyOf is the file of the host that Name becomes a copy of.
	CopyOf string
	// Described says of a program that the module has described all its effects. It is
	// still observed, but not reported as unknown.
	Described bool
	// Metadata says that the content of a file stays, so that it need not be saved. If the same
	// sub-task then describes the file without it, that is a second change.
	Metadata bool
	// Keys says that a file lists authorized SSH keys, whatever its name.
	Keys bool
	// Tentative says that the module may well change nothing, so the old state can wait in memory.
	Tentative bool
	// Irreversible says why the change of a working copy, which was described before, must stay.
	Irreversible string
	// Code is the file with the source code of a program, if the task's arguments do not name it.
	Code string
}

// Scratch is a change that does not outlast the sub-task, such as a temporary file.
func Scratch() Change { return Change{} }

// File is the creation, removal or change of one file, directory or link. A final link is not followed.
func File(path string) Change { return Change{Kind: wire.ChangeFile, Name: path} }

// Attributes is File for a change of the owner, mode, label, flags or times alone.
func Attributes(path string) Change { return Change{Kind: wire.ChangeFile, Name: path, Metadata: true} }

// Replace is File for a path that gets the content of source.
func Replace(path, source string) Change {
	return Change{Kind: wire.ChangeFile, Name: path, Source: source}
}

// Tree is File for a path and everything that is below it before or after the sub-task.
func Tree(path string) Change { return Change{Kind: wire.ChangeFile, Name: path, Tree: true} }

// Program is a command or Python module that may change anything.
func Program(name string) Change { return Change{Kind: wire.ChangeProgram, Name: name} }

// Tool is a program, such as systemctl, whose effects the module has described.
func Tool(name string) Change { return Change{Kind: wire.ChangeProgram, Name: name, Described: true} }

// Packages is a change by the package manager. Undo finds the packages by comparing its database, and leaves its caches.
func Packages() Change { return Change{Kind: wire.ChangePackage} }

// Named is a change of another kind.
func Named(kind wire.ChangeKind, name string) Change { return Change{Kind: kind, Name: name} }

// State is the state of a resource, without its content. The zero value means absent.
type State struct {
	// Data is what must be equal for two states to be the same, with a digest of any content.
	Data []byte `cbor:"1,keyasint,omitempty"`
	// Extra is restored but not compared, such as a modification time.
	Extra []byte `cbor:"2,keyasint,omitempty"`
	// Summary is for people, see wire.Change.Before. It has no secret.
	Summary string `cbor:"3,keyasint,omitempty"`
	// Outline stands for Data, with the modification time instead of the content. It is compared if
	// either state is Shallow, which means that the content was not read.
	Outline []byte `cbor:"4,keyasint,omitempty"`
	Shallow bool   `cbor:"5,keyasint,omitempty"`
}

// Exists reports whether the resource was there.
func (s State) Exists() bool { return len(s.Data) > 0 }

// Equal reports whether two states are the same.
func (s State) Equal(other State) bool {
	if s.Shallow || other.Shallow {
		return bytes.Equal(s.Outline, other.Outline)
	}
	return bytes.Equal(s.Data, other.Data)
}

// Restoration asks for a resource, which was just read as From, to be put into the state To.
type Restoration struct {
	Name     string
	From, To State
	Content  io.Reader // what Read wrote when it returned To
	// Left is the state that the run left. It equals From, but has the Extra of that time. For a restart or
	// reload, To is what Read returned before the run's first one, and Left what it returned after the last.
	Left State
	// Check changes nothing, and returns the error that can be foreseen.
	Check bool
	// Purge also deletes the configuration files and data of a package.
	Purge bool
	// Preexisted reports whether a file of a package was there before its installation. It may be
	// nil.
	Preexisted func(path string) bool
	// Gone reports, with Check, whether the preview has already removed or replaced the file at
	// a path. Without it, the conflicts of directories are not foreseen.
	Gone func(path string) bool
	// SyncLater, unless nil, takes over the duty to sync the directory of a file that has changed.
	SyncLater func(dir string)
}

// Errors of Kind.Restore, wrapped with the reason. Any other error is a failure.
var (
	ErrConflict    = errors.New("conflict")
	ErrNotReversed = errors.New("not reversed")
	// ErrIncomplete is an ErrNotReversed after the resource was restored as far as possible.
	ErrIncomplete = fmt.Errorf("%w", ErrNotReversed)
	// ErrNotRunning is the result of a restart or reload that left a stopped service alone.
	ErrNotRunning = errors.New("it is not running")
	// ErrNoReload is that of a reload which the service does not support.
	ErrNoReload = errors.New("it cannot be reloaded")
)

// Kind reads and restores the resources of one wire.ChangeKind.
type Kind interface {
	// Read returns the present state. If content is not nil, it gets what Restore needs besides the state.
	Read(ctx context.Context, name string, content io.Writer) (State, error)
	Restore(ctx context.Context, r Restoration) error
	Reversal() wire.Reversal
}

// Batch is a Kind whose resources depend on each other, as packages do. Those that one sub-task changed
// are restored in one call instead of by Restore.
type Batch interface {
	// RestoreAll returns what Restore would for each element of list.
	RestoreAll(ctx context.Context, list []Restoration) []error
}

// Observation is a change that was found by comparing the host before and after a program.
type Observation struct {
	Kind          wire.ChangeKind
	Name          string
	Before, After State
	Content       []byte // of Before
	// Directory is the state that the directory of a file had before, if it is known.
	Directory State
	// Load, if set, returns the content in place of Content, so that only one is in memory at a time.
	Load func() ([]byte, error)
	// Unrestorable says why the change is only reported. It is empty for one that can be reversed.
	Unrestorable string
	// ByOther says that this is because another process or user may have made the change.
	ByOther bool
	// Foreign says that another process wrote the file, so that even a described change of it must stay.
	Foreign bool
	// Anonymous says that the kernel did not tell which process made the change.
	Anonymous bool
}

// OldContent returns the content of Before.
func (o *Observation) OldContent() ([]byte, error) {
	if o.Load != nil {
		return o.Load()
	}
	return o.Content, nil
}
