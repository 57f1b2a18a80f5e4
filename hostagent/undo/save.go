package undo

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/space"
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
	case e.Reversal == wire.ReversalNone:
		return errors.New(strings.TrimPrefix(e.Note, notSavedPrefix))
	}
	return r.out.log.sync()
}

// keepUnsaved lets what the undo would be unable to save stay, and so what that needs. The files of
// one task stay together, since half of a release is of no use, and the largest tasks' do first.
func (t *transaction) keepUnsaved(ctx context.Context) {
	type task struct {
		entries       []*entry
		size, largest int64
	}

	p := t.plan
	var tasks []task
	for _, s := range t.h.steps {
		var next task
		for _, e := range s.entries {
			if e.repeated() || p.action(e).Verb != decide.Restore || !acted(p.foreseen[e].err) || !t.mustSave(e, e.After) {
				continue
			}
			size := savedBytes(e, e.After)
			next.entries = append(next.entries, e)
			next.size += size + entryCost
			next.largest = max(next.largest, size)
		}
		tasks = append(tasks, next)
	}
	slices.SortStableFunc(tasks, func(a, b task) int { return cmp.Compare(a.size, b.size) })

	limit := t.saveLimit()
	room := t.dir.room(t.log, limit)
	disk := space.Fstat(t.dir.fd)
	revised := false
	for _, task := range tasks {
		var err error
		switch {
		case limit < 0:
			err = errNoUndoData
		case task.largest > 0 && task.size > room:
			err = errTooLarge(limit)
		case task.largest >= chunkSize && disk.Short(space.Demand(task.largest)):
			err = errDiskFull
		default:
			room -= task.size
			continue
		}

		for _, e := range task.entries {
			if limit < 0 || !e.decidesAccess() {
				obstruct(p, p.index[e.subject()], cannotSave(err))
				revised = true
			}
		}
	}
	if revised {
		p.decide(ctx)
	}
}

// obstruct lets an item stay from the next decision on.
func obstruct(p *plan, item int, err error) {
	status, reason := classify(err)
	p.host.Items[item].Obstacle = &decide.Action{Status: status, Reason: reason}

	name := p.host.Items[item].Name
	if slices.ContainsFunc(p.abandoned, func(dir string) bool { return within(name, dir) }) {
		p.read[item] = true // a release that goes out of use needs nothing
	}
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
