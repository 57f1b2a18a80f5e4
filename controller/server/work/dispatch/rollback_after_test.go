package dispatch

import (
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

var bothHosts = []string{"web1", "web2"}

// run runs the job on web1 and web2, and returns the run.
func (r *releases) run() string {
	r.t.Helper()
	ask(r.ana, r.t, r.Services, model.Options{})
	return r.record(r.running(), bothHosts, nil, &record.Files{Files: map[string]string{"play.yml": "1", "motd": "1"}})
}

func (r *releases) history() revision.History {
	r.t.Helper()
	history, err := r.History.Revisions(r.t.Context(), "infra", "site")
	must(r.t, err)
	return history
}

// expectConvergence checks which of web1, web2 and a new host may get the release of a commit.
func (r *releases) expectConvergence(when, commit, hosts string) {
	r.t.Helper()
	history := r.history()
	var got []string
	for _, host := range []string{"web1", "web2", "new"} {
		if history.Lacks(host) && history.Decide(revision.Facts{Host: host, Trigger: revision.Converge}).Action == revision.Apply {
			got = append(got, host)
		}
	}
	if strings.Join(got, " ") != hosts || (hosts != "" && history.Released.Content.Commit != commit) {
		r.t.Errorf("%s: expected %q to get the commit %s, got %q and %+v", when, hosts, commit, got, history.Released)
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
				r := newReleases(t)
				r.push("", "play.yml", "- hosts: all", "motd", "# good", "inventory/hosts", "web1\nweb2\n")
				r.run()
				r.push(c.bad.keys, c.bad.file, "# bad")
				r.run()
				r.rollBack("")
				r.record(r.running(), bothHosts, nil)

				for _, other := range c.unrelated {
					r.push(other.keys, other.file, "# unrelated")
					if why := r.schedule(); !strings.Contains(why, "rolled it back") {
						t.Fatalf("after %+v: expected the schedule to be refused, got %q", other, why)
					}
				}
				r.push(c.correction.keys, c.correction.file, "# corrected")
				if why := r.schedule(); why != "" {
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
				r := newReleases(t)
				r.push("", "play.yml", "- hosts: all", "motd", good, "inventory/hosts", "web1\nweb2\n")
				r.run()
				r.push("", "motd", c.bad)
				r.run()
				r.rollBack("")
				r.record(r.running(), bothHosts, nil)

				r.push("", "motd", c.unrelated)
				if why := r.schedule(); !strings.Contains(why, "rolled it back") {
					t.Fatalf("after an edit of other lines: expected the schedule to be refused, got %q", why)
				}
				r.push("", "motd", c.correction)
				if why := r.schedule(); why != "" {
					t.Errorf("expected the schedule to run after the correction, got %q", why)
				}
			})
		})
	}
}

func TestFailedRollbackReleasesOnlyForNewHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("0")
		good := r.release("1")
		r.release("2")
		replacedRun := r.history().Hosts["web1"].Run
		r.rollBack("")
		r.record(r.running(), []string{"web1"}, []string{"web1"})
		r.expectRevisions("after the failure", "released [web1], rejected [web2]")
		r.expectConvergence("after the failure", good, "new")
		if why := r.schedule(); !strings.Contains(why, "rolled it back") {
			t.Errorf("expected the schedule to be refused, got %q", why)
		}

		r.wait(time.Minute)
		if q := r.rollBack(""); q.Content.Commit != good {
			t.Errorf("expected the same rollback again, got one to %s", q.Content.Commit)
		}
		r.record(r.running(), bothHosts, nil)
		history := r.history()
		if history.ReleaseUnfinished || !slices.Contains(history.FullRuns[history.Released.ID], replacedRun) {
			t.Errorf("expected a complete release that knows the last run with all tasks, got %+v", history)
		}
	})
}

func TestUndoneRollbackLeavesTheReplacedRevisionRejected(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		good := r.release("1")
		r.release("2")
		r.rollBack("")
		run := r.record(r.running(), bothHosts, nil)

		q, err := r.Requests.Undo(r.ana, model.Options{Undo: &model.Undo{Run: run}}, "")
		must(t, err)
		if warnings, err := r.Requests.Rollbacks().Warnings(r.ana, q); len(warnings) != 1 || !strings.Contains(warnings[0], "stays rejected") {
			t.Errorf("expected a warning before the undo, got %q, %v", warnings, err)
		}
		r.undo(run, record.HostUndone)
		r.expectRevisions("after the undo", "released [], rejected [web1 web2]")
		r.expectConvergence("after the undo", good, "new")

		r.expectHeld(t, "after the undo", bothHosts...)
		r.wait(time.Minute)
		r.rollBack("")
		r.record(r.running(), bothHosts, nil)
		r.expectHeld(t, "after another rollback")
	})
}

