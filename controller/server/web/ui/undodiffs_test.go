package ui_test

import (
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
	"volant/wire"
)

func TestUndoPreviewHasTheDiffOfEachHostThatItChanges(t *testing.T) {
	s := newSite(t)
	run := s.add(sample.Run{Begun: time.Now().Add(-time.Hour), Hosts: []string{"exact", "mixed", "private", "refused"}, Tasks: []sample.Task{{Name: "Write"}}})
	items := []wire.UndoItem{{Task: "Write", Change: wire.Change{Kind: wire.ChangeFile, Name: "/etc/app.conf"}, Status: wire.UndoRestored}}
	outcome := func(host string) sample.Outcome {
		o := sample.Outcome{Is: record.Changed}
		if host == "mixed" || host == "refused" {
			o.Is = record.Failed
		}
		if host != "private" {
			o.File, o.Before, o.After = "/etc/app.conf", "new\n", "restored on "+host+"\n"
		}
		return o
	}
	preview := "/runs/" + s.add(sample.Run{
		Begun: time.Now().Add(-time.Minute), Command: "undo", Check: true, Hosts: []string{"exact", "mixed", "private", "refused"},
		Tasks: []sample.Task{{Name: "Undo run " + run, On: outcome}},
		Lines: []record.Line{
			&record.Undone{Run: run, Host: "exact", State: record.HostUndone, Items: items},
			&record.Undone{Run: run, Host: "mixed", State: record.HostPartlyUndone, UnknownEffects: true, Items: items},
			&record.Undone{Run: run, Host: "private", State: record.HostUndone, Items: items},
			sample.LeftAlone(run, "refused"),
		},
	})

	page := s.expect(preview, "restored on exact", "restored on mixed", "There is no diff for")
	if strings.Contains(page, "restored on refused") || strings.Count(page, "restored on exact") != 1 {
		t.Errorf("expected each diff once, and none for the host that is left alone, got %s", page)
	}
}
