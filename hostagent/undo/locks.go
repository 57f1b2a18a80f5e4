package undo

import (
	"cmp"
	"context"
	"slices"

	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// createsUser reports whether an entry is the creation of a user that is known to be the run's.
func (u *undoer) createsUser(e *entry) bool {
	first := e.Kind == wire.ChangeUser && u.chains[e.subject()][0] == e
	return first && !e.Before.Exists() && e.Reversal != wire.ReversalNone
}

// lockedSince reports whether a new user or its password is as e left it, apart from being locked.
// A repeated undo can then still remove the user.
func (u *undoer) lockedSince(e *entry, now resource.State) bool {
	if e.Kind != wire.ChangeUser && e.Kind != wire.ChangePassword {
		return false
	}
	user := u.chains[subject{wire.ChangeUser, e.Name}]
	return len(user) > 0 && u.createsUser(user[0]) && e.settled && system.OnlyLocked(e.Kind, e.After, now)
}

// findServiceUsers notes which new users run services, before the undo stops any, and how each
// would be locked, before it removes their keys.
func (p *plan) findServiceUsers(ctx context.Context) {
	p.locks = map[string]*system.Lock{}
	for uid, name := range p.accounts.UserNames {
		chain := p.sim.chains[subject{wire.ChangeUser, name}]
		if len(chain) == 0 || !p.sim.createsUser(chain[0]) {
			continue
		}

		runsServices := usage.RunsServices(ctx, name, uid, p.processes())
		if runsServices {
			p.serviceUsers = append(p.serviceUsers, name)
		}
		p.locks[name] = system.PlanLock(name, runsServices)
	}
}

// lockAccounts locks the users that some entries created and that stay.
func (u *undoer) lockAccounts(ctx context.Context, p *plan, entries []*entry) {
	for _, e := range entries {
		if !u.createsUser(e) || !p.action(e).Lock {
			continue
		}
		lock := cmp.Or(system.PlanLock(e.Name, slices.Contains(p.serviceUsers, e.Name)), p.locks[e.Name])
		if lock == nil {
			continue
		}

		var err error
		if !u.opt.Check {
			u.syncDirectory()
			u.recorded(ctx, u.private(e), func() {
				u.describe(ctx, resource.Named(wire.ChangePassword, e.Name))
				u.describe(ctx, resource.Named(wire.ChangeUser, e.Name))
				err = lock.Apply(ctx)
			})
		}

		item := u.report(e, outcome{err: err})
		item.Change.Before = "locked" // without a state, the item would say that the user is removed
		if err == nil {
			item.Action = wire.UndoLocked
			item.Reason = clip(lock.String())
		}
	}
}
