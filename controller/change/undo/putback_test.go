package undo

import (
	"strings"
	"testing"

	"volant/wire"
)

func TestVerdictSaysHowMuchWasPutBack(t *testing.T) {
	reversed := wire.UndoItem{Status: wire.UndoRestored}
	reapplied := wire.UndoItem{Status: wire.UndoNotReversed, Action: wire.UndoReapplied}
	for want, items := range map[string][]wire.UndoItem{
		"the run's state was put back": {reapplied},
		"listed as reversed":           {reapplied, reversed},
		"none was put back":            {reversed},
		"nothing to put back":          {{Status: wire.UndoFailed}},
	} {
		if got := describePutBack("it failed", items, 0); !strings.HasSuffix(got, want) {
			t.Errorf("expected the verdict to end with %q, got %q", want, got)
		}
	}
}
