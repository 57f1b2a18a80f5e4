package holds_test

import (
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestUnrelatedCommitKeepsTheHoldOfAnUndoUntilAUserRunsTheJob(t *testing.T) {
	for name, end := range map[string]func(*worktest.Releases){
		"a correction": func(r *worktest.Releases) { r.Push("", "motd", "# corrected") },
		"a user's run": func(r *worktest.Releases) { worktest.Ask(r.Ana, r.T, r.Server, model.Options{}) },
		"a revert":     func(r *worktest.Releases) { r.Push("", "motd", "# good") },
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := worktest.NewReleases(t)
				r.Push("", "play.yml", "- hosts: all", "motd", "# good", "inventory/hosts", "web1\nweb2\n")
				r.RunJob()
				r.Push("", "motd", "# bad")
				run := r.RunJob()
				_, err := r.Requests.Undo(r.Ana, worktest.UndoOf(run), "")
				must(t, err)
				r.Undo(run, record.HostUndone)

				for _, playbook := range []string{"- hosts: all # unrelated", "- hosts: all", "- hosts: all # again"} {
					r.Push("", "play.yml", playbook)
					r.Schedule()
					r.ExpectHeld(t, "after an unrelated commit and a schedule", worktest.BothHosts...)
				}
				end(r)
				r.ExpectHeld(t, "after "+name)
			})
		})
	}
}

func TestHoldEndsByReleaseOrWithTheFilesOfItsJob(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const job = "jobs:\n  site: {playbook: site.yml}\n"
		e, ana, _ := worktest.InDirectory(t, job)
		e.Edit(t, "motd.j2", "one")
		run := worktest.FinishedRun(ana, t, e, model.Options{})
		worktest.HoldHosts(ana, t, e, run, "web1", "web2")

		all, check := worktest.Ask(ana, t, e, model.Options{Hosts: []string{"web1"}}), worktest.Ask(ana, t, e, model.Options{Hosts: []string{"web1"}, Check: true})
		worktest.Step(t, e)
		if q := e.Expect(t, all.ID, model.RequestCanceled, "held on all hosts"); q.Cause != model.CauseHeld || !strings.Contains(q.Error, "choose Release") {
			t.Errorf("expected the cause held, got %q", q.Cause)
		}
		e.Expect(t, check.ID, model.RequestRunning, "")

		e.Edit(t, "README", "unread")
		e.Edit(t, "volant.yml", job+"  other: {playbook: site.yml}\n")
		e.ExpectHeld(t, "after changes that the job does not read", "web1", "web2")
		if err := e.Holds.Release(t.Context(), 1, nil); err == nil {
			t.Error("expected a release without a user to fail")
		}
		must(t, e.Holds.Release(ana, 1, []string{}), e.Holds.Release(ana, 1, []string{"web1"}))
		e.ExpectHeld(t, "after the release of web1", "web2")
		for name, text := range map[string]string{"motd.j2": "two", "site.yml": "- hosts: web\n", "volant.yml": "jobs:\n  site: {playbook: site.yml, vars: {a: 1}}\n"} {
			worktest.HoldHosts(ana, t, e, run, "web2")
			e.ExpectHeld(t, "before a change of "+name, "web2")
			e.Edit(t, name, text)
			e.ExpectHeld(t, "after a change of "+name)
		}
	})
}
