package record

import (
	"testing"

	"volant/wire"
)

func TestSentencesOfEarlierReleasesBecomeFields(t *testing.T) {
	parse := func(text string) Line {
		line, err := Parse([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return line
	}

	changes, _ := parse(`{"type":"changes","host":"a","not_undoable":"the task ran on the controller",` +
		`"changes":[{"kind":"program","note":"effects outside tracked directories are unknown"},{"kind":"program","note":"it did not end"}]}`).(*Changes)
	if !changes.OffHost || !changes.Changes[0].Untracked || changes.Changes[1].Untracked {
		t.Errorf("expected a task off the host with one untracked program, got %+v", changes)
	}

	for reason, want := range map[string]wire.UndoDetail{
		"it contains /a/b, which stays":                    wire.DetailHoldsKept,
		"the package manager keeps its own files in /var":  wire.DetailPackageRecords,
		"the run started it, and the undo would stop it":   wire.DetailWouldStop,
		"the host has no undo data of this change for ana": wire.DetailNoUndoData,
		"it owns /a/b, which stays":                        "",
	} {
		undone, _ := parse(`{"type":"undone","host":"a","items":[{"reason":"` + reason + `"}]}`).(*Undone)
		if got := undone.Items[0].Detail; got != want {
			t.Errorf("%s: expected %q, got %q", reason, want, got)
		}
	}
}
