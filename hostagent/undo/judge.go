package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// errUnchanged is the result for a change that needs no undoing.
var errUnchanged = errors.New("unchanged")

var errEdited = conflict("it changed after the task")

var errUnknown = fmt.Errorf("%w: the task did not end, so the state that it left is unknown", resource.ErrConflict)

func conflict(why string) error    { return fmt.Errorf("%w: %s", resource.ErrConflict, why) }
func notReversed(why string) error { return fmt.Errorf("%w: %s", resource.ErrNotReversed, why) }

// judge returns the present state of an entry that is to be restored, or else why it is not.
func (u *undoer) judge(ctx context.Context, e *entry) (now resource.State, err error) {
	if u.kinds.of(e) == nil {
		return now, notReversed(cmp.Or(e.Note, "the agent cannot restore it"))
	}
	if e.Reversal == wire.ReversalNone {
		if u.hasOldPackage(ctx, e) {
			return e.Before, errUnchanged
		}
		return now, notReversed(e.Note)
	}
	if now, err = u.current(ctx, e); err != nil {
		return now, err
	}
	if u.acceptContent(e, now) {
		return now, errUnchanged
	}
	left := e.settled && now.Equal(e.After) || !e.settled && files.HasContent(now, e.Expected)
	// A service or mount that the run took down for a time has to be down while its files are restored.
	stepwise := e.Kind == wire.ChangeUnit || e.Kind == wire.ChangeMount
	withheld, withheldEarlier := u.withheld(e, now)
	switch earlier := u.earlier(e); {
	case now.Equal(earlier[len(earlier)-1]) && (!left || !stepwise), now.Equal(e.Before):
		return now, errUnchanged
	case (!now.Exists() || e.Kind == wire.ChangeFile && files.Resolve(e.Name) != e.Name) && u.inNewDirectory(ctx, e):
		return now, errUnchanged
	case e.Kind == wire.ChangePackage && !e.Before.Exists() && !system.Installed(now): // only its configuration files are left
		if !u.req.Purge {
			return now, errUnchanged
		}
	case left, withheld, u.changedByPackages(e, now), u.lockedSince(e, now), sharesRestoredMetadata(e, now):
	case withheldEarlier, slices.ContainsFunc(earlier, now.Equal): // an undo was interrupted there
		return now, errUnchanged
	case u.restoredByLink(e, now), sameLink(e, now, earlier[len(earlier)-1]):
		return now, errUnchanged
	case e.Kind == wire.ChangeFile && files.Resolve(e.Name) != e.Name: // an override would change another file
		return now, conflict("it changed after the task; a link leads to " + files.Resolve(e.Name))
	case u.mayOverwrite(e) && e.Metadata && isRegular(e.Before):
		// It has no content, so it is of no use unless an earlier change has that.
		if chain := u.chains[e.subject()]; rewrites(chain[:slices.Index(chain, e)]) {
			return now, errUnchanged
		}
		return now, conflict("it is now " + cmp.Or(now.Summary, "absent") + ", and only its attributes were saved")
	case u.mayOverwrite(e):
	case !e.settled:
		return now, errUnknown
	default:
		return now, fmt.Errorf("%w; it is now %s", errEdited, cmp.Or(now.Summary, "absent"))
	}
	if _, err := io.Copy(io.Discard, u.h.content(e)); err != nil {
		if !errors.Is(err, resource.ErrNotReversed) {
			u.h.gap(err.Error())
		}
		return now, err
	}
	return now, nil
}

// hasOldPackage reports whether a package that the run upgraded or removed has been installed in
// its old version again.
func (u *undoer) hasOldPackage(ctx context.Context, e *entry) bool {
	if e.Kind != wire.ChangePackage || e.Unknown || !system.Installed(e.Before) {
		return false
	}
	now, err := u.current(ctx, e)
	return err == nil && now.Equal(e.Before)
}

// sameLink reports whether two states of an entry are links of one owner that differ only in how
// their target is written, as an absolute and a relative path do.
func sameLink(e *entry, a, b resource.State) bool {
	if e.Kind != wire.ChangeFile || files.Resolve(e.Name) != e.Name {
		return false
	}

	absolute := func(s resource.State) string {
		target := strings.TrimPrefix(strings.TrimSuffix(files.Target(s), "/"), "./")
		switch {
		case target != filepath.Clean(target): // it is empty, or ".." may follow another link
			return ""
		case filepath.IsAbs(target):
			return target
		}
		return filepath.Join(filepath.Dir(e.Name), target)
	}
	return absolute(a) != "" && absolute(a) == absolute(b) && files.Owner(a) == files.Owner(b)
}

