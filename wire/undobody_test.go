package wire

import (
	"strings"
	"testing"
)

func TestOutcomeRejectsOversizedUndoData(t *testing.T) {
	long := strings.Repeat("x", MaxText+1)
	for name, out := range map[string]Outcome{
		"changes": {Changes: &Changes{List: make([]Change, MaxChanges+1)}},
		"name":    {Changes: &Changes{List: []Change{{Name: long}}}},
		"items":   {UndoReply: &UndoReply{Items: make([]UndoItem, MaxChanges+1)}},
		"keys":    {UndoReply: &UndoReply{Keys: make([][]byte, MaxUndoKeys+1)}},
		"times":   {UndoReply: &UndoReply{Times: make([]int64, MaxUndoTimes+1)}},
		"blame":   {UndoReply: &UndoReply{Blame: &Blame{Task: long}}},
	} {
		b, err := out.AppendBody(nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := new(Outcome).ParseHead(b); err == nil || !strings.Contains(err.Error(), "more than") {
			t.Errorf("%s: got %v, want an error about the limit", name, err)
		}
	}
}
