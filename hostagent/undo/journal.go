package undo

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/system"
	"volant/wire"
)

const (
	// openFor is how long an interrupted undo can be continued with what it knew and saved.
	openFor         = 7 * 24 * time.Hour
	maxJournalBytes = 64 << 20
)

// journal is what an open undo has to remember, between its requests and for another attempt.
// It is one frame, sealed with a key of the undone run.
type journal struct {
	// Expected are the services that have to work, as the first attempt found them.
	Expected []baseline.Expected `cbor:"1,keyasint,omitempty"`
	// Actions are what the attempts do to services, in order.
	Actions  []serviceAction `cbor:"2,keyasint,omitempty"`
	Deferred []named         `cbor:"3,keyasint,omitempty"` // see removals.deferred
	// Logs are those in which the attempts saved the run's state, in order, and Keys are theirs.
	Logs []string `cbor:"4,keyasint,omitempty"`
	Keys [][]byte `cbor:"5,keyasint,omitempty"`
	// Failures are those of the present attempt.
	Failures []baseline.Failure `cbor:"6,keyasint,omitempty"`
	// Committed says that packages may have been removed, so the run's state cannot come back.
	Committed bool `cbor:"7,keyasint,omitempty"`
	// Adopted are the resources that interrupted attempts have restored. See transaction.adopt.
	Adopted []named `cbor:"8,keyasint,omitempty"`
	// Reloaded are the services whose addresses have to be those from before the run.
	Reloaded []baseline.Reloaded `cbor:"9,keyasint,omitempty"`
	// Unresolved outlasts the undo. Ended says that the journal is kept only for that.
	Unresolved unresolved `cbor:"10,keyasint,omitempty"`
	Ended      bool       `cbor:"11,keyasint,omitempty"`
	// RuntimeRules are the rules of firewalld that were in no file when the undo began.
	RuntimeRules []system.FirewalldRule `cbor:"12,keyasint,omitempty"`
	Sites        websites               `cbor:"13,keyasint,omitempty"`
	// EndedBy is the provisional undo that may reopen the journal, which therefore stays whole.
	EndedBy string `cbor:"14,keyasint,omitempty"`
	// NewPorts are those that the undo may close, as the first attempt found them.
	NewPorts []newPort `cbor:"15,keyasint,omitempty"`
	// Key 16 is reserved.

	// Override and Kept are those of the requests so far, which another attempt continues.
	Override bool     `cbor:"17,keyasint,omitempty"`
	Kept     []string `cbor:"18,keyasint,omitempty"`
	// Halted is the action at which the present attempt has stopped.
	Halted *failedAction `cbor:"19,keyasint,omitempty"`
}

// isOpen reports whether a run is being undone, or is an undo that has not ended.
func (d *directory) isOpen(log string) bool {
	found := d.stat([]string{log + openSuffix}, openSuffix)
	return len(found) > 0 && time.Since(found[0].modified) < openFor
}

// pinOpen keeps a run in the store until its marker is removed, or for openFor.
func (d *directory) pinOpen(log string) error { return d.markWith(log+openSuffix, "") }

// load reads the journal, and reports whether it is that of an undo that can be continued.
func (t *transaction) load() bool {
	if t.readJournal() && !t.Ended {
		return true
	}
	t.journal = journal{Unresolved: t.Unresolved}
	return false
}

// reopen serves wire.UndoReopen.
func (t *transaction) reopen() error {
	isOwn := t.readJournal() && t.opt.Scope != nil && t.EndedBy == t.opt.Scope.Run
	removedUser := slices.ContainsFunc(t.Deferred, func(n named) bool { return n.Kind == wire.ChangeUser })
	switch {
	case len(t.h.steps) == 0:
		return nil
	case !isOwn:
		return errors.New("the host has no journal of this undo's end")
	case t.Committed || removedUser:
		return errors.New("the undo has removed packages or changed the accounts of services")
	case !t.req.Planned:
		return nil
	}

	t.Ended = false
	t.EndedBy = ""
	t.Unresolved.Sites = nil // the controller asks them again
	for _, log := range append([]string{t.log}, t.Logs...) {
		_ = t.dir.pinOpen(log) // abort reports what has not come back
	}
	return t.write()
}

// readJournal reports whether there is a journal that is younger than openFor.
func (t *transaction) readJournal() bool {
	f, err := t.dir.open(t.log+journalSuffix, unix.O_RDONLY)
	if err != nil {
		return false
	}
	defer f.Close() //nolint:errcheck // only read

	st, err := f.Stat()
	if err != nil {
		return false
	}

	var plain head
	only, ok := (&scanner{file: f, size: min(st.Size(), maxJournalBytes)}).frameAt(0)
	if !ok || t.h.cbor.Unmarshal(only.plain, &plain) != nil || !t.h.decode(f, plain.Key, only, &t.journal) {
		return false
	}
	for i := range t.Unresolved.Actions {
		t.Unresolved.Actions[i].upgrade()
	}
	return time.Since(st.ModTime()) < openFor
}

// write replaces the journal, and waits for the disk. A lockout revert goes on without it.
func (t *transaction) write() error { return t.writeJournal(&t.journal) }

func (t *transaction) writeJournal(j *journal) error {
	if t.opt.Check || t.key == nil {
		return nil
	}

	content := appendFrame(nil, &head{Kind: frameJournal, Key: t.key.id}, t.key, encode(j))
	err := t.dir.replace(t.log+journalSuffix, content)
	if err != nil && !t.req.Lockout {
		return fmt.Errorf("writing the journal of the undo: %w", err)
	}
	return nil
}

func (d *directory) replace(name string, content []byte) error {
	const temporary = "journal.tmp" // one undo at a time has the store
	f, err := d.open(temporary, unix.O_WRONLY|unix.O_CREAT|unix.O_TRUNC)
	if err != nil {
		return err
	}

	_, err = f.Write(content)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = unix.Renameat(d.fd, temporary, d.fd, name)
	}
	if err != nil {
		_ = d.remove(temporary)
		return err
	}
	_ = unix.Fsync(d.fd) // not every file system can
	return nil
}

// enlist makes sure that what a recorder saves stays in the store, and can be read to put it back.
func (t *transaction) enlist(r *Recorder) error {
	if err := r.begin(); err != nil {
		return err
	}

	log := r.out.log.name
	key := r.out.key.raw
	if slices.ContainsFunc(t.Keys, func(known []byte) bool { return bytes.Equal(known, key) }) {
		return nil
	}
	if err := t.dir.pinOpen(log); err != nil {
		return err
	}

	if !slices.Contains(t.Logs, log) {
		t.Logs = append(t.Logs, log)
	}
	t.Keys = append(t.Keys, bytes.Clone(key))
	err := t.write()
	if err != nil {
		t.Keys = t.Keys[:len(t.Keys)-1]
	}
	return err
}

// close ends the undo. What it saved is then kept like the data of any run.
func (t *transaction) close() {
	if t.opt.Check {
		return
	}

	// What cannot be removed expires.
	t.Ended = true
	switch {
	case t.EndedBy != "" && t.write() == nil:
	case t.Unresolved.empty():
		_ = t.dir.remove(t.log + journalSuffix)
	default:
		_ = t.writeJournal(&journal{Unresolved: t.Unresolved, Ended: true}) // the open one has the same services
	}
	_ = t.dir.remove(t.log + openSuffix)
	for _, log := range t.Logs {
		_ = t.dir.remove(log + openSuffix)
	}
	_ = unix.Fsync(t.dir.fd)
}