// mayOverwrite reports whether a resource is restored although it has changed since the run.
func (u *undoer) mayOverwrite(e *entry) bool {
	_, listed := u.overwrites[e.subject()]
	return listed || u.overwritesAll
}

// changedByPackages reports whether only the packages that the run installed next have changed a file since e.
// The old state of e then takes their changes back as well.
func (u *undoer) changedByPackages(e *entry, now resource.State) bool {
	if e.Kind != wire.ChangeFile || !e.settled || e.Metadata && isRegular(now) && !files.SameContent(now, e.After) {
		return false
	}
	chain, state := u.chains[e.subject()], e.After
	for _, next := range chain[slices.Index(chain, e)+1:] {
		if !next.Packaged || next.Unknown || !next.Before.Equal(state) {
			return false
		}
		state = next.After
		if now.Equal(state) {
			return true
		}
	}
	return false
}

// earlier returns the states that the run took a resource through until e, backward, as far as nobody else intervened.
func (u *undoer) earlier(e *entry) []resource.State {
	chain, states := u.chains[e.subject()], []resource.State{e.Before}
	for _, prev := range slices.Backward(chain[:slices.Index(chain, e)]) {
		if prev.Unknown || prev.settled && !prev.After.Equal(states[len(states)-1]) {
			break
		}
		states = append(states, prev.Before)
	}
	return states
}

// inNewDirectory reports whether a file was in a directory that the run created and that is gone again.
func (u *undoer) inNewDirectory(ctx context.Context, e *entry) bool {
	for dir := filepath.Dir(e.Name); e.Kind == wire.ChangeFile && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if chain := u.chains[subject{e.Kind, dir}]; len(chain) > 0 {
			if first := chain[0]; first.step.time <= e.step.time && !first.Unknown && !isDir(first.Before) {
				now, err := u.current(ctx, first)
				return err == nil && now.Equal(first.Before)
			}
		}
	}
	return false
}

// restoredByLink reports whether a file is as it was before the run changed it through another hard link.
func (u *undoer) restoredByLink(e *entry, now resource.State) bool {
	return e.Kind == wire.ChangeFile && now.Exists() && files.Linked(e.Before) && slices.ContainsFunc(u.h.steps, func(s *step) bool {
		return s.time < e.step.time && slices.ContainsFunc(s.entries, func(o *entry) bool {
			return o.Kind == e.Kind && o.Metadata && files.Linked(o.Before) && o.After.Equal(e.Before) && o.Before.Equal(now)
		})
	})
}

// sharesRestoredMetadata reports whether a file is a hard link that a task made, and differs only
// because the metadata that this task gave to the other name has been restored.
func sharesRestoredMetadata(e *entry, now resource.State) bool {
	if e.Kind != wire.ChangeFile || !e.settled || e.Metadata || !files.Linked(now) {
		return false
	}
	return slices.ContainsFunc(e.step.entries, func(other *entry) bool {
		sameFile := other.Kind == e.Kind && other.Metadata && files.SameInode(other.After, e.After)
		return sameFile && other.Before.Equal(now)
	})
}

// acceptContent gives the states of an entry the present content of its file, if the run changed
// only the attributes. Those of a data file then come back although its service has written it
// since. It reports whether such a file is gone, so that there is nothing to restore.
func (u *undoer) acceptContent(e *entry, now resource.State) (gone bool) {
	if e.Kind != wire.ChangeFile || !e.settled || !isRegular(e.Before) || !isRegular(e.After) || rewrites(u.chains[e.subject()]) {
		return false
	}
	isData := !decide.IsConfig(e.Name) && !files.ListsKeys(e.After)
	if isRegular(now) && !now.Equal(e.After) && !now.Equal(e.Before) && (isData || u.mayOverwrite(e)) {
		e.Before, e.After = files.WithContentOf(e.Before, now), files.WithContentOf(e.After, now)
		if u.mayOverwrite(e) && !now.Equal(e.Before) {
			e.After = now
		}
	}
	return isData && !now.Exists() && len(u.preview.others[e.subject()]) == 0
}
