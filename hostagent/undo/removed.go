package undo

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// addRemovedNames keeps the files, releases and working copies that stopped using a name which a
// task or a migration removed. An undo does not bring a database's user or column back.
func (p *plan) addRemovedNames(ctx context.Context, rewritten []rewrittenFile) {
	names := p.sim.req.Removed
	names = names[:min(len(names), wire.MaxRemoved)]
	migrations := namesRemovedByMigrations(ctx, p)
	names = slices.Concat(names, slices.Sorted(maps.Keys(migrations)))
	keep := func(it *decide.Item, usedBefore func(name string) bool) {
		if at := slices.IndexFunc(names, usedBefore); at >= 0 {
			reason := fmt.Sprintf("its old content names %q, which a task removed or renamed and the undo does not bring back", names[at])
			if file := migrations[names[at]]; file != "" {
				reason = fmt.Sprintf("its old content names %q, which a migration in %s removes or renames", names[at], file)
			}
			it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: reason}
			it.Binds = true
		}
	}

	for _, f := range rewritten {
		if f.Obstacle == nil {
			keep(f.Item, func(name string) bool { return decide.CountName(f.old, name) > decide.CountName(f.now, name) })
		}
	}
	for it, chain := range p.undecided(wire.ChangeFile) {
		if old, next, ok := switchedRelease(chain); ok {
			keep(it, func(name string) bool { return releaseLostName(ctx, old, next, name) })
		}
	}
	for it, chain := range p.undecided(wire.ChangeCheckout) {
		keep(it, func(name string) bool { return system.CheckoutLostName(ctx, it.Name, chain[0].Before, name) })
	}
}
