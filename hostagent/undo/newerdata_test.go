package undo

import (
	"os"
	"testing"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// plan returns the plan for undoing the run.
func (h *host) plan() *plan { return planOf(h, h.request("run")) }

func TestStorageOptionCountsOnlyWhileItsServiceRuns(t *testing.T) {
	for _, runs := range []bool{true, false} {
		h := newHost(t)
		h.put("data/dump.rdb", "keys")
		h.put("db.cnf", "appendonly no")
		h.write("db.cnf", "appendonly yes")
		service := &usage.Service{Service: decide.Service{Name: "db", Paths: map[string]bool{h.path("db.cnf"): true}}}
		if runs {
			service.Processes = []usage.Process{{Dir: h.path("data")}}
		}

		p := h.plan()
		p.services = func() []*usage.Service { return []*usage.Service{service} }
		dataSurvey{p}.addRelocations(t.Context())
		if it := p.host.Items[0]; it.Has(wire.CauseNewerData) != runs {
			t.Errorf("expected newer data = %t, got %+v", runs, it.Findings)
		}
	}
}

func TestReleaseStaysIfTheOldOneLacksNewerUploads(t *testing.T) {
	for oldUploads, want := range map[string]string{"local": alone + "current newer_data", "shared": "current restored"} {
		h := newHost(t)
		for _, file := range []string{"local/1", "shared/1", "releases/1/app", "releases/2/app"} {
			h.put(file, "x")
		}
		h.check(os.Symlink(h.path(oldUploads), h.path("releases/1/uploads")))
		h.check(os.Symlink(h.path("shared"), h.path("releases/2/uploads")))
		h.check(os.Symlink("releases/1", h.path("current")))
		h.link("current", "releases/2")
		h.putLater("shared/2", "x")
		h.undo("run", want)
	}
}

func TestDatabaseWithRowsInItsLog(t *testing.T) {
	for _, c := range []struct{ old, log, want string }{
		{"old", "rows", alone + "a.db newer_data"}, {"old", "", "a.db restored"}, {"", "rows", "a.db note"},
	} {
		h := newHost(t)
		if c.old != "" {
			h.put("a.db", c.old)
		}
		h.write("a.db", "schema")
		h.putLater("a.db-wal", c.log)
		h.undo("run", c.want)
	}
}
