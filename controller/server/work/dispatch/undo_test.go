package dispatch

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

// holdHosts holds the job of a run on some sorted hosts, as the start of its undo does.
func holdHosts(ctx context.Context, t *testing.T, e *Services, run string, hosts ...string) {
	t.Helper()
	q, err := e.Requests.Undoable(ctx, run)
	must(t, err)
	add, err := e.Holds.NewHold(ctx, e.Projects.Get(q.Project), &model.Hold{Project: q.Project, Job: q.Job, Hosts: hosts, Run: run, User: q.Requester.Name})
	must(t, err)
	must(t, e.DB.Update(ctx, add))
}

// finishedRun requests the job site, and gives the request a run that changed web1 and web2 of three hosts.
func finishedRun(ctx context.Context, t *testing.T, e *Services, o model.Options) string {
	t.Helper()
	q := ask(ctx, t, e, o)
	id, err := sample.Write(string(e.History.Records()), sample.Run{
		Begun: time.Now().Add(time.Duration(q.ID-100) * time.Second), Job: "infra/site", Request: q.ID, Check: o.Check, Hosts: []string{"db1", "web1", "web2"},
		Files: map[string]string{"motd.j2": "1"},
		Tasks: []sample.Task{{Name: "Write", On: func(host string) sample.Outcome {
			return map[bool]sample.Outcome{true: {Is: record.Changed}}[host != "db1"]
		}}},
	})
	must(t, err, e.History.Add(ctx, id))
	storetest.Exec(t, e.DB, "UPDATE requests SET state = 'over', run = '"+id+"' WHERE run = '' AND state IN ('asked', 'waiting')")
	return id
}

func undoOf(run string) model.Options { return model.Options{Undo: &model.Undo{Run: run}} }

// commandOf returns the arguments with which a queued request would start.
func commandOf(t *testing.T, e *Services, id int64, held ...string) (dir, args string) {
	t.Helper()
	spec, project, err := e.Requests.Admit(t.Context(), e.stateOf(t, id))
	must(t, err)
	spec.Options.Held = held
	cmd, _, err := e.Executor.Command(t.Context(), spec, project, nil)
	must(t, err)
	return cmd.Dir, strings.Join(cmd.Args[1:], " ")
}

func (e *Services) expectHeld(t *testing.T, when string, want ...string) {
	t.Helper()
	got, err := e.Holds.HeldHosts(t.Context(), &model.Request{RunSpec: model.RunSpec{Project: "infra", Job: "site"}})
	if !slices.Equal(got, want) || err != nil {
		t.Errorf("%s: expected a hold on %q, got %q, %v", when, want, got, err)
	}
}

func TestUndoHasTheCommitOfItsRunAndTheCurrentRules(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _, push := inGit(t, `inventory: "web1,web2,", limit: web, tags: app, revert_on_lockout: 90s`)
		first := e.Projects.Commit("infra")
		plain, check := ask(ana, t, e, model.Options{}), ask(ana, t, e, model.Options{Check: true})
		for id, want := range map[int64]bool{plain.ID: true, check.ID: false} {
			if _, args := commandOf(t, e, id); strings.Contains(args, "--revert-on-lockout 1m30s") != want {
				t.Errorf("request %d: expected --revert-on-lockout only outside check mode, got %s", id, args)
			}
		}
		must(t, e.Queue.Cancel(ana, plain.ID), e.Queue.Cancel(ana, check.ID))
		run := finishedRun(ana, t, e, model.Options{})
		push(`inventory: "other,", approve: leads`)

		o := undoOf(run)
		o.Undo.Handlers, o.Undo.Purge, o.Hosts = true, true, []string{"web2"}
		q, err := e.Requests.Undo(ana, o, "")
		must(t, err)
		e.expect(t, q.ID, model.RequestAwaitingApproval, "")
		push(`inventory: "other,", approve: leads, timeout: 1h`) // it does not outdate the undo
		must(t, e.Requests.Approve(as(t, "ben"), q.ID, q.Digest()))
		if dir, args := commandOf(t, e, q.ID); !strings.HasSuffix(dir, first) || args != "undo "+run+" --run-handlers --purge --inventory web1,web2, --limit web2" {
			t.Errorf("expected an undo in the checkout of %s, got %q in %s", first, args, dir)
		}
		e.expectHeld(t, "before the start")
		steps(t, e)
		e.expect(t, q.ID, model.RequestRunning, "")
		e.expectHeld(t, "after the start", "web2")
	})
}

