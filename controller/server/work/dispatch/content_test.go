package dispatch

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/storetest"
)

func TestScheduleDoesNotApplyARevertedCommit(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		g := gittest.New(t)
		g.Commit("jobs: {site: {playbook: site.yml, limit: wrong}}\n")
		e, ana, _ := newExecutor(t, settings.Project{Git: g.Dir, Branch: "main"})
		must(t, e.Projects.Sync(ana, "infra"))
		revert := g.Commit("jobs: {site: {playbook: site.yml}}\n")
		submit(t, e, model.ScheduledRun{})
		steps(t, e)
		steps(t, e)
		if q := e.expect(t, 1, model.RequestRunning, ""); q.Content.Commit != revert {
			t.Errorf("expected a run of %s, got %s", revert, q.Content.Commit)
		}
	})
}

func TestUnreachableRepositoryStopsOnlySchedulesThatChangeHosts(t *testing.T) {
	for _, name := range []string{"schedule", "scheduled check", "user"} {
		storetest.Simulate(t, func(t *testing.T) {
			e, ana, _, _ := inGit(t, "")
			must(t, os.RemoveAll(filepath.Join(e.Settings.Projects["infra"].Git, ".git")))
			if name == "user" {
				ask(ana, t, e, model.Options{})
			} else {
				submit(t, e, model.ScheduledRun{Check: name == "scheduled check"})
			}
			steps(t, e)
			if name == "schedule" {
				e.expect(t, 1, model.RequestFailed, "the repository cannot be fetched")
			} else {
				e.expect(t, 1, model.RequestRunning, "")
			}
		})
	}
}

func TestAdhocCheckNeedsApproval(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		for yml, want := range map[string]model.RequestState{"adhoc: {approve: leads}": model.RequestAwaitingApproval, "adhoc: {}": model.RequestQueued} {
			e, _, _ := inDirectory(t, yml)
			command := &model.Command{Pattern: "web", Module: "slurp", Args: "src=/etc/motd", Become: true}
			q, err := e.Requests.Submit(as(t, "carla"), "infra", "adhoc", model.Options{Command: command, Check: true}, "")
			must(t, err)
			e.expect(t, q.ID, want, "")
		}
	})
}

func TestDirectoryWithAnLFSPointerDoesNotRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, "jobs: {site: {playbook: site.yml}}\n")
		q := ask(ana, t, e, model.Options{}) // a pointer that is there already refuses the request
		e.write(t, ".gitattributes", "*.bin filter=lfs\n")
		e.write(t, "files/app.bin", "version https://git-lfs.github.com/spec/v1\noid sha256:"+strings.Repeat("a", 64)+"\nsize 9\n")
		steps(t, e)
		e.expect(t, q.ID, model.RequestFailed, "files/app.bin is a Git LFS pointer")
	})
}

func TestQueriesOfAJobWithApprovalReadNoFile(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, "jobs: {site: {playbook: site.yml, approve: leads}, open: {playbook: site.yml}}\n")
		e.Program = filepath.Join(t.TempDir(), "answers")
		must(t, os.WriteFile(e.Program, []byte("#!/bin/sh\necho {}\n"), 0o700)) //nolint:gosec // a program
		for question, reads := range map[string]bool{
			"file /etc/app contains a": true, "/etc/app": true, "kernel and not file /etc/app contains a": true,
			"file /etc/app is there": false, "file /etc/app older than 3 days": false, "kernel contains cloud": false,
		} {
			_, err := e.Remote.AskHosts(ana, "infra", "site", question)
			if (err != nil) != reads || (reads && !strings.Contains(err.Error(), "needs approval")) {
				t.Errorf("%s: expected a refusal: %t, got %v", question, reads, err)
			}
			_, err = e.Remote.AskHosts(ana, "infra", "open", question)
			must(t, err)
		}
	})
}

func TestScheduleWaitsForAUsableHead(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		g := gittest.New(t)
		g.Commit("jobs: {site: {playbook: site.yml, limit: wrong}}\n")
		e, ana, _ := newExecutor(t, settings.Project{Git: g.Dir, Branch: "main"})
		must(t, e.Projects.Sync(ana, "infra"))
		broken := g.Commit("jobs: {site: {playbok: site.yml}}\n")
		submit(t, e, model.ScheduledRun{})
		steps(t, e)
		e.expect(t, 1, model.RequestFailed, "the newest commit "+broken[:12]+" cannot be used")

		g.Commit("jobs: {site: {playbook: site.yml}}\n")
		submit(t, e, model.ScheduledRun{})
		steps(t, e)
		steps(t, e)
		e.expect(t, 2, model.RequestRunning, "")
	})
}
