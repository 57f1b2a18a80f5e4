package holds_test

import (
	"os"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

const guardedJob = "jobs:\n  site: {playbook: site.yml, revert_on_lockout: 90s}\n"

func TestLockoutHoldsTheJob(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e := lockedOut(t)
		worktest.Step(t, e)
		e.ExpectHeld(t, "after the lockout", "a", "b", "e")
		e.Edit(t, "site.yml", "- hosts: web\n")
		e.ExpectHeld(t, "after a correction")
	})
}

func TestLockoutHoldsTheJobWithoutItsRecord(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e := lockedOut(t)
		must(t, os.RemoveAll(string(e.History.Records())))
		worktest.Step(t, e)
		e.ExpectHeld(t, "after the lockout", "a", "b", "e")
	})
}

func TestLockoutHoldsAJobThatCannotBeRead(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e := lockedOut(t)
		e.Edit(t, "volant.yml", "jobs: [\n")
		worktest.Step(t, e)
		e.Edit(t, "volant.yml", guardedJob)
		e.ExpectHeld(t, "after the job is back", "a", "b", "e")
	})
}

// lockedOut returns a server with a running request, whose run has locked out a, b and e.
func lockedOut(t *testing.T) *worktest.Server {
	t.Helper()
	e, ana, _ := worktest.InDirectory(t, guardedJob)
	q := worktest.Ask(ana, t, e, model.Options{})
	worktest.Step(t, e)
	e.Expect(t, q.ID, model.RequestRunning, "")
	states := map[string]record.LockoutState{
		"a": record.LockoutUnconfirmed, "b": record.LockoutReverted, "e": record.LockoutAccessRestored,
		"c": record.LockoutDisarmed, "d": record.LockoutArmed,
	}
	run := sample.Run{
		ID: "20200101-000000-abcd", Begun: time.Now(), Job: "infra/site", Request: q.ID, Hosts: []string{"a", "b", "c", "d", "e"}, Tasks: []sample.Task{{Name: "Write"}},
		Lines: []record.Line{&record.Lockout{Run: "an-earlier-run", Host: "c", State: record.LockoutReverted}},
	}
	for host, state := range states {
		run.Lines = append(run.Lines, &record.Lockout{Run: run.ID, Host: host, State: state})
	}
	id, err := sample.Write(string(e.History.Records()), run)
	must(t, err, e.History.Add(ana, id))
	return e
}