func TestUndoIsRefusedWithTheReason(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const job = "jobs:\n  site: {playbook: site.yml, prompts: {version: {default: '1'}}}\n"
		e, ana, _ := inDirectory(t, job)
		run, check := finishedRun(ana, t, e, model.Options{}), finishedRun(ana, t, e, model.Options{Check: true})
		foreign, err := sample.Write(string(e.History.Records()), sample.Run{Begun: time.Now(), Hosts: []string{"web1"}})
		must(t, err)
		for _, c := range []struct {
			o         model.Options
			yml, want string
		}{
			{undoOf(check), job, "check mode"},
			{undoOf(foreign), job, "did not start the run"},
			{model.Options{Undo: &model.Undo{Run: run}, Hosts: []string{"db1"}}, job, `did not change the host "db1"`},
			{model.Options{Undo: &model.Undo{Run: run}, Hosts: []string{}}, job, "list of hosts is empty"},
			{model.Options{Undo: &model.Undo{Run: run}, Answers: map[string]string{"version": "2"}}, job, "uses the value of the run"},
			{undoOf(run), "jobs:\n  site: {playbook: site.yml, inventory: 'a,'}\n", "another inventory"},
			{undoOf(run), "jobs:\n  site: {playbook: site.yml, windows: ['mon 01:00-02:00 UTC']}\n", "maintenance windows"},
			{undoOf(run), "jobs:\n  site: {playbook: site.yml, check: true}\n", "check"},
			{undoOf(run), "jobs:\n  other: {playbook: site.yml}\n", "was removed"},
		} {
			e.edit(t, "volant.yml", c.yml)
			if _, err := e.Requests.Undo(ana, c.o, ""); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("expected an error with %q, got %v", c.want, err)
			}
		}
	})
}

func TestHoldEndsByReleaseOrWithTheFilesOfItsJob(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const job = "jobs:\n  site: {playbook: site.yml}\n"
		e, ana, _ := inDirectory(t, job)
		e.edit(t, "motd.j2", "one")
		run := finishedRun(ana, t, e, model.Options{})
		holdHosts(ana, t, e, run, "web1", "web2")

		all, check := ask(ana, t, e, model.Options{Hosts: []string{"web1"}}), ask(ana, t, e, model.Options{Hosts: []string{"web1"}, Check: true})
		steps(t, e)
		if q := e.expect(t, all.ID, model.RequestCanceled, "held on all hosts"); q.Cause != model.CauseHeld || !strings.Contains(q.Error, "choose Release") {
			t.Errorf("expected the cause held, got %q", q.Cause)
		}
		e.expect(t, check.ID, model.RequestRunning, "")

		e.edit(t, "README", "unread")
		e.edit(t, "volant.yml", job+"  other: {playbook: site.yml}\n")
		e.expectHeld(t, "after changes that the job does not read", "web1", "web2")
		if err := e.Holds.Release(t.Context(), 1, nil); err == nil {
			t.Error("expected a release without a user to fail")
		}
		must(t, e.Holds.Release(ana, 1, []string{}), e.Holds.Release(ana, 1, []string{"web1"}))
		e.expectHeld(t, "after the release of web1", "web2")
		for name, text := range map[string]string{"motd.j2": "two", "site.yml": "- hosts: web\n", "volant.yml": "jobs:\n  site: {playbook: site.yml, vars: {a: 1}}\n"} {
			holdHosts(ana, t, e, run, "web2")
			e.expectHeld(t, "before a change of "+name, "web2")
			e.edit(t, name, text)
			e.expectHeld(t, "after a change of "+name)
		}
	})
}
