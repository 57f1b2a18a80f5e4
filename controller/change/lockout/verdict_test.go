package lockout

import (
	"strings"
	"testing"

	"volant/wire"
)

func TestRevertIsPartialOnlyIfItUndidSomething(t *testing.T) {
	kept, restored := wire.UndoItem{Status: wire.UndoNotReversed}, wire.UndoItem{Status: wire.UndoRestored}
	for want, items := range map[string][]wire.UndoItem{"Nothing was undone": {kept}, "only partly undone": {kept, restored}} {
		if got := describe("web", &wire.LockoutVerdict{Remaining: 1, Items: items}, ""); !strings.Contains(got, want) {
			t.Errorf("expected %q in %q", want, got)
		}
	}
}
