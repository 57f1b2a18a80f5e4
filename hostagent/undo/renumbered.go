package undo

import (
	"context"
	"io/fs"
	"path/filepath"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// addRenumbered finds the users and groups whose IDs the run changed, and that have a
// file which would stay with the new ID.
func addRenumbered(ctx context.Context, p *plan) {
	accounts := map[decide.Key]*decide.Item{}
	var following []string // these change their owner with the user
	for _, kind := range []wire.ChangeKind{wire.ChangeUser, wire.ChangeGroup} {
		for it, chain := range p.undecided(kind) {
			after := chain[len(chain)-1].After
			if !system.Renumbered(chain[0].Before, after) {
				continue
			}
			accounts[it.Key] = it
			if kind == wire.ChangeUser {
				home := filepath.Clean(system.IdentityOf(after).Home)
				following = append(following, home, "/var/mail/"+it.Name, "/var/spool/mail/"+it.Name)
			}
		}
	}
	if len(accounts) == 0 {
		return
	}

	complete := usage.Walk(ctx, "/", maxDataDepth, maxScanEntries, func(path string, _ fs.DirEntry) bool {
		if files.Unscanned(path) || slices.Contains(following, path) {
			return false
		}
		f, err := files.Find(path)
		if _, ofRun := p.index[subject{wire.ChangeFile, path}]; ofRun || err != nil {
			return err == nil
		}
		for _, key := range p.owners(f.UID, f.GID) {
			if it := accounts[key]; it != nil {
				it.Add(newerData("it owns " + path + ", which stays with the new ID"))
				delete(accounts, key)
			}
		}
		return len(accounts) > 0
	})
	if !complete {
		for _, it := range accounts {
			it.Add(newerData("the host has too many files to rule out that some have its new ID"))
		}
	}
}
