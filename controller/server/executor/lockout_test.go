package executor

import (
	"testing"
	"time"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/sample"
)

func TestLockoutHoldsTheJob(t *testing.T) {
	e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml, revert_on_lockout: 90s}\n")
	q := ask(ana, t, e, model.Options{})
	steps(t, e)
	e.expect(t, q.ID, model.RequestRunning, "")
	states := map[string]record.LockoutState{
		"a": record.LockoutUnconfirmed, "b": record.LockoutReverted, "c": record.LockoutDisarmed, "d": record.LockoutArmed,
	}
	run := sample.Run{
		ID: "20200101-000000-abcd", Begun: time.Now(), Job: "infra/site", Request: q.ID, Hosts: []string{"a", "b", "c", "d"}, Tasks: []sample.Task{{Name: "Write"}},
		Lines: []record.Line{&record.Lockout{Run: "an-earlier-run", Host: "c", State: record.LockoutReverted}},
	}
	for host, state := range states {
		run.Lines = append(run.Lines, &record.Lockout{Run: run.ID, Host: host, State: state})
	}
	id, err := sample.Write(string(e.History.Records()), run)
	must(t, err, e.History.Add(ana, id))
	steps(t, e)
	e.expectHeld(t, "after the lockout", "a", "b")
	e.edit(t, "site.yml", "- hosts: web\n")
	e.expectHeld(t, "after a correction")
}
