package dispatch_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestScheduleDoesNotApplyARevertedCommit(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		g := gittest.New(t)
		g.Commit("jobs: {site: {playbook: site.yml, limit: wrong}}\n")
		e, ana, _ := worktest.New(t, settings.Project{Git: g.Dir, Branch: "main"})
		must(t, e.Projects.Sync(ana, "infra"))
		revert := g.Commit("jobs: {site: {playbook: site.yml}}\n")
		worktest.SubmitScheduled(t, e, model.ScheduledRun{})
		worktest.Step(t, e)
		worktest.Step(t, e)
		if q := e.Expect(t, 1, model.RequestRunning, ""); q.Content.Commit != revert {
			t.Errorf("expected a run of %s, got %s", revert, q.Content.Commit)
		}
	})
}

func TestUnreachableRepositoryStopsOnlySchedulesThatChangeHosts(t *testing.T) {
	for _, name := range []string{"schedule", "scheduled check", "user"} {
		storetest.Simulate(t, func(t *testing.T) {
			e, ana, _, _ := worktest.InGit(t, "")
			must(t, os.RemoveAll(filepath.Join(e.Settings.Projects["infra"].Git, ".git")))
			if name == "user" {
				worktest.Ask(ana, t, e, model.Options{})
			} else {
				worktest.SubmitScheduled(t, e, model.ScheduledRun{Check: name == "scheduled check"})
			}
			worktest.Step(t, e)
			if name == "schedule" {
				e.Expect(t, 1, model.RequestFailed, "the repository cannot be fetched")
			} else {
				e.Expect(t, 1, model.RequestRunning, "")
			}
		})
	}
}

func TestDirectoryWithAnLFSPointerDoesNotRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs: {site: {playbook: site.yml}}\n")
		q := worktest.Ask(ana, t, e, model.Options{}) // a pointer that is there already refuses the request
		e.Write(t, ".gitattributes", "*.bin filter=lfs\n")
		e.Write(t, "files/app.bin", "version https://git-lfs.github.com/spec/v1\noid sha256:"+strings.Repeat("a", 64)+"\nsize 9\n")
		worktest.Step(t, e)
		e.Expect(t, q.ID, model.RequestFailed, "files/app.bin is a Git LFS pointer")
	})
}

func TestScheduleWaitsForAUsableHead(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		g := gittest.New(t)
		g.Commit("jobs: {site: {playbook: site.yml, limit: wrong}}\n")
		e, ana, _ := worktest.New(t, settings.Project{Git: g.Dir, Branch: "main"})
		must(t, e.Projects.Sync(ana, "infra"))
		broken := g.Commit("jobs: {site: {playbok: site.yml}}\n")
		worktest.SubmitScheduled(t, e, model.ScheduledRun{})
		worktest.Step(t, e)
		e.Expect(t, 1, model.RequestFailed, "the newest commit "+broken[:12]+" cannot be used")

		g.Commit("jobs: {site: {playbook: site.yml}}\n")
		worktest.SubmitScheduled(t, e, model.ScheduledRun{})
		worktest.Step(t, e)
		worktest.Step(t, e)
		e.Expect(t, 2, model.RequestRunning, "")
	})
}
