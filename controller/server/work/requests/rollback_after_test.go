package requests_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// expectConvergence checks which of web1, web2 and a new host may get the release of a commit.
func expectConvergence(r *worktest.Releases, when, commit, hosts string) {
	r.T.Helper()
	history := r.Revisions()
	var got []string
	for _, host := range []string{"web1", "web2", "new"} {
		if history.Lacks(host) && history.Decide(revision.Facts{Host: host, Trigger: revision.Converge}).Action == revision.Apply {
			got = append(got, host)
		}
	}
	if strings.Join(got, " ") != hosts || (hosts != "" && history.Released.Content.Commit != commit) {
		r.T.Errorf("%s: expected %q to get the commit %s, got %q and %+v", when, hosts, commit, got, history.Released)
	}
}

func TestOnlyACommitToTheRolledBackChangeCorrectsIt(t *testing.T) {
	type commit struct{ keys, file string }
	for name, c := range map[string]struct {
		bad, correction commit
		unrelated       []commit
	}{
		"a file":        {commit{"", "motd"}, commit{"", "motd"}, []commit{{"", "ansible.cfg"}, {"", "play.yml"}, {"vars: {a: 1}", "README"}}},
		"a variable":    {commit{"vars: {a: 1}", "README"}, commit{"vars: {a: 2}", "README"}, []commit{{"vars: {a: 1}", "motd"}}},
		"configuration": {commit{"", "ansible.cfg"}, commit{"", "ansible.cfg"}, []commit{{"", "motd"}}},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := worktest.NewReleases(t)
				r.Push("", "play.yml", "- hosts: all", "motd", "# good", "inventory/hosts", "web1\nweb2\n")
				r.RunJob()
				r.Push(c.bad.keys, c.bad.file, "# bad")
				r.RunJob()
				r.RollBack("")
				r.Record(r.Running(), worktest.BothHosts, nil)

				for _, other := range c.unrelated {
					r.Push(other.keys, other.file, "# unrelated")
					if why := r.Schedule(); !strings.Contains(why, "rolled it back") {
						t.Fatalf("after %+v: expected the schedule to be refused, got %q", other, why)
					}
				}
				r.Push(c.correction.keys, c.correction.file, "# corrected")
				if why := r.Schedule(); why != "" {
					t.Errorf("expected the schedule to run after the correction, got %q", why)
				}
			})
		})
	}
}

func TestOnlyACommitToTheRolledBackLinesCorrectsThem(t *testing.T) {
	const good = "port: 80\nworkers: 4\n"
	for name, c := range map[string]struct{ bad, unrelated, correction string }{
		"changed": {"port: 0\nworkers: 4\n", "# web\nport: 0\nworkers: 8", "port: 81\nworkers: 8\n"},
		"added":   {good + "tls: old\n", "port: 81\ntls: old\n", "port: 81\n"},
		"removed": {"workers: 4\n", "workers: 8\n", "port: 80\nworkers: 8\n"},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := worktest.NewReleases(t)
				r.Push("", "play.yml", "- hosts: all", "motd", good, "inventory/hosts", "web1\nweb2\n")
				r.RunJob()
				r.Push("", "motd", c.bad)
				r.RunJob()
				r.RollBack("")
				r.Record(r.Running(), worktest.BothHosts, nil)

				r.Push("", "motd", c.unrelated)
				if why := r.Schedule(); !strings.Contains(why, "rolled it back") {
					t.Fatalf("after an edit of other lines: expected the schedule to be refused, got %q", why)
				}
				r.Push("", "motd", c.correction)
				if why := r.Schedule(); why != "" {
					t.Errorf("expected the schedule to run after the correction, got %q", why)
				}
			})
		})
	}
}

func TestFailedRollbackReleasesOnlyForNewHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("0")
		good := r.Release("1")
		r.Release("2")
		replacedRun := r.Revisions().Hosts["web1"].Run
		r.RollBack("")
		r.Record(r.Running(), []string{"web1"}, []string{"web1"})
		r.ExpectRevisions("after the failure", "released [web1], rejected [web2]")
		expectConvergence(r, "after the failure", good, "new")
		if why := r.Schedule(); !strings.Contains(why, "rolled it back") {
			t.Errorf("expected the schedule to be refused, got %q", why)
		}

		r.Wait(time.Minute)
		if q := r.RollBack(""); q.Content.Commit != good {
			t.Errorf("expected the same rollback again, got one to %s", q.Content.Commit)
		}
		r.Record(r.Running(), worktest.BothHosts, nil)
		history := r.Revisions()
		if history.ReleaseUnfinished || !slices.Contains(history.FullRuns[history.Released.ID], replacedRun) {
			t.Errorf("expected a complete release that knows the last run with all tasks, got %+v", history)
		}
	})
}

func TestUndoneRollbackLeavesTheReplacedRevisionRejected(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		good := r.Release("1")
		r.Release("2")
		r.RollBack("")
		run := r.Record(r.Running(), worktest.BothHosts, nil)

		q, err := r.Requests.Undo(r.Ana, model.Options{Undo: &model.Undo{Run: run}}, "")
		must(t, err)
		if warnings, err := r.Requests.Rollbacks().Warnings(r.Ana, q); len(warnings) != 1 || !strings.Contains(warnings[0], "stays rejected") {
			t.Errorf("expected a warning before the undo, got %q, %v", warnings, err)
		}
		r.Undo(run, record.HostUndone)
		r.ExpectRevisions("after the undo", "released [], rejected [web1 web2]")
		expectConvergence(r, "after the undo", good, "new")

		r.ExpectHeld(t, "after the undo", worktest.BothHosts...)
		r.Wait(time.Minute)
		r.RollBack("")
		r.Record(r.Running(), worktest.BothHosts, nil)
		r.ExpectHeld(t, "after another rollback")
	})
}

func TestHaltedRollbackReleasesUnlessItFailedAGate(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		good := r.Release("1")
		r.Release("2")
		r.Push("rollout: {waves: [1, 100%], " + worktest.Gated + "}")
		id := r.RollBack("").ID
		r.Plan(nil)
		r.Wave("web1", "web1")
		r.Is(id, model.PipelineHalted, "failed on web1")
		expectConvergence(r, "after a failed wave", good, "new")

		must(t, r.Rollouts.Act(r.Ana, id, model.PipelineResume, ""))
		r.Wave("web1")
		r.Verdict = model.GateFailed
		r.Wait(10 * time.Minute)
		r.Is(id, model.PipelineHalted, "")
		expectConvergence(r, "after a failed gate", good, "")
	})
}

func TestRenamingAJobDoesNotEndItsRollback(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Push("", "play.yml", "- hosts: all # good", "other.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n")
		r.RunJob()
		r.Push("", "play.yml", "- hosts: all # bad")
		r.RunJob()
		r.RollBack("")
		r.Record(r.Running(), worktest.BothHosts, nil)

		const renamed = "jobs:\n  web: {playbook: play.yml, inventory: inventory}\n  other: {playbook: other.yml, inventory: inventory}\n"
		schedule := func(job string) string {
			r.Git.Commit(renamed + "# " + job)
			must(t, r.Projects.Sync(r.Ana, "infra"))
			why, err := r.Queue.SubmitScheduled(t.Context(), model.ScheduledRun{Project: "infra", Job: job}, func(*store.Tx, int64) error { return nil })
			must(t, err)
			return why
		}
		if why := schedule("web"); !strings.Contains(why, "in the removed job site") {
			t.Errorf("expected the renamed job to be refused, got %q", why)
		}
		if why := schedule("other"); why != "" {
			t.Errorf("expected a job with another playbook to run, got %q", why)
		}
		r.Push("", "play.yml", "- hosts: all # corrected")
		if why := schedule("web"); why != "" {
			t.Errorf("expected the renamed job to run after a correction, got %q", why)
		}
	})
}
