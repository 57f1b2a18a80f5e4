package undo

import (
	"context"
	"path/filepath"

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

// addUpdatedClone finds a working copy that the run cloned and a later run updated.
func (p *plan) addUpdatedClone(dir, later string) {
	if i, ok := p.index[subject{wire.ChangeFile, dir + "/.git"}]; ok && p.host.Items[i].New {
		p.host.Items[i].Add(changedSince("the later run " + later + " updated the working copy"))
	}
}
