package dispatch

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/storetest"
)

// releases is a rig whose project is in git.
type releases struct {
	*rig
	ana context.Context
	git *gittest.Remote
}

func newReleases(t *testing.T) *releases {
	t.Helper()
	g := gittest.New(t)
	e, ana, now := newExecutor(t, settings.Project{Git: g.Dir, Branch: "main"})
	return &releases{newRig(t, e, now), ana, g}
}

// push commits the keys of the job site, and pairs of a file's name and its text.
func (r *releases) push(keys string, files ...string) string {
	r.t.Helper()
	for i := 0; i < len(files); i += 2 {
		path := filepath.Join(r.git.Dir, files[i])
		must(r.t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(files[i+1]), 0o600))
	}
	r.git.Git("add", "--all")
	commit := r.git.Commit("jobs:\n  site: {playbook: play.yml, inventory: inventory, " + keys + "}\n")
	must(r.t, r.Projects.Sync(r.ana, "infra"))
	return commit
}

// release commits a version and runs it on web1 and web2.
func (r *releases) release(version string) string {
	r.t.Helper()
	commit := r.push("", "play.yml", "- hosts: all # "+version, "inventory/hosts", "web1\nweb2\n", "inventory/group_vars/all.yml", "version: "+version)
	ask(r.ana, r.t, r.Services, model.Options{})
	r.record(r.running(), []string{"web1", "web2"}, nil)
	return commit
}

func (r *releases) rollBack(to string) *model.Request {
	r.t.Helper()
	q, err := r.Requests.Rollbacks().RollBack(r.ana, "infra", "site", to, requests.RollbackOptions{}, "")
	must(r.t, err)
	return q
}

func (r *releases) refusesRollback(to, text string) {
	r.t.Helper()
	_, err := r.Requests.Rollbacks().RollBack(r.ana, "infra", "site", to, requests.RollbackOptions{}, "")
	if !strings.Contains(model.Refusal(err), text) {
		r.t.Errorf("expected the refusal %q, got %v", text, err)
	}
}

// schedule returns why the job's schedule does not start a run, or "".
func (r *releases) schedule() string {
	r.t.Helper()
	rejected, err := r.Queue.SubmitScheduled(r.t.Context(), model.ScheduledRun{Project: "infra", Job: "site"}, func(*store.Tx, int64) error { return nil })
	must(r.t, err)
	return rejected
}

// expectFiles checks pairs of a file's name and its text in the directory of a spec.
func (r *releases) expectFiles(s model.RunSpec, files ...string) {
	r.t.Helper()
	p, err := r.Requests.RequestedProject(&model.Request{RunSpec: s}, r.Projects.Get("infra"))
	must(r.t, err)
	for i := 0; i < len(files); i += 2 {
		if text, err := os.ReadFile(filepath.Join(p.Path, files[i])); string(text) != files[i+1] {
			r.t.Errorf("%s: expected %q, got %q, %v", files[i], files[i+1], text, err)
		}
	}
}

func TestRollbackRunsTheEarlierReleaseOnTodaysHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		good := r.release("1")
		r.refusesRollback("", "no earlier release")
		bad := r.release("2")
		const keys = "approve: leads, converge: {skip_tags: [migrate]}"
		r.push(keys, "inventory/hosts", "web1\nweb3\n")

		must(t, r.Queue.Cancel(r.ana, r.rollBack("").ID))
		r.expectRevisions("after a canceled rollback", "released [web1 web2]")
		r.expectHostStatus("web1", model.HostInSync)

		*r.now = r.now.Add(time.Minute)
		q := r.rollBack(good[:8])
		r.refusesRollback(bad, "already rolls the job back")
		r.push(keys, "README", "A later commit voids no approval.")
		must(t, r.Requests.Approve(as(t, "ben"), q.ID, ""))
		running := r.running()
		if d := running.Definition; running.Content.Commit != good || d.Converge == nil || strings.Join(d.SkipTags, " ") != "migrate" {
			t.Errorf("expected the commit %s with today's settings, got %+v, %+v", good, running.Content, d)
		}
		files := []string{"play.yml", "- hosts: all # 1", "inventory/group_vars/all.yml", "version: 1", "inventory/hosts", "web1\nweb3\n"}
		r.expectFiles(running.RunSpec, files...)
		r.expectRevisions("during the rollback", "rejected [web1 web2]")
		r.expectHostStatus("web1", model.HostPending)

		r.record(running, []string{"web1", "web3"}, nil)
		r.expectRevisions("after the rollback", "released [web1 web3], rejected []")
		r.expectHostStatus("web1", model.HostInSync)
		r.refusesRollback(bad, "rolled it back")

		release, err := r.Requests.ReleaseRequest(t.Context(), "infra", "site", q.ID)
		must(t, err)
		converging, err := r.Requests.NewRequest(requests.ConvergenceSpec(release), nil)
		must(t, err)
		r.expectFiles(converging.RunSpec, files...)

		must(t, r.History.StoreRevisions(t.Context(), *r.now), r.Requests.Forget(t.Context(), r.now.AddDate(2, 0, 0)))
		r.expectRevisions("two years later", "released [web1 web3], rejected []")
	})
}

