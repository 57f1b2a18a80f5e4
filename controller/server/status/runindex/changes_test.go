package runindex_test

import (
	"slices"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/status/runindex"
	"volant/wire"
)

func TestUndoItemsListHostsByName(t *testing.T) {
	items := []wire.UndoItem{{Status: wire.UndoRestored, Change: wire.Change{Kind: wire.ChangeFile, Name: "/etc/shop.conf"}}}
	report := &record.Report{}
	report.Undone = []*record.Undone{{Host: "web2", Items: items}, {Host: "web1", Items: items}}

	groups := runindex.UndoItems(report)
	if len(groups) != 1 || !slices.Equal(groups[0].Hosts, []string{"web1", "web2"}) {
		t.Errorf("expected one change on web1 and web2, got %+v", groups)
	}
	if report.Undone[0].Host != "web2" {
		t.Error("expected the shared report to keep its order")
	}
}
