package summary

import (
	"slices"
	"testing"

	"volant/controller/report/record"
	"volant/wire"
)

func TestNoticesFollowRestartsOfPreviews(t *testing.T) {
	restart := wire.UndoItem{Change: wire.Change{Kind: wire.ChangeRestart}, Status: wire.UndoRestored, Action: wire.UndoRestarted}
	reload := wire.UndoItem{Change: wire.Change{Kind: wire.ChangeReload}, Status: wire.UndoRestored, Action: wire.UndoReloaded}
	for _, c := range []struct {
		item    wire.UndoItem
		preview bool
		want    []string
	}{
		{restart, true, []string{restartNotice}},
		{restart, false, nil},
		{reload, true, nil},
	} {
		if got := Notices([]*record.Undone{{Items: []wire.UndoItem{c.item}}}, c.preview); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
