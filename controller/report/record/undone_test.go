package record

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"volant/wire"
)

func TestLargeUndoKeepsAccountsAndNamesOmittedFiles(t *testing.T) {
	l := &Undone{Host: "h"}
	for i := range 20_000 {
		l.Items = append(l.Items, wire.UndoItem{Status: wire.UndoRestored, Change: wire.Change{Kind: wire.ChangeFile, Name: fmt.Sprint("/srv/tree/", i)}})
	}
	last := wire.UndoItem{Status: wire.UndoNotReversed, Harmless: true, Action: wire.UndoStopped, Change: wire.Change{Kind: wire.ChangeUser, Name: "app", Reversal: wire.ReversalNone}}
	l.Items = append(l.Items, last)
	r := New(Run{}, nil)
	r.Undone(l)
	var got Undone
	if err := json.Unmarshal(r.early[0], &got); err != nil {
		t.Fatal(err)
	}
	if got.Items[len(got.Items)-1] != last || got.Omitted+len(got.Items) != len(l.Items) || !slices.Equal(got.OmittedIn, []string{"/srv/tree"}) {
		t.Errorf("expected the user and omitted files in /srv/tree, got %+v and %d files in %q", got.Items[len(got.Items)-1], got.Omitted, got.OmittedIn)
	}
}