func TestHaltedRollbackReleasesUnlessItFailedAGate(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		good := r.release("1")
		r.release("2")
		r.push("rollout: {waves: [1, 100%], " + gated + "}")
		id := r.rollBack("").ID
		r.plan(nil)
		r.wave("web1", "web1")
		r.is(id, model.PipelineHalted, "failed on web1")
		r.expectConvergence("after a failed wave", good, "new")

		must(t, r.Rollouts.Act(r.ana, id, model.PipelineResume, ""))
		r.wave("web1")
		r.verdict = model.GateFailed
		r.wait(10 * time.Minute)
		r.is(id, model.PipelineHalted, "")
		r.expectConvergence("after a failed gate", good, "")
	})
}

func TestRenamingAJobDoesNotEndItsRollback(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.push("", "play.yml", "- hosts: all # good", "other.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n")
		r.run()
		r.push("", "play.yml", "- hosts: all # bad")
		r.run()
		r.rollBack("")
		r.record(r.running(), bothHosts, nil)

		const renamed = "jobs:\n  web: {playbook: play.yml, inventory: inventory}\n  other: {playbook: other.yml, inventory: inventory}\n"
		schedule := func(job string) string {
			r.git.Commit(renamed + "# " + job)
			must(t, r.Projects.Sync(r.ana, "infra"))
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
		r.push("", "play.yml", "- hosts: all # corrected")
		if why := schedule("web"); why != "" {
			t.Errorf("expected the renamed job to run after a correction, got %q", why)
		}
	})
}

func TestHostsAreNotConvergedDuringOrRightAfterTheUndoOfARollback(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		r.release("2")
		r.rollBack("")
		run := r.record(r.running(), bothHosts, nil)
		expectPending := func(why string) {
			t.Helper()
			rows, err := r.History.Convergences(r.ana, "infra", "site", "web1")
			if len(rows) != 1 || rows[0].State != model.ConvergencePending || !strings.Contains(rows[0].Why, why) {
				t.Errorf("expected web1 to be pending because of %q, got %+v, %v", why, rows, err)
			}
		}

		_, err := r.Requests.Undo(r.ana, model.Options{Undo: &model.Undo{Run: run}}, "")
		must(t, err)
		undo := r.running()
		must(t, r.History.Add(t.Context(), run)) // as another server may do
		r.expectHostStatus("web1", model.HostUnknown)
		r.reconciles(t)
		r.expectHostStatus("web2", model.HostUnknown)
		converged := model.Convergence{Project: "infra", Job: "site", Host: "web1", State: model.ConvergenceDone}
		must(t, r.DB.Update(r.ana, func(tx *store.Tx) error { return tx.SaveConvergence(r.ana, converged) }))
		expectPending("An undo is in progress")

		*r.now = r.now.Add(time.Second)
		results := []record.Line{
			&record.Undone{Run: run, Host: "web1", State: record.HostUndone},
			&record.Undone{Run: run, Host: "web2", State: record.HostLeftAlone},
		}
		id, err := sample.Write(string(r.History.Records()), sample.Run{
			Command: "undo", Begun: *r.now, Job: undo.FullName(), Request: undo.ID, Hosts: bothHosts, Lines: results,
		})
		must(t, err, r.History.Add(t.Context(), id))
		expectPending("rejected revision")
		r.settle()
		r.reconciles(t)
		r.expectHostStatus("web2", model.HostInSync)
	})
}

func TestUnrelatedCommitKeepsTheHoldOfAnUndoUntilAUserRunsTheJob(t *testing.T) {
	for name, end := range map[string]func(*releases){
		"a correction": func(r *releases) { r.push("", "motd", "# corrected") },
		"a user's run": func(r *releases) { ask(r.ana, r.t, r.Services, model.Options{}) },
		"a revert":     func(r *releases) { r.push("", "motd", "# good") },
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := newReleases(t)
				r.push("", "play.yml", "- hosts: all", "motd", "# good", "inventory/hosts", "web1\nweb2\n")
				r.run()
				r.push("", "motd", "# bad")
				run := r.run()
				_, err := r.Requests.Undo(r.ana, undoOf(run), "")
				must(t, err)
				r.undo(run, record.HostUndone)

				for _, playbook := range []string{"- hosts: all # unrelated", "- hosts: all", "- hosts: all # again"} {
					r.push("", "play.yml", playbook)
					r.schedule()
					r.expectHeld(t, "after an unrelated commit and a schedule", bothHosts...)
				}
				end(r)
				r.expectHeld(t, "after "+name)
			})
		})
	}
}
