package undo

import (
	"testing"

	"volant/wire"
)

func TestNotesOfEarlierReleasesBecomeDoubts(t *testing.T) {
	for note, recorded := range map[string]bool{
		"changed by another process (vi)":                                false,
		"another process may have changed it: the task does not name it": false,
		"a command moved or removed it":                                  false,
		"the account files were changed by another process":              false,
		"packages changed during the task":                               true,
	} {
		e := &entry{Observed: true, Reversal: wire.ReversalNone, Note: note}
		e.upgrade()
		if e.isRecorded() != recorded {
			t.Errorf("%s: expected that it is recorded: %t", note, recorded)
		}
	}
}
