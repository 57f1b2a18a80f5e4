package undo

import (
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

// withholdLockout keeps the undo of a lockout revert from applying again what may have caused the
// lockout.
func (p *plan) withholdLockout() {
	if req := p.sim.req; !strings.HasSuffix(req.Run, wire.RevertSuffix) || req.Credentials {
		return
	}

	const reason = "it may have caused the lockout; it is applied again only with --restore-credentials"
	for i := range p.host.Items {
		it := &p.host.Items[i]
		it.Revoked = false // nobody meant to revoke what the revert removed
		switch {
		case it.Origin != decide.ThisStore, it.Done, it.Stays():
		case p.mayLockOut(it):
			it.Add(decide.Finding{Reason: reason, Stays: true})
		case ofAccount(it.Kind):
			it.Credential = false
		}
	}
	for i, r := range p.host.Restarts {
		if resource.DecidesAccess(r.Kind, r.Name) {
			p.host.Restarts[i].Idle = "none of its files is restored"
		}
	}
}

// mayLockOut reports whether an item decides the access of the undo's logins. Other accounts come
// back, since restored files may belong to them. So do programs, for which the guard is enough.
func (p *plan) mayLockOut(it *decide.Item) bool {
	if !ofAccount(it.Kind) {
		isProgram := slices.ContainsFunc([]string{"/bin", "/lib", "/sbin", "/usr"}, func(dir string) bool { return within(it.Name, dir) })
		return (it.Access && !isProgram) || resource.DecidesAccess(it.Kind, it.Name)
	}

	return slices.ContainsFunc(append([]string{"root"}, p.host.Logins...), func(login string) bool {
		user := p.accounts.User(login)
		isItsGroup := user != nil && it.Kind == wire.ChangeGroup && slices.Contains(user.Groups, it.Name)
		return it.Name == login || isItsGroup
	})
}
