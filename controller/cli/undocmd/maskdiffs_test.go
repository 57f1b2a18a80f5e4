package undocmd

import (
	"strings"
	"testing"

	"volant/controller/change/plan/redact"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/value"
	"volant/wire"
)

func TestDiffsAreMaskedByPosition(t *testing.T) {
	var item wire.UndoItem
	item.Diff.Dict = value.DictOf("before", "requirepass NewSecret2\nport 2\n", "after", "requirepass OldSecret1\nport 1\n")
	host := &record.Undone{Items: []wire.UndoItem{item}}

	maskDiffs(redact.Unplanned(nil), []*record.Undone{host})

	const want = "-requirepass ********\n-port 2\n+requirepass ******** (changed)\n+port 1\n"
	if got := events.DiffText(host.Items[0].Diff.Dict); !strings.Contains(got, want) {
		t.Errorf("expected %q in the diff, got %q", want, got)
	}
}
