package reconcile_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/project/lock"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/locktest"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestOnlyUnneededEnvironmentsArePruned(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		g := gittest.New(t)
		e, ana, now := worktest.New(t, settings.Project{Git: g.Dir, Branch: "main"})
		e.Projects.Program, *now = locktest.Builder(t), time.Now()
		digests := map[string]string{}
		push := func(name, core string) {
			digests[name] = locktest.Write(t, g.Dir, core)
			g.Git("add", ".")
			g.Commit("jobs: {site: {playbook: site.yml}}\n")
			must(t, e.Projects.Sync(ana, "infra"))
		}
		push("unused", "2.19.1")
		push("applied", "2.19.2")
		push("released", "2.19.3")
		push("rejected", "2.19.4")
		push("undoable", "2.19.5")
		finished := worktest.Ask(ana, t, e, model.Options{})
		storetest.Exec(t, e.DB, "UPDATE requests SET state = 'over', begun = asked")
		push("requested", "2.19.6")
		worktest.Ask(ana, t, e, model.Options{})
		push("current", "2.19.7")
		var journal revision.Journal
		for name, event := range map[string]revision.Event{
			"applied": {Request: -1, Applied: []string{"h1"}}, "released": {Request: -2, Verdict: revision.Released}, "rejected": {Request: -3, Verdict: revision.Rejected},
		} {
			event.Revision, event.Content.Lock = name, digests[name]
			journal.Events = append(journal.Events, event)
		}
		must(t, e.DB.Update(ana, func(tx *store.Tx) error { return tx.SaveRevisionJournal(ana, "infra", "site", journal) }))

		prune := func(days int, gone string) {
			t.Helper()
			must(t, e.Reconciler.PruneEnvironments(t.Context(), finished.Requested.AddDate(0, 0, days)))
			for name, digest := range digests {
				kept := lock.Installed(lock.EnvironmentDir(filepath.Join(e.Dir, "projects/infra/environments"), digest))
				if kept == strings.Contains(gone, name) {
					t.Errorf("after %d days, expected only %q to be gone; %s is kept: %v", days, gone, name, kept)
				}
			}
		}
		prune(6, "")
		prune(29, "unused rejected")
		config := filepath.Join(e.Projects.Path("infra"), "ansible.cfg")
		must(t, os.WriteFile(config, []byte("[volant]\nundo_max_age = 90d\n"), 0o600))
		prune(89, "unused rejected")
		prune(91, "unused rejected undoable")
	})
}
