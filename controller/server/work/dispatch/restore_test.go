package dispatch_test

import (
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/backup"
	"volant/controller/server/work/dispatch"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestRestoreCancelsOpenRequestsThatChangeHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: leads, retry: true}\n")
		approve := func(limit string) *model.Request {
			q := worktest.Ask(ana, t, e, model.Options{Limit: limit})
			must(t, e.Requests.Approve(worktest.As(t, "ben"), q.ID, "", nil))
			return q
		}
		queued, claimed, running := approve("a"), approve("b"), approve("c")
		awaiting, check := worktest.Ask(ana, t, e, model.Options{}), worktest.Ask(ana, t, e, worktest.CheckOnly)
		storetest.Exec(t, e.DB, "UPDATE requests SET state = 'running' WHERE id = $1", claimed.ID)
		storetest.Exec(t, e.DB, "UPDATE requests SET state = 'running', process = 1, may_retry = TRUE WHERE id = $1", running.ID)

		must(t, backup.NoteRestore(t.Context(), e.DB, "from a backup"))
		e.Expect(t, queued.ID, model.RequestCanceled, "database was restored")
		e.Expect(t, awaiting.ID, model.RequestCanceled, "database was restored")
		e.Expect(t, claimed.ID, model.RequestFailed, "database was restored")
		e.Expect(t, check.ID, model.RequestQueued, "")
		if dispatch.AllowsRetry(e.Expect(t, running.ID, model.RequestRunning, "")) {
			t.Error("expected no retry of a run from before the restore")
		}
	})
}
