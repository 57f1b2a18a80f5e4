package runindex_test

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

var (
	changesTwice     = [2]byte{record.Changed, record.Changed}
	failsAfterChange = [2]byte{record.Changed, record.Failed}
	failsUnchanged   = [2]byte{record.OK, record.Failed}
)

// applyNewRevision runs a new revision. Its tasks have the given outcomes on web1 and web2.
func applyNewRevision(r *worktest.Releases, onWeb1, onWeb2 [2]byte) string {
	r.T.Helper()
	r.Release("1")
	r.Push("tags: new")
	worktest.Ask(r.Ana, r.T, r.Server, model.Options{})
	run := sample.Run{Hosts: worktest.BothHosts}
	outcomes := map[string][2]byte{"web1": onWeb1, "web2": onWeb2}
	for i, name := range []string{"First", "Second"} {
		on := func(host string) sample.Outcome { return sample.Outcome{Is: outcomes[host][i]} }
		run.Tasks = append(run.Tasks, sample.Task{Name: name, On: on})
	}

	q := r.Running()
	*r.Clock = r.Clock.Add(time.Minute)
	run.Begun = *r.Clock
	run.Job = q.FullName()
	run.Request = q.ID
	id, err := sample.Write(string(r.History.Records()), run)
	must(r.T, err)
	return r.Index(id)
}

func expireFindings(r *worktest.Releases) {
	r.T.Helper()
	must(r.T, r.DB.Update(r.T.Context(), func(tx *store.Tx) error {
		_, err := tx.DeleteFindingsBefore(r.T.Context(), r.Clock.Add(time.Hour))
		return err
	}))
}

func TestUndoOnTheFailedHostAloneRejectsNothing(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		run := applyNewRevision(r, changesTwice, failsAfterChange)
		r.UndoLimitedTo("web2", run)
		expectShown(r, "candidate [web1] [], released [web2] []")

		r.UndoLimitedTo("web1", run)
		expectShown(r, "rejected [] [], released [web1 web2] []")
	})
}

func TestUndoThatLeavesTheChangesOfAFailedHostRejectsNothing(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.UndoLimitedTo("web1", applyNewRevision(r, changesTwice, failsAfterChange))
		expectShown(r, "candidate [web2] [web2], released [web1] []")

		expireFindings(r)
		expectShown(r, "candidate [web2] [web2], released [web1] []")
	})
}

func TestUndoNeedNotReachAHostThatFailedWithoutChanges(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.UndoLimitedTo("web1", applyNewRevision(r, changesTwice, failsUnchanged))
		expectShown(r, "rejected [web2] [web2], released [web1] []")

		expireFindings(r)
		expectShown(r, "rejected [web2] [web2], released [web1] []")
	})
}

func TestRevertOfALockoutWithoutReportedChangesRejects(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		lost := [2]byte{record.OK, record.Unreachable}
		run := applyNewRevision(r, lost, lost)
		worktest.Ask(r.Ana, t, r.Server, worktest.CheckOnly)
		r.Record(r.Running(), worktest.BothHosts, nil, &record.Lockout{Run: run, Host: "web1", State: record.LockoutReverted})
		expectShown(r, "rejected [] [], released [web1 web2] []")
	})
}
