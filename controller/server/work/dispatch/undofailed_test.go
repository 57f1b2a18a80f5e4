package dispatch

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

var (
	changesTwice     = [2]byte{record.Changed, record.Changed}
	failsAfterChange = [2]byte{record.Changed, record.Failed}
	failsUnchanged   = [2]byte{record.OK, record.Failed}
)

// applyNewRevision runs a new revision. Its tasks have the given outcomes on web1 and web2.
func (r *releases) applyNewRevision(onWeb1, onWeb2 [2]byte) string {
	r.t.Helper()
	r.release("1")
	r.push("tags: new")
	ask(r.ana, r.t, r.Services, model.Options{})
	run := sample.Run{Hosts: bothHosts}
	outcomes := map[string][2]byte{"web1": onWeb1, "web2": onWeb2}
	for i, name := range []string{"First", "Second"} {
		on := func(host string) sample.Outcome { return sample.Outcome{Is: outcomes[host][i]} }
		run.Tasks = append(run.Tasks, sample.Task{Name: name, On: on})
	}

	q := r.running()
	*r.now = r.now.Add(time.Minute)
	run.Begun = *r.now
	run.Job = q.FullName()
	run.Request = q.ID
	id, err := sample.Write(string(r.History.Records()), run)
	must(r.t, err)
	return r.index(id)
}

func (r *releases) undoLimitedTo(host, run string) {
	r.t.Helper()
	options := undoOf(run)
	options.Hosts = []string{host}
	_, err := r.Requests.Undo(r.ana, options, "")
	must(r.t, err)
	r.record(r.running(), options.Hosts, nil, &record.Undone{Run: run, Host: host, State: record.HostUndone})
}

func (r *releases) expireFindings() {
	r.t.Helper()
	must(r.t, r.DB.Update(r.t.Context(), func(tx *store.Tx) error {
		_, err := tx.DeleteFindingsBefore(r.t.Context(), r.now.Add(time.Hour))
		return err
	}))
}

func TestUndoOnTheFailedHostAloneRejectsNothing(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		run := r.applyNewRevision(changesTwice, failsAfterChange)
		r.undoLimitedTo("web2", run)
		r.expectShown("candidate [web1] [], released [web2] []")

		r.undoLimitedTo("web1", run)
		r.expectShown("rejected [] [], released [web1 web2] []")
	})
}

func TestUndoThatLeavesTheChangesOfAFailedHostRejectsNothing(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.undoLimitedTo("web1", r.applyNewRevision(changesTwice, failsAfterChange))
		r.expectShown("candidate [web2] [web2], released [web1] []")

		r.expireFindings()
		r.expectShown("candidate [web2] [web2], released [web1] []")
	})
}

func TestUndoNeedNotReachAHostThatFailedWithoutChanges(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.undoLimitedTo("web1", r.applyNewRevision(changesTwice, failsUnchanged))
		r.expectShown("rejected [web2] [web2], released [web1] []")

		r.expireFindings()
		r.expectShown("rejected [web2] [web2], released [web1] []")
	})
}

func TestRevertOfALockoutWithoutReportedChangesRejects(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		lost := [2]byte{record.OK, record.Unreachable}
		run := r.applyNewRevision(lost, lost)
		ask(r.ana, t, r.Services, checkOnly)
		r.record(r.running(), bothHosts, nil, &record.Lockout{Run: run, Host: "web1", State: record.LockoutReverted})
		r.expectShown("rejected [] [], released [web1 web2] []")
	})
}
