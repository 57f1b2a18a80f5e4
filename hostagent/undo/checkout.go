package undo

import (
	"context"
	"path/filepath"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

// saveCheckout saves the head of a git working copy, or notes why its update must stay.
func (r *Recorder) saveCheckout(ctx context.Context, c resource.Change) {
	e := r.save(ctx, c)
	if c.Irreversible != "" {
		e.Unknown = true // files have changed, even if the head has not
		e.giveUp(c.Irreversible)
	}
}

// inCheckout reports whether a file is in a working copy that is restored as a whole, or not at
// all.
func (r *Recorder) inCheckout(path string) bool {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if r.latest[subject{wire.ChangeCheckout, path}] != nil {
			return true
		}
	}
	return false
}

// keepClone keeps the files of a working copy that the run cloned and a later run updated.
func (p *plan) keepClone(dir, later string) {
	clone := p.sim.chains[subject{wire.ChangeFile, dir + "/.git"}]
	if len(clone) == 0 || clone[0].Before.Exists() {
		return
	}
	for _, e := range clone[0].step.entries {
		if i, ok := p.index[e.subject()]; ok && within(e.Name, dir) {
			p.host.Items[i].Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: "the later run " + later + " updated the working copy"}
		}
	}
}
