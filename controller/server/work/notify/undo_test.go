package notify

import (
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
)

func TestUndoAndRevertAreNotifiedOnce(t *testing.T) {
	for on, want := range map[string]int{"undo": 3, "failed": 2, "drifted": 0} {
		f := newFixture(t, on)
		finish := func(command, options string, lines ...record.Line) string {
			f.now = f.now.Add(time.Minute)
			id, err := sample.Write(string(f.History.Records()), sample.Run{
				Begun: f.now, Job: "infra/site", Command: command, Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Task"}}, Lines: lines,
			})
			if err == nil {
				err = f.History.Add(t.Context(), id)
			}
			if err != nil {
				t.Fatal(err)
			}
			f.put("over", id, options, "")
			return id
		}
		run := finish("", "{}")
		undo := `{"undo": {"run": "` + run + `"}}`
		finish("undo", undo, &record.Undone{Run: run, Host: "web1", State: record.HostUndone})
		finish("undo", undo, &record.Undone{Run: run, Host: "web1", State: record.HostConflict})
		finish("", "{}", &record.Lockout{Run: run, Host: "web1", State: record.LockoutReverted})
		got := append(f.look(), f.look()...)
		text := strings.Join(got, "\n")
		if len(got) != want || want > 0 && (!strings.Contains(text, "was not fully undone|conflict: web1") || !strings.Contains(text, "reverted a run after a lockout|Hosts: web1")) {
			t.Errorf("on %s: expected %d notifications, got %q", on, want, got)
		}
	}
}
