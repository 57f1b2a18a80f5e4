package undo

import (
	"path/filepath"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// addUsedMemberships keeps the groups that the run gave the user of a service, if newer
// configuration names a path that needs one of them.
func addUsedMemberships(p *plan) {
	for it, chain := range p.undecided(wire.ChangeUser) {
		before, after := chain[0].Before, chain[len(chain)-1].After
		if !system.ServiceJoinedGroups(before, after) {
			continue
		}
		if file := configNeedingGroups(p, it.Name, system.JoinedGroups(before, after)); file != "" {
			reason := file + " is newer than the run, and names a path for which this user needs its new group"
			it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: reason}
		}
	}
}

// configNeedingGroups returns a newer file of a user's services that needs one of groups, or "".
func configNeedingGroups(p *plan, user string, groups []string) string {
	for _, s := range p.services() {
		if !slices.Contains(s.Users, user) {
			continue
		}
		for _, path := range s.SortedPaths() {
			for _, file := range s.NamedIn[path] {
				if !p.asWritten(file) && p.configuredSince(file) && needsGroup(p.accounts, path, user, groups) {
					return file
				}
			}
		}
	}
	return ""
}

// needsGroup reports whether one of groups gives a user more access to a path or its directories.
func needsGroup(accounts *system.Accounts, path, user string, groups []string) bool {
	for ; len(path) > 1; path = filepath.Dir(path) {
		st := usage.Stat(path)
		if st == nil || accounts.UserNames[st.Uid] == user {
			continue
		}
		ofGroup, ofOthers := (st.Mode>>3)&0o7, st.Mode&0o7
		if ofGroup&^ofOthers != 0 && slices.Contains(groups, accounts.GroupNames[st.Gid]) {
			return true
		}
	}
	return false
}

// hasProcessOf reports whether a service has a process of one of users. Its workers may have
// another user than its unit.
func hasProcessOf(p *plan, service string, users []string) bool {
	return len(users) > 0 && slices.ContainsFunc(p.processes(), func(process usage.Process) bool {
		return process.Unit == system.UnitFileName(service) && slices.Contains(users, p.accounts.UserNames[process.UID])
	})
}
