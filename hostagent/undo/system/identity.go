package system

import (
	"path"
	"slices"

	"volant/hostagent/undo/resource"
)

// Identity is the part of a user that files and processes depend on.
type Identity struct{ UID, GID, Home string }

// IdentityOf returns the identity in the state of a user. It is zero if there is no local user.
func IdentityOf(s resource.State) Identity {
	user, _ := decode[userState](s.Data)
	if len(user.Passwd) <= fieldHome {
		return Identity{}
	}
	return Identity{UID: user.Passwd[fieldID], GID: user.Passwd[fieldGID], Home: user.Passwd[fieldHome]}
}

// Renumbered reports whether a user or group exists in both states, with different IDs.
func Renumbered(before, after resource.State) bool {
	id := func(s resource.State) string {
		if g, _ := decode[groupState](s.Data); len(g.Group) > fieldID {
			return g.Group[fieldID]
		}
		return IdentityOf(s).UID
	}
	old, now := id(before), id(after)
	return old != "" && now != "" && old != now
}

// HasProcess reports whether a process runs as the user.
func (id Identity) HasProcess() bool { return processOf(id.UID, false) != 0 }

// ServiceJoinedGroups reports whether a user who has no shell only got more groups.
func ServiceJoinedGroups(before, after resource.State) bool {
	old, _ := decode[userState](before.Data)
	now, _ := decode[userState](after.Data)
	if len(now.Passwd) <= fieldShell || !slices.Equal(old.Passwd, now.Passwd) {
		return false
	}

	shell := path.Base(now.Passwd[fieldShell])
	left := slices.ContainsFunc(old.Lists, func(l memberList) bool { return !slices.Contains(now.Lists, l) })
	return (shell == "nologin" || shell == "false") && !left && len(now.Lists) > len(old.Lists)
}
