package requests_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func refusesRollback(r *worktest.Releases, to, text string) {
	r.T.Helper()
	_, err := r.Requests.Rollbacks().RollBack(r.Ana, "infra", "site", to, requests.RollbackOptions{}, "")
	if !strings.Contains(model.Refusal(err), text) {
		r.T.Errorf("expected the refusal %q, got %v", text, err)
	}
}

// expectFiles checks pairs of a file's name and its text in the directory of a spec.
func expectFiles(r *worktest.Releases, s model.RunSpec, files ...string) {
	r.T.Helper()
	p, err := r.Requests.RequestedProject(&model.Request{RunSpec: s}, r.Projects.Get("infra"))
	must(r.T, err)
	for i := 0; i < len(files); i += 2 {
		if text, err := os.ReadFile(filepath.Join(p.Path, files[i])); string(text) != files[i+1] {
			r.T.Errorf("%s: expected %q, got %q, %v", files[i], files[i+1], text, err)
		}
	}
}

func TestRollbackRunsTheEarlierReleaseOnTodaysHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		good := r.Release("1")
		refusesRollback(r, "", "no earlier release")
		bad := r.Release("2")
		const keys = "approve: leads, converge: {skip_tags: [migrate]}"
		r.Push(keys, "inventory/hosts", "web1\nweb3\n")

		must(t, r.Queue.Cancel(r.Ana, r.RollBack("").ID))
		r.ExpectRevisions("after a canceled rollback", "released [web1 web2]")
		r.ExpectHostStatus("web1", model.HostInSync)

		*r.Clock = r.Clock.Add(time.Minute)
		q := r.RollBack(good[:8])
		refusesRollback(r, bad, "already rolls the job back")
		r.Push(keys, "README", "A later commit voids no approval.")
		must(t, r.Requests.Approve(worktest.As(t, "ben"), q.ID, "", nil))
		running := r.Running()
		if d := running.Definition; running.Content.Commit != good || d.Converge == nil || strings.Join(d.SkipTags, " ") != "migrate" {
			t.Errorf("expected the commit %s with today's settings, got %+v, %+v", good, running.Content, d)
		}
		files := []string{"play.yml", "- hosts: all # 1", "inventory/group_vars/all.yml", "version: 1", "inventory/hosts", "web1\nweb3\n"}
		expectFiles(r, running.RunSpec, files...)
		r.ExpectRevisions("during the rollback", "rejected [web1 web2]")
		r.ExpectHostStatus("web1", model.HostPending)

		r.Record(running, []string{"web1", "web3"}, nil)
		r.ExpectRevisions("after the rollback", "released [web1 web3], rejected []")
		r.ExpectHostStatus("web1", model.HostInSync)
		refusesRollback(r, bad, "rolled it back")

		release, err := r.Requests.ReleaseRequest(t.Context(), "infra", "site", q.ID)
		must(t, err)
		converging, err := r.Requests.NewRequest(requests.ConvergenceSpec(release), nil)
		must(t, err)
		expectFiles(r, converging.RunSpec, files...)

		must(t, r.History.StoreRevisions(t.Context(), *r.Clock), r.Requests.Forget(t.Context(), r.Clock.AddDate(2, 0, 0)))
		r.ExpectRevisions("two years later", "released [web1 web3], rejected []")
	})
}

func TestOnlyAChangeOfTheJobOrAUserEndsARollback(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		r.Release("2")
		r.RollBack("")
		run := r.Record(r.Running(), []string{"web1", "web2"}, nil)
		if _, _, err := r.Requests.Rerun(r.Ana, run, requests.All, nil); !strings.Contains(model.Refusal(err), "Roll the job back") {
			t.Errorf("expected a rerun to be refused, got %v", err)
		}

		for _, file := range []string{"", "README", "inventory/hosts", "ansible.cfg"} {
			if file != "" {
				r.Push("", file, "# changed")
			}
			if why := r.Schedule(); !strings.Contains(why, "rolled it back") {
				t.Fatalf("after a change of %q: expected the schedule to be refused, got %q", file, why)
			}
		}
		r.Release("2")
		r.Push("", "README", "A user has released these files.")
		if why := r.Schedule(); why != "" {
			t.Errorf("expected the schedule to run after a user's release, got %q", why)
		}
	})
}

