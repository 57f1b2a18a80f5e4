package undo

import (
	"context"
	"path/filepath"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

// Applications are the unprivileged services of a host whose logins need none of them.
type Applications struct {
	Services []string `cbor:"1,keyasint,omitempty"`
	// Paths are what they name, and Shared is what logins and the other services name.
	Paths  []string `cbor:"2,keyasint,omitempty"`
	Shared []string `cbor:"3,keyasint,omitempty"`
	// NetworkChanged says that the run may have changed the live firewall or network.
	NetworkChanged bool `cbor:"4,keyasint,omitempty"`
}

func overlapsAny(paths []string, name string) bool {
	return slices.ContainsFunc(paths, func(path string) bool { return within(path, name) || within(name, path) })
}

// shares reports whether a service is an application, and something else uses a file too.
func (a *Applications) shares(service, file string) bool {
	return a != nil && slices.Contains(a.Services, service) && overlapsAny(a.Shared, file)
}

// owns reports whether only applications use an item. trees are further directories of theirs.
func (a *Applications) owns(it *decide.Item, trees []string) bool {
	used := overlapsAny(a.Paths, it.Name) || overlapsAny(trees, it.Name)
	return it.IsPath() && used && !it.Access && !it.AffectsAccess(nil) && !overlapsAny(a.Shared, it.Name)
}

// haveOtherCause reports whether logins need no application, and a change of access or of the
// network explains the lockout.
func (a *Applications) haveOtherCause(items []decide.Item) bool {
	decidesAccess := func(it decide.Item) bool {
		return it.Origin != decide.LaterRun && resource.DecidesAccess(it.Kind, it.Name)
	}
	return a != nil && (a.NetworkChanged || slices.ContainsFunc(items, decidesAccess))
}

// keepForDatabases makes a lockout revert keep the releases and passwords of applications. The old
// ones may no longer fit a database, which a command, a unit or another host can have changed. Even
// an application can exhaust a host, so nothing stays unless another change explains the lockout.
func (a *Applications) keepForDatabases(ctx context.Context, p *plan) {
	if !a.haveOtherCause(p.host.Items) {
		return
	}

	reasons, trees := a.dependOnDatabases(p)
	if len(reasons) == 0 {
		return
	}
	before := p.decided
	for it, reason := range reasons {
		it.Obstacle = &decide.Action{Status: wire.UndoNotReversed, Reason: reason}
	}
	p.decide(ctx)

	// What stays keeps what it needs, and that may be the cause.
	for i, action := range p.decided.Items {
		newlyKept := action.Verb == decide.Keep && before.Items[i].Verb != decide.Keep
		if newlyKept && !a.owns(&p.host.Items[i], trees) {
			for it := range reasons {
				it.Obstacle = nil
			}
			p.decide(ctx)
			return
		}
	}
}

// dependOnDatabases returns why items should stay, and the directories of the releases among them.
func (a *Applications) dependOnDatabases(p *plan) (reasons map[*decide.Item]string, trees []string) {
	const migrated = "the run may have migrated data that the old release cannot read"
	const rotated = "the run replaced a password in it, and may have changed that password elsewhere too"
	reasons = map[*decide.Item]string{}
	for _, f := range p.rewrittenFiles() {
		if _, replaced := decide.NewPasswords(f.old, f.now); replaced && f.Obstacle == nil && a.owns(f.Item, nil) {
			reasons[f.Item] = rotated
		}
	}

	for it := range p.undecided(wire.ChangeCheckout) {
		if a.owns(it, nil) {
			reasons[it] = migrated
			trees = append(trees, it.Name)
		}
	}
	for it, chain := range p.undecided(wire.ChangeFile) {
		if _, release, ok := switchedRelease(chain); ok && a.owns(it, nil) {
			reasons[it] = migrated
			trees = append(trees, release, filepath.Join(filepath.Dir(it.Name), "shared"))
		}
	}
	return reasons, trees
}
