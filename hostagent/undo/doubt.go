package undo

import (
	"strings"

	"volant/wire"
)

// doubt says why a change may not be the run's, or not be in a place that undo covers. The values
// are stored.
type doubt uint8

const (
	noDoubt        doubt = iota
	doubtByOther         // another process or user has written the file
	doubtUnproven        // nothing ties the change to the task
	doubtVanished        // an operand of a command is gone
	doubtUntracked       // a program may have changed more than the tracked directories
)

// giveUpFor is giveUp for a doubt.
func (e *entry) giveUpFor(d doubt, why string) {
	if e.Reversal != wire.ReversalNone {
		e.Doubt = d
	}
	e.giveUp(why)
}

// storedDoubts has the beginnings of the notes by which releases up to 0.5.0 stored a doubt.
var storedDoubts = map[string]doubt{
	"changed by another process":                                     doubtByOther,
	"the account files were changed by another process":              doubtByOther,
	"another process may have changed it: the task does not name it": doubtUnproven,
	"a command moved or removed it":                                  doubtVanished,
	"effects outside tracked directories are unknown":                doubtUntracked,
}

// upgrade completes an entry that an earlier release has stored.
func (e *entry) upgrade() {
	for beginning, d := range storedDoubts {
		if e.Doubt == noDoubt && strings.HasPrefix(e.Note, beginning) {
			e.Doubt = d
		}
	}
}

// upgrade completes an action that an earlier release has stored.
func (a *serviceAction) upgrade() {
	a.CachesLinks = a.CachesLinks || strings.HasPrefix(a.Reason, "it may still serve the run's release: ")
}