func TestRollbackOfAFailedRolloutIncludesItsHeldHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("0")
		good := r.Release("1")
		r.Push("rollout: {waves: [1, 100%], "+worktest.Gated+"}", "play.yml", "- hosts: all # 2")
		rollout := worktest.Ask(r.Ana, t, r.Server, model.Options{}).ID
		r.Plan(nil)
		r.Wave("web1")
		r.Verdict = model.GateFailed
		r.Wait(10 * time.Minute)
		refusesRollback(r, "", "volant pipeline cancel")
		must(t, r.Rollouts.Act(r.Ana, rollout, model.PipelineCancel, ""))

		refused := r.RollBack("")
		once := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"play.yml"}}}
		once.Report = plan.Report{Hosts: []string{"web1"}, RunOnceHosts: []string{"web1"}}
		once.Report.RunOnceTasks = []plan.Task{{Name: "Migrate", Path: "play.yml:4"}}
		r.Record(r.Running(), once.Report.Hosts, nil, &record.Plan{Data: once.Encode()})
		r.Expect(t, refused.ID, model.RequestFailed, `on web1: "Migrate" (play.yml:4). Allow that with volant rollback --run-once`)
		r.ExpectHeld(t, "after a refused rollback", "web1")

		r.Verdict = model.GatePassed
		q := r.RollBack("")
		if q.Content.Commit != good {
			t.Errorf("expected a rollback to the released commit %s, got %s", good, q.Content.Commit)
		}
		r.Plan(nil)
		r.ExpectHeld(t, "during the rollback")
		r.Wave("web1")
		r.Wait(10 * time.Minute)
		r.Wave("web2 web3 web4")
		r.Wait(10 * time.Minute)
		r.Is(q.ID, model.PipelineSucceeded, "")
		r.ExpectRevisions("after the rollback", "released [web1 web2 web3 web4], rejected []")
	})
}

func TestRollbackIsCanceledIfAnotherRevisionIsReleasedMeanwhile(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		r.Release("2")
		r.Push("", "play.yml", "- hosts: all # 3")
		worktest.Ask(r.Ana, t, r.Server, model.Options{})
		third := r.Running()
		q := r.RollBack("")
		r.Record(third, []string{"web1", "web2"}, nil)
		r.Expect(t, q.ID, model.RequestCanceled, "another revision")
		r.ExpectRevisions("after the third release", "released [web1 web2]")
	})
}

func TestDirectoryProjectCannotBeRolledBack(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		_, err := e.Requests.Rollbacks().RollBack(ana, "infra", "site", "", requests.RollbackOptions{}, "")
		if !strings.Contains(model.Refusal(err), "requires a project in git") {
			t.Errorf("expected a refusal, got %v", err)
		}
	})
}

func TestRollbackAfterARestoreRejectsTheCommitThatTheBackupLacks(t *testing.T) {
	for i, name := range []string{"to an older release", "to the release of the backup"} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := worktest.NewReleases(t)
				commits := []string{r.Release("1"), r.Release("2")}
				lost := r.Push("", "play.yml", "- hosts: all # 3")
				must(t, r.DB.Update(r.Ana, func(tx *store.Tx) error { return tx.NoteRestore(r.Ana, *r.Clock) }))
				r.Wait(time.Minute)

				q := r.RollBack(commits[i])
				expectWarning(r, q, "cannot tell which revision")
				if got := q.Options.Rollback.Direction(); !strings.HasPrefix(got, "from "+model.ShortCommit(lost)) {
					t.Errorf("expected a rollback from %s, got %q", lost, got)
				}
				r.Record(r.Running(), worktest.BothHosts, nil)
				r.Push("", "README", "This corrects nothing.")
				if why := r.Schedule(); !strings.Contains(why, "rolled it back") {
					t.Errorf("expected the schedule to be refused, got %q", why)
				}
				r.Push("", "play.yml", "- hosts: all # 4")
				if why := r.Schedule(); why != "" {
					t.Errorf("expected the schedule to run after a correction, got %q", why)
				}
			})
		})
	}
}
