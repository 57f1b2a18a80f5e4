package undo

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/internal/mounts"
	"volant/internal/shorten"
	"volant/wire"
)

// entry is one change of one resource, as a log keeps it.
type entry struct {
	N        int             `cbor:"1,keyasint"` // identifies its content within the sub-task
	Kind     wire.ChangeKind `cbor:"2,keyasint"`
	Name     string          `cbor:"3,keyasint,omitempty"`
	Before   resource.State  `cbor:"4,keyasint,omitempty"`
	After    resource.State  `cbor:"5,keyasint,omitempty"`
	Parts    int             `cbor:"6,keyasint,omitempty"` // frames of content
	Reversal wire.Reversal   `cbor:"7,keyasint"`
	Note     string          `cbor:"8,keyasint,omitempty"` // why it is not reversed
	Observed bool            `cbor:"9,keyasint,omitempty"`
	// Metadata and Keys are those of resource.Change.
	Metadata bool `cbor:"10,keyasint,omitempty"`
	Keys     bool `cbor:"11,keyasint,omitempty"`
	// Expected is the SHA-256 of resource.Change.Source.
	Expected []byte `cbor:"12,keyasint,omitempty"`
	Task     string `cbor:"13,keyasint,omitempty"`
	Private  bool   `cbor:"14,keyasint,omitempty"`
	Command  []byte `cbor:"15,keyasint,omitempty"` // the encoded wire.Task of a handler
	// Unknown says that a state could not be read, so that equal states mean nothing.
	Unknown bool `cbor:"16,keyasint,omitempty"`
	// Packaged says that it was observed while packages changed.
	Packaged bool `cbor:"17,keyasint,omitempty"`
	NoDiff   bool `cbor:"20,keyasint,omitempty"` // see wire.UndoScope
	// ContentFile is the number of the content file without which it cannot be restored, or 0. See contentName.
	ContentFile int `cbor:"23,keyasint,omitempty"`
	// Dangling says that the old link led nowhere. Moved says that a new file existed under another name before the task.
	Dangling bool `cbor:"24,keyasint,omitempty"`
	Moved    bool `cbor:"25,keyasint,omitempty"`
	// Intent is set in the log of an undo. PutBack says that the undo reversed a change of its own.
	Intent  *intent `cbor:"30,keyasint,omitempty"`
	PutBack bool    `cbor:"31,keyasint,omitempty"`
	// CopyOf is that of resource.Change.
	CopyOf string `cbor:"40,keyasint,omitempty"`
	// Unproven says that another process may have made the change. Only a lockout revert restores
	// it.
	Unproven bool `cbor:"50,keyasint,omitempty"`
	// LacksState says that files which belong with this one changed unsaved. See toolState.
	LacksState bool `cbor:"51,keyasint,omitempty"`
	// Doubt classifies Note.
	Doubt doubt `cbor:"52,keyasint,omitempty"`
	// Rules is set once a run has started a firewall.
	Rules *liveRules `cbor:"59,keyasint,omitempty"`
	// Times is set in the entry of kindTimes.
	Times []timeChange `cbor:"60,keyasint,omitempty"`

	settled bool // After is known
	inTree  bool
	unsaved error  // why the old state was not saved
	held    []byte // the content of a tentative change, which is not in the log yet
	late    bool   // it was described after a program had started
	step    *step  // when it was read from a log
}

// intent is what an undo is about to do with a resource.
type intent struct {
	State resource.State `cbor:"1,keyasint,omitempty"` // stands for entry.After if the undo is killed
	Step  int64          `cbor:"2,keyasint,omitempty"` // the time of the step that it reverses
}

// subject identifies a resource.
type subject struct {
	kind wire.ChangeKind
	name string
}

func (e *entry) subject() subject { return subject{e.Kind, e.Name} }

// giveUp makes e a change that is only reported. The first reason stays.
func (e *entry) giveUp(why string) {
	if e.Reversal != wire.ReversalNone {
		e.Reversal, e.Note = wire.ReversalNone, why
	}
}

// oldTarget returns the path that a link led to before the change, or "".
func (e *entry) oldTarget() string {
	if e.Kind != wire.ChangeFile {
		return ""
	}
	target := files.Target(e.Before)
	if target == "" || filepath.IsAbs(target) {
		return target
	}
	return filepath.Join(filepath.Dir(e.Name), target)
}

func (e *entry) noteDangling() {
	if target := e.oldTarget(); target != "" {
		e.Dangling = missing(target)
	}
}

// missing reports whether a path is known not to exist.
func missing(path string) bool {
	if mounts.Current().Holds(path) {
		return false
	}
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// repeated reports whether undo repeats the change instead of reversing it.
func (e *entry) repeated() bool {
	return e.Kind == wire.ChangeRestart || e.Kind == wire.ChangeReload || e.Kind == wire.ChangeProgram
}

// unchanged reports whether the sub-task left the resource as it was.
func (e *entry) unchanged() bool {
	if e.Reversal == wire.ReversalNone && e.Before.Shallow && !bytes.Equal(e.Before.Extra, e.After.Extra) {
		return false // new content can have the old size and modification time
	}
	return !e.Unknown && !e.repeated() && e.Before.Equal(e.After)
}

func (e *entry) change() wire.Change {
	return wire.Change{
		Kind: e.Kind, Name: clip(e.Name), Before: clip(e.Before.Summary), After: clip(e.After.Summary),
		Reversal: e.Reversal, Observed: e.Observed, Note: clip(e.Note), Untracked: e.Doubt == doubtUntracked,
	}
}

// clip shortens a text to what the protocol allows.
func clip(s string) string { return shorten.Text(s, wire.MaxText, "") }

// trim removes elements beyond wire.MaxChanges, minor ones first, and returns how many.
func trim[T any](list *[]T, minor func(T) bool) int {
	excess := max(len(*list)-wire.MaxChanges, 0)
	left := excess
	*list = slices.DeleteFunc(*list, func(e T) bool {
		if left == 0 || !minor(e) {
			return false
		}
		left--
		return true
	})
	*list = (*list)[:len(*list)-left]
	return excess
}

func reversible(c wire.Change) bool { return c.Reversal != wire.ReversalNone }

// kinds finds the resource.Kind of entries. One goroutine at a time may use it.
type kinds struct {
	system map[wire.ChangeKind]resource.Kind
}

// of returns nil for a kind that this release does not know.
func (k *kinds) of(e *entry) resource.Kind {
	if e.Kind == wire.ChangeFile {
		return system.Files(files.For(resource.Change{Metadata: e.Metadata, Keys: e.Keys}))
	}
	if k.system == nil {
		k.system = system.Kinds()
	}
	return k.system[e.Kind]
}
