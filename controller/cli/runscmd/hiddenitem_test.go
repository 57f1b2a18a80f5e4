package runscmd

import (
	"testing"

	"volant/wire"
)

func TestHiddenItemOfALoopDoesNotMakeAFileAbsent(t *testing.T) {
	hidden := wire.Change{Kind: wire.ChangeFile, Name: "/etc/a"}
	shown := hidden
	shown.Before, shown.After = "27 bytes", "31 bytes"

	for _, items := range [][]wire.Change{{shown, hidden}, {hidden, shown}, {shown, hidden, shown}} {
		got := summarizeChanges(items)
		if len(got) != 1 || changeText(got[0], false) != "file /etc/a" {
			t.Errorf("expected one change without states for %v, got %v", items, got)
		}
	}
	if got := fileClass(hidden).After; got != "changed" {
		t.Errorf("expected a file of a hidden task to count as changed, got %s", got)
	}
}
