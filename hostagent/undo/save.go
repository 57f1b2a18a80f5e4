package undo

import (
	"context"
	"errors"
	"strings"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

const (
	// maxConfigSize is the size up to which a file may be configuration that causes a lockout.
	maxConfigSize = 1 << 20
	// entryCost estimates the room that an entry needs in a log, besides its content.
	entryCost = 2 << 10
)

var errNoUndoData = errors.New("this undo keeps no undo data, because undo or record is off")

func cannotSave(err error) error { return notReversed("it cannot be saved first: " + err.Error()) }

// mustSave reports whether a resource stays as it is now unless that state has been saved.
func (u *undoer) mustSave(e *entry, now resource.State) bool {
	if !u.req.Lockout {
		return !u.puttingBack
	}

	configuration := (within(e.Name, "/etc") || strings.Contains(e.Name, "/.")) && files.Size(now) <= maxConfigSize
	mayLockOut := configuration || e.decidesAccess() || savedBytes(e, now) == 0
	return u.opt.Scope != nil && !mayLockOut
}

// keepsContent reports whether restoring a file changes only its attributes.
func keepsContent(e *entry, now resource.State) bool {
	return e.Metadata && isRegular(e.Before) && isRegular(now)
}

// savedBytes returns the size of the content that restoring an entry destroys.
func savedBytes(e *entry, now resource.State) int64 {
	if e.Kind != wire.ChangeFile || keepsContent(e, now) {
		return 0
	}
	return files.Size(now)
}

// save precedes the restoration of an entry. It returns nil once the present state is on disk.
func (u *undoer) save(ctx context.Context, e *entry, now resource.State) error {
	r := u.recorder
	if r == nil {
		return errNoUndoData
	}
	if e.Kind == wire.ChangePackage { // observation finds the packages and their files
		u.describe(ctx, resource.Tool(wire.UndoModule))
		return nil
	}
	if err := u.enlist(r); err != nil {
		return err
	}

	r.scope.NoDiff = u.hidesDiff(e)
	c := resource.Change{Kind: e.Kind, Name: e.Name, Keys: e.Keys, Metadata: keepsContent(e, now)}
	return r.saveDurably(ctx, c, &intent{State: e.Before, Step: e.step.time})
}

// saveDurably is Describe for a change that an undo makes.
func (r *Recorder) saveDurably(ctx context.Context, c resource.Change, to *intent) error {
	s := subject{c.Kind, c.Name}
	if c.Kind == wire.ChangeFile {
		s.name = files.Resolve(c.Name)
	}

	r.mu.Lock()
	if earlier := r.latest[s]; earlier != nil { // each change has its own intent
		r.settle(ctx, earlier)
		delete(r.latest, s)
	}
	r.intent = to
	r.mu.Unlock()

	r.Describe(ctx, c)

	r.mu.Lock()
	defer r.mu.Unlock()
	r.intent = nil
	switch e := r.latest[s]; {
	case e == nil:
		return errors.New("a link in its path has changed")
	case e.unsaved != nil:
		return errors.New(e.unsaved.Error()) // its class would change the item's status
	case e.Reversal == wire.ReversalNone:
		return errors.New(e.Note)
	}
	return r.out.log.sync()
}

// saveLimit returns the size limit of the undo's own data. It is negative if there is no such data.
func (t *transaction) saveLimit() (limit int64) {
	switch {
	case t.opt.Scope != nil:
		_, limit = limitsOf(t.opt.Scope)
	case !t.opt.Check:
		limit = -1
	case t.req.SaveLimit != 0:
		limit = t.req.SaveLimit
	default:
		_, limit = t.dir.limits(&storedRun{listed: listed{name: t.log, size: chunkSize}})
	}
	return limit
}

// room estimates how much the undo of a run can save within a size limit. See runLog.admit.
func (d *directory) room(undone string, limit int64) int64 {
	defer d.lock()()
	free := limit
	var logs int64
	for _, r := range d.runs() {
		if _, own := d.limits(r); own != limit {
			continue
		}
		if open, _ := d.use(r); open || r.name == undone || d.pinned(r) {
			free -= r.total()
		} else {
			logs += r.size
		}
	}
	return max(free-limit/16-min(logs, limit/2), min(free, chunkSize))
}
