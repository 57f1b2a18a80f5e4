package undo

import (
	"slices"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

// withheld reports whether an undo without credentials has left a list of SSH keys at one of the
// states of e, or at a state before them.
func (u *undoer) withheld(e *entry, now resource.State) (here, earlier bool) {
	if e.Kind != wire.ChangeFile {
		return false, false
	}
	chain := u.chains[e.subject()]
	var states []resource.State
	for _, c := range chain {
		if states = append(states, c.Before, c.After); !c.settled {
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

// credentials reports whether restoring e may bring credentials back. A key that the run itself
// added was not revoked: it is removed when that change is undone.
func (u *undoer) credentials(e *entry, now resource.State) bool {
	if u.req.Credentials || e.Kind != wire.ChangeFile {
		return u.req.Credentials
	}
	earlier := u.earlier(e)
	return files.HasKeysOf(now, earlier[len(earlier)-1])
}
