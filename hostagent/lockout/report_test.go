package lockout

import (
	"testing"

	"volant/wire"
)

func TestVerdictNamesEachOfTheUsersFilesOnce(t *testing.T) {
	o := new(outcome)
	for _, name := range []string{"/etc/a", "/agent/journal/1.journal", "/etc/a", "/agent/key"} {
		o.Items = append(o.Items, wire.UndoItem{Change: wire.Change{Kind: wire.ChangeFile, Name: name}, Status: wire.UndoConflict})
	}
	got := (&guard{Home: "/agent"}).reportedItems(o)
	if len(got) != 2 || got[0].Change.Name != "/etc/a" || got[1].Change.Name != "/agent/key" {
		t.Errorf("expected /etc/a and /agent/key, got %+v", got)
	}
}
