package undo

import (
	"context"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// addAccess notes whose access an item decides, and whether the run revoked it.
func (p *plan) addAccess(ctx context.Context, it *decide.Item) {
	chain := p.sim.chains[subject{it.Kind, it.Name}]
	listsKeys := func(e *entry) bool { return files.ListsKeys(e.Before) || files.ListsKeys(e.After) }
	switch {
	case it.Kind == wire.ChangeCrontab:
		it.Accounts = []string{it.Name}
	case ofAccount(it.Kind):
		if it.Kind != wire.ChangeGroup || it.Absent { // a user's own group is removed with it
			it.Accounts = []string{it.Name}
		}
		if user := p.accounts.User(it.Name); user != nil && user.HasPassword {
			it.Password = it.Kind == wire.ChangePassword || (it.Kind == wire.ChangeUser && it.New)
		}
		if user, ok := p.index[subject{wire.ChangeUser, it.Name}]; ok && it.Kind == wire.ChangePassword && p.host.Items[user].New {
			it.New = true // all its passwords are the run's own
			return
		}
		if now, err := p.sim.kinds.of(chain[0]).Read(ctx, it.Name, nil); err == nil {
			it.Credential, it.Revoked = system.Revocation(it.Kind, chain[0].Before, now)
		}
	case it.Kind != wire.ChangeFile:
	case it.Lost() && chain[0].Observed && (filepath.Base(it.Name) == ".ssh" || files.NamedForKeys(it.Name)):
		it.Accounts = p.accounts.KeyHolders(strings.TrimSuffix(it.Name, "/authorized_keys") + "/authorized_keys")
		it.Revoked = true
	case slices.ContainsFunc(chain, listsKeys):
		it.Keys, it.Accounts = true, p.accounts.KeyHolders(it.Name)
		old, complete := p.oldContent(chain)
		removed, present := files.CompareKeys(old, readStart(it.Name))
		it.Credential, it.Revoked = removed > 0 || !complete, removed > 0 && present == 0
	case decide.IsSudoFile(it.Name), decide.IsSSHConfig(it.Name):
		old, _ := p.oldContent(chain)
		now := readStart(it.Name)
		if !rewrites(chain) {
			old = now
		}
		rules := decide.CompareRules(old, now)
		if decide.IsSSHConfig(it.Name) {
			it.Admits = decide.SSHAdmits(old, now)
			it.Listens = rules.Listens
			it.Accounts = p.accountsIn(rules.Listed)
			if denied := p.accountsIn(decide.SSHDenies(old, now)); len(denied) > 0 {
				it.Accounts = denied
				it.Revoked = true
			}
		} else {
			it.Accounts = p.accountsIn(rules.Subjects)
			it.Admits = rules.Everyone
		}
	case decide.IsLoginFile(it.Name):
		it.Admits = true
	case strings.Contains(filepath.Base(it.Name), "htpasswd") && !it.Absent && rewrites(chain):
		old, _ := p.oldContent(chain)
		it.Credential = decide.RemovesLine(old, readStart(it.Name))
	}
}

// addLockoutCauses marks the files and mounts that can make the host unreachable.
func (p *plan) addLockoutCauses() {
	var homes []string
	for _, user := range p.accounts.Users {
		mayBeLogin := len(p.host.Logins) == 0 && within(user.Home, "/home")
		if mayBeLogin || user.Name == "root" || slices.Contains(p.host.Logins, user.Name) {
			resolved, _ := usage.Follow(user.Home)
			homes = append(homes, user.Home, resolved)
		}
	}

	for i := range p.host.Items {
		if it := &p.host.Items[i]; it.Kind == wire.ChangeFile || it.Kind == wire.ChangeMount {
			it.Access = it.AffectsAccess(homes)
		}
	}
}

// accountsIn returns the users that words name, directly or by one of their groups.
func (p *plan) accountsIn(words []string) (names []string) {
	for _, word := range words {
		if _, changed := p.index[subject{wire.ChangeUser, word}]; changed {
			names = append(names, word)
		}
	}
	for _, user := range p.accounts.Users {
		if slices.Contains(words, user.Name) || slices.ContainsFunc(user.Groups, func(group string) bool { return slices.Contains(words, group) }) {
			names = append(names, user.Name)
		}
	}
	return names
}

// oldContent returns the beginning of what a file had before the run changed its content, and whether that is all.
func (p *plan) oldContent(chain []*entry) (content []byte, complete bool) {
	i := slices.IndexFunc(chain, func(e *entry) bool { return !e.Metadata })
	if i < 0 || !isRegular(chain[i].Before) {
		return nil, true
	}
	content, _ = io.ReadAll(io.LimitReader(p.sim.h.content(chain[i]), maxMentionFile)) // the simulation has the error
	return content, files.Size(chain[i].Before) <= maxMentionFile
}

// withheld reports whether an undo of 0.3.0 without credentials has left a list of SSH keys at one of the
// states of e, or at a state before them.
func (u *undoer) withheld(e *entry, now resource.State) (here, earlier bool) {
	if e.Kind != wire.ChangeFile {
		return false, false
	}
	chain := u.chains[e.subject()]
	var states []resource.State
	for _, c := range chain {
		states = append(states, c.Before, c.After)
		if !c.settled {
			states[len(states)-1] = c.Before
		}
	}
	at := 2 * slices.Index(chain, e)
	for i, s := range states[:at+2] {
		if files.Withheld(now, s, states[i+1:]) {
			here, earlier = here || i >= at, earlier || i < at
		}
	}
	return here, earlier
}