func TestOnlyAChangeOfTheJobOrAUserEndsARollback(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		r.release("2")
		r.rollBack("")
		run := r.record(r.running(), []string{"web1", "web2"}, nil)
		if _, _, err := r.Requests.Rerun(r.ana, run, requests.All, nil); !strings.Contains(model.Refusal(err), "Roll the job back") {
			t.Errorf("expected a rerun to be refused, got %v", err)
		}

		for _, file := range []string{"", "README", "inventory/hosts", "ansible.cfg"} {
			if file != "" {
				r.push("", file, "# changed")
			}
			if why := r.schedule(); !strings.Contains(why, "rolled it back") {
				t.Fatalf("after a change of %q: expected the schedule to be refused, got %q", file, why)
			}
		}
		r.release("2")
		r.push("", "README", "A user has released these files.")
		if why := r.schedule(); why != "" {
			t.Errorf("expected the schedule to run after a user's release, got %q", why)
		}
	})
}

func TestRollbackOfAFailedRolloutIncludesItsHeldHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("0")
		good := r.release("1")
		r.push("rollout: {waves: [1, 100%], "+gated+"}", "play.yml", "- hosts: all # 2")
		rollout := ask(r.ana, t, r.Services, model.Options{}).ID
		r.plan(nil)
		r.wave("web1")
		r.verdict = model.GateFailed
		r.wait(10 * time.Minute)
		r.refusesRollback("", "volant pipeline cancel")
		must(t, r.Rollouts.Act(r.ana, rollout, model.PipelineCancel, ""))

		refused := r.rollBack("")
		once := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"play.yml"}}}
		once.Report = plan.Report{Hosts: []string{"web1"}, RunOnceHosts: []string{"web1"}}
		once.Report.RunOnceTasks = []plan.Task{{Name: "Migrate", Path: "play.yml:4"}}
		r.record(r.running(), once.Report.Hosts, nil, &record.Plan{Data: once.Encode()})
		r.expect(t, refused.ID, model.RequestFailed, `on web1: "Migrate" (play.yml:4). Allow that with volant rollback --run-once`)
		r.expectHeld(t, "after a refused rollback", "web1")

		r.verdict = model.GatePassed
		q := r.rollBack("")
		if q.Content.Commit != good {
			t.Errorf("expected a rollback to the released commit %s, got %s", good, q.Content.Commit)
		}
		r.plan(nil)
		r.expectHeld(t, "during the rollback")
		r.wave("web1")
		r.wait(10 * time.Minute)
		r.wave("web2 web3 web4")
		r.wait(10 * time.Minute)
		r.is(q.ID, model.PipelineSucceeded, "")
		r.expectRevisions("after the rollback", "released [web1 web2 web3 web4], rejected []")
	})
}

func TestRollbackIsCanceledIfAnotherRevisionIsReleasedMeanwhile(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		r.release("2")
		r.push("", "play.yml", "- hosts: all # 3")
		ask(r.ana, t, r.Services, model.Options{})
		third := r.running()
		q := r.rollBack("")
		r.record(third, []string{"web1", "web2"}, nil)
		r.expect(t, q.ID, model.RequestCanceled, "another revision")
		r.expectRevisions("after the third release", "released [web1 web2]")
	})
}

func TestDirectoryProjectCannotBeRolledBack(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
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
				r := newReleases(t)
				commits := []string{r.release("1"), r.release("2")}
				lost := r.push("", "play.yml", "- hosts: all # 3")
				must(t, r.DB.Update(r.ana, func(tx *store.Tx) error { return tx.NoteRestore(r.ana, *r.now) }))
				r.wait(time.Minute)

				q := r.rollBack(commits[i])
				r.expectWarning(q, "cannot tell which revision")
				if got := q.Options.Rollback.Direction(); !strings.HasPrefix(got, "from "+model.ShortCommit(lost)) {
					t.Errorf("expected a rollback from %s, got %q", lost, got)
				}
				r.record(r.running(), bothHosts, nil)
				r.push("", "README", "This corrects nothing.")
				if why := r.schedule(); !strings.Contains(why, "rolled it back") {
					t.Errorf("expected the schedule to be refused, got %q", why)
				}
				r.push("", "play.yml", "- hosts: all # 4")
				if why := r.schedule(); why != "" {
					t.Errorf("expected the schedule to run after a correction, got %q", why)
				}
			})
		})
	}
}
