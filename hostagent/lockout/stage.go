package lockout

import (
	"context"
	"fmt"
	"slices"

	"volant/wire"
)

// The file with the outcome of the first stage has one of these names. Renaming it decides how the
// wait for a login ends, and works on a full disk.
const (
	waitingFile = "waiting"
	reachedFile = "reached"
	missedFile  = "missed"
)

// revertStage is how far a guard has come.
//
//	armed -> access -> waiting -> reached
//	                           -> rest
type revertStage int

const (
	stageArmed   revertStage = iota
	stageAccess              // it restores access, and without guard.Wait the rest as well
	stageWaiting             // for a login
	stageReached             // a login has ended the revert
	stageRest                // none has come, so it undoes the rest
)

// counts reports whether the timer runs.
func (s revertStage) counts() bool { return s == stageArmed || s == stageWaiting }

// stage returns the guard's stage. Every user can tell.
func (g *guard) stage() revertStage {
	switch {
	case !g.decided():
		return stageArmed
	case exists(g.file(waitingFile)):
		return stageWaiting
	case exists(g.file(reachedFile)):
		return stageReached
	case exists(g.file(missedFile)):
		return stageRest
	}
	return stageAccess
}

// move renames the file that marks the stage. The caller holds the lock.
func (g *guard) move(from, to string) error {
	err := g.disk.rename(g.file(from), g.file(to))
	_ = g.disk.sync(g.file("")) // a full or failing disk must not prevent the revert
	return err
}

// beginWait stores the outcome of the first stage and starts the timer again. It reports false if
// the disk has no room for that.
func (g *guard) beginWait(ctx context.Context, first *outcome) bool {
	stored := &outcome{Rules: first.Rules, Omitted: g.omitted, Saved: g.saved(ctx), Time: g.clock.now().UTC()}
	for _, it := range first.Items {
		stored.Items = append(stored.Items, storable(it))
	}
	g.reportDown(ctx, stored)
	stored.AccessOnly = slices.ContainsFunc(stored.Items, remains)

	if g.setDeadline(g.Wait) == nil {
		_ = g.writeJSON(g.file(waitingFile), stored, 0o600) // only the file says whether a login can count
	}
	return g.stage() != stageAccess
}

// storable hides a private item as public does, but keeps whether it existed before and after the
// run. outcome.removed needs that.
func storable(it wire.UndoItem) wire.UndoItem {
	hidden := public(it)
	if it.Private && it.Change.Before != "" {
		hidden.Change.Before = "present"
	}
	if it.Private && it.Change.After != "" {
		hidden.Change.After = "present"
	}
	return hidden
}

// firstOutcome reads what beginWait has stored.
func (g *guard) firstOutcome(name string) *outcome {
	first := new(outcome)
	if err := readJSON(g.file(name), first); err != nil {
		items := []wire.UndoItem{result(wire.ChangeExternal, "the list of what was restored", err), wire.RestOfRun()}
		return &outcome{Items: items, AccessOnly: true}
	}
	g.omitted = first.Omitted
	return first
}

// lateLogin answers a login after the deadline. It counts only while the guard waits: during the
// first stage, sshd or the firewall may have yet to load its files. The caller holds the lock.
func (g *guard) lateLogin() (*wire.LockoutReply, error) {
	if g.stage() == stageWaiting {
		if err := g.move(waitingFile, reachedFile); err != nil {
			return nil, fmt.Errorf("recording the login that ends the revert: %w", err)
		}
	}

	switch {
	case g.stage() == stageReached:
		v := g.newVerdict(g.firstOutcome(reachedFile))
		return &wire.LockoutReply{State: wire.LockoutReverted, Verdicts: []wire.LockoutVerdict{*v}}, nil
	case g.Wait > 0:
		return &wire.LockoutReply{State: wire.LockoutReverting}, nil
	}
	return &wire.LockoutReply{State: wire.LockoutReverted}, nil
}
