package requests_test

import (
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestUndoHasTheCommitOfItsRunAndTheCurrentRules(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _, push := worktest.InGit(t, `inventory: "web1,web2,", limit: web, tags: app, revert_on_lockout: 90s`)
		first := e.Projects.Commit("infra")
		plain, check := worktest.Ask(ana, t, e, model.Options{}), worktest.Ask(ana, t, e, model.Options{Check: true})
		for id, want := range map[int64]bool{plain.ID: true, check.ID: false} {
			if _, args := worktest.CommandOf(t, e, id); strings.Contains(args, "--revert-on-lockout 1m30s") != want {
				t.Errorf("request %d: expected --revert-on-lockout only outside check mode, got %s", id, args)
			}
		}
		must(t, e.Queue.Cancel(ana, plain.ID), e.Queue.Cancel(ana, check.ID))
		run := worktest.FinishedRun(ana, t, e, model.Options{})
		push(`inventory: "other,", approve: leads`)

		o := worktest.UndoOf(run)
		o.Undo.Handlers, o.Undo.Purge, o.Hosts = true, true, []string{"web2"}
		q, err := e.Requests.Undo(ana, o, "")
		must(t, err)
		e.Expect(t, q.ID, model.RequestAwaitingApproval, "")
		push(`inventory: "other,", approve: leads, timeout: 1h`) // it does not outdate the undo
		must(t, e.Requests.Approve(worktest.As(t, "ben"), q.ID, q.Digest(), nil))
		if dir, args := worktest.CommandOf(t, e, q.ID); !strings.HasSuffix(dir, first) || args != "undo "+run+" --run-handlers --purge --inventory web1,web2, --limit web2" {
			t.Errorf("expected an undo in the checkout of %s, got %q in %s", first, args, dir)
		}
		e.ExpectHeld(t, "before the start")
		worktest.Step(t, e)
		e.Expect(t, q.ID, model.RequestRunning, "")
		e.ExpectHeld(t, "after the start", "web2")
	})
}

func TestUndoIsRefusedWithTheReason(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const job = "jobs:\n  site: {playbook: site.yml, prompts: {version: {default: '1'}}}\n"
		e, ana, _ := worktest.InDirectory(t, job)
		run, check := worktest.FinishedRun(ana, t, e, model.Options{}), worktest.FinishedRun(ana, t, e, model.Options{Check: true})
		foreign, err := sample.Write(string(e.History.Records()), sample.Run{Begun: time.Now(), Hosts: []string{"web1"}})
		must(t, err)
		for _, c := range []struct {
			o         model.Options
			yml, want string
		}{
			{worktest.UndoOf(check), job, "check mode"},
			{worktest.UndoOf(foreign), job, "did not start the run"},
			{model.Options{Undo: &model.Undo{Run: run}, Hosts: []string{"db1"}}, job, `did not change the host "db1"`},
			{model.Options{Undo: &model.Undo{Run: run}, Hosts: []string{}}, job, "list of hosts is empty"},
			{model.Options{Undo: &model.Undo{Run: run}, Answers: map[string]string{"version": "2"}}, job, "uses the value of the run"},
			{worktest.UndoOf(run), "jobs:\n  site: {playbook: site.yml, inventory: 'a,'}\n", "another inventory"},
			{worktest.UndoOf(run), "jobs:\n  site: {playbook: site.yml, windows: ['mon 01:00-02:00 UTC']}\n", "maintenance windows"},
			{worktest.UndoOf(run), "jobs:\n  site: {playbook: site.yml, check: true}\n", "check"},
			{worktest.UndoOf(run), "jobs:\n  other: {playbook: site.yml}\n", "was removed"},
		} {
			e.Edit(t, "volant.yml", c.yml)
			if _, err := e.Requests.Undo(ana, c.o, ""); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("expected an error with %q, got %v", c.want, err)
			}
		}
	})
}
