package truth

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/work/requests"
	"volant/e2e/simulation"
)

var followAll = map[string]bool{base: true, web: true, lb: true}

// scripts are histories in which a release has shown a false In sync, or was stuck. Each starts
// with lb1, web1 and web2, which have the first release, and ends with the checks of every history.
var scripts = []struct {
	name  string
	rules rules
	play  func(*world)
}{
	{"undo after an arrival", rules{enrolled: true, onFailure: "halt"}, func(w *world) {
		w.push(web, good)
		w.finishRequests()
		w.enroll("web3", web)
		w.settle()
		w.expect(w.undoLast(web), "the undo to be accepted")
		w.settle()
		w.requireTruth(web)
		w.expectRollout(model.PipelineUndone)
		w.expect(w.machines["web3"].files[web].version() != w.head[web], "the undo to cover the host that has converged")
	}},
	{"killed undo", rules{enrolled: true, follow: followAll}, killUndo},
	{"enrollment under a known name after a restore", rules{enrolled: true}, enrollAgainUnconfirmed},
	{"rebuild just before a retry", rules{dynamic: true, follow: followAll, watch: true}, rebuildBeforeRetry},
	{"undo that puts a manual edit back", rules{dynamic: true, follow: followAll, onFailure: "halt"}, func(w *world) {
		w.edit("web2", web, port)
		w.check(web)
		w.settle()
		w.push(web, good)
		w.finishRequests()
		w.expect(w.undoLast(web), "the undo to be accepted")
		w.settle()
		w.requireTruth(web)
		w.expectStatus(web, "web1", model.HostPending)

		w.revert(web)
		w.settle()
		w.requireTruth(web)
		w.expect(len(w.claims("web1", nil)[web]) == 2, "the other host to be In sync and converged")
		w.expectStatus(web, "web2", model.HostDrifted)
		w.check(web)
		w.settle()
		w.requireTruth(web)
		w.run(web)
		w.finishRequests()
	}},
	{"rollback after a failed gate and an arrival", rules{enrolled: true, follow: followAll, onFailure: "halt"}, func(w *world) {
		w.push(web, bad)
		w.enroll("web3", web)
		w.settle()
		w.expectRollout(model.PipelineHalted)
		w.requireTruth(base, web, lb)
		w.act(w.last(web), model.PipelineCancel)
		w.finishRequests()
		w.expect(w.rollBack(web), "the rollback to be accepted")
		w.finishRequests()
		w.expectRollout(model.PipelineSucceeded)
	}},
	{"automatic rollback", rules{dynamic: true, follow: followAll, onFailure: "rollback"}, func(w *world) {
		w.push(web, bad)
		w.finishRequests()
		w.settle()
		w.expect(len(w.claims("web1", nil)[web]) == 2, "the canary to be In sync and converged")
	}},
	{"failed gate after an unconfirmed restore", rules{dynamic: true, follow: followAll, onFailure: "rollback"}, func(w *world) {
		w.backUp()
		w.push(web, good)
		w.finishRequests()
		w.settle()
		w.restore()
		w.settle()
		w.push(web, bad)
		w.settle()
		w.expectRollout(model.PipelineHalted)
		w.act(w.last(web), model.PipelineCancel)
		w.finishRequests()
	}},
	{"automatic rollback of unrecorded changes", rules{dynamic: true, follow: followAll, onFailure: "rollback"}, func(w *world) {
		w.omitsChanges = true
		w.push(web, bad)
		w.finishRequests()
		w.expectRollout(model.PipelineRolledBack)
		w.expectHeld(web, "web1", "web2")
		w.settle()
		w.expect(len(w.claims("web1", nil)[web]) == 2, "the canary to be In sync and converged")
		w.expect(len(w.claims("web2", nil)[web]) == 2, "the other host to be In sync and converged")
		w.rotate()
		w.settle()
		w.expectHeld(web, "web1", "web2")
	}},
	{"revert after a canceled rollout", rules{dynamic: true, follow: followAll, onFailure: "halt"}, func(w *world) {
		w.push(web, good)
		w.await("the canary to get the version", func() bool { return w.machines["web1"].files[web].version() == w.head[web] })
		w.wait(bake / 2)
		w.act(w.last(web), model.PipelineCancel)
		w.settle()
		w.requireTruth(web)
		w.expect(w.status(web, "web1") == model.HostInSync, "the canary to be In sync while the project has its version")
		w.expect(w.status(web, "web2") == model.HostPending, "the other host to have pending changes")

		processes := len(w.processes)
		w.revert(web)
		w.settle()
		w.requireTruth(web)
		w.expect(w.status(web, "web1") == model.HostPending, "the canary to have pending changes after the revert")
		w.expect(len(w.claims("web2", nil)[web]) == 2, "the other host to be In sync and converged")
		w.expect(len(w.processes) == processes, "the revert to start no run")
		w.run(web)
		w.finishRequests()
	}},
	{"another commit after a canceled rollout", rules{dynamic: true, follow: followAll, onFailure: "halt"}, func(w *world) {
		w.push(web, good)
		w.await("the canary to get the version", func() bool { return w.machines["web1"].files[web].version() == w.head[web] })
		w.wait(bake / 2)
		w.act(w.last(web), model.PipelineCancel)
		w.settle()

		w.commit(good, web)
		w.must(w.server.Projects.Sync(w.t.Context(), project))
		w.index.Changes.Add()
		w.settle()
		w.requireTruth(web)
		w.expect(w.status(web, "web1") == model.HostPending, "a check to find the changes of the commit on the canary")
		w.run(web)
		w.finishRequests()
	}},
	{"check of a commit that is reverted", rules{dynamic: true, follow: followAll}, func(w *world) {
		w.commit(good, web)
		w.must(w.server.Projects.Sync(w.t.Context(), project))
		w.check(web)
		w.settle()
		w.expect(w.status(web, "web1") == model.HostPending, "the check to find pending changes")
		w.revert(web)
		w.settle()
		w.expect(w.status(web, "web1") == model.HostInSync, "a check after the revert to end the pending changes")
	}},
	{"departure during the plan", rules{enrolled: true, onFailure: "halt"}, func(w *world) {
		w.push(web, good)
		w.awaitPlan()
		w.leave("web2")
		w.finishRequests()
		w.expectRollout(model.PipelineSucceeded)
		w.expectHeld(web, "web1")
	}},
	{"loss of a host during the plan", rules{enrolled: true, onFailure: "halt"}, func(w *world) {
		w.push(web, good)
		w.awaitPlan()
		w.setOnline("web2", false)
		w.finishRequests()
		w.expectRollout(model.PipelineFailed)
		w.setOnline("web2", true)
	}},
	{"rotation while a host is offline", rules{enrolled: true, onFailure: "halt"}, func(w *world) {
		w.setOnline("web2", false)
		w.rotate()
		w.settle()
		w.requireTruth(jobs...)
		w.expect(w.mismatch(web, "web1") != "", "a job without follow not to apply a secret by itself")
		w.run(web)
		w.finishRequests()
		w.setOnline("web2", true)
		w.settle()
		w.requireTruth(web)
		w.expectHeld(web, "web1", "web2")
	}},
	{"scaling while a shared secret waits", sharedSecret, scaleWhileSecretWaits},
	{"schedule and retry while a shared secret waits", sharedSecret, runAutomaticallyWhileSecretWaits},
	{"arrival after the removal of a shared secret", sharedSecret, arriveWithoutSharedValue},
	{"failed run for a shared secret", sharedSecret, failToFollowSecret},
	{"shared secret while the earlier job's host is offline", sharedSecret, rotateWithoutEarlierJob},
	{"shared secret while the later job's host is offline", sharedSecret, rotateWhileAgentIsDown},
	{"shared secret while a host is unreachable", rules{dynamic: true, follow: followAll, shared: true}, rotateWhileUnreachable},
	{"failed canary while a shared secret waits", sharedSecret, failCanaryWhileSecretWaits},
	{"undo after the rotation of a shared secret", sharedSecret, undoAfterRotation},
	{"shared secret while hosts have another ref", sharedSecret, rotateOnOtherRef},
	{"changes that the server has stored", rules{enrolled: true}, func(w *world) {
		w.settle()
		w.settle()
		w.setVariable("web1", zone)
		w.wait(2 * time.Second)
		w.requireTruth(jobs...)
		w.rotate()
		w.wait(time.Second)
		w.requireTruth(jobs...)
	}},
	{"failed listing while the release cannot be repeated", rules{dynamic: true}, func(w *world) {
		w.rules.enrolled = true
		w.must(os.WriteFile(filepath.Join(w.git.Dir, "volant.yml"), []byte(w.rules.yaml()), 0o600))
		w.commit(good)
		w.must(w.server.Projects.Sync(w.t.Context(), project))
		w.listingFails.Store(true)
		w.setVariable("web1", zone)
		w.settle()
		w.requireTruth(base)
		w.listingFails.Store(false)
		w.releaseAll()
	}},
	{"correction that ends a hold", rules{enrolled: true, follow: followAll, onFailure: "halt"}, correctAfterHold},
	{"changed inventory that another job has listed", rules{dynamic: true}, func(w *world) {
		w.settle()
		w.setVariable("web1", zone)
		w.settle()
		w.requireTruth(tools)
	}},
	{"changed inventory that a run has read", rules{dynamic: true}, func(w *world) {
		w.settle()
		w.setVariable("web1", zone)
		w.setVariable("web2", zone)
		_, err := w.server.Requests.Submit(w.ana(), project, tools, model.Options{Hosts: []string{"web1"}}, "")
		w.must(err)
		w.finishRequests()
		w.wait(7 * time.Second)
		w.requireTruth(tools)
	}},
	{"host that leaves a group", rules{enrolled: true, follow: followAll}, leaveGroup},
	{"host that rejoins a group", rules{enrolled: true, follow: followAll}, rejoinGroup},
	{"host that an ad hoc command changes", rules{enrolled: true}, changeByAdhocCommand},
	{"host that is configured", rules{enrolled: true}, configureHost},
	{"host that a plain job has not verified after a restore", rules{dynamic: true}, restorePlainJob},
	{"check of a host whose run a restore has lost", rules{static: true}, func(w *world) {
		w.backUp()
		w.rebuild("web2")
		w.arrive("web3", web)
		w.run(base)
		w.run(lb)
		w.finishRequests()
		w.restore()
		w.check(base)
		w.check(lb)
		w.settle()
		w.expectStatus(lb, balancer, model.HostPending) // the release does not list web3
		w.expectStatus(base, "web2", model.HostInSync)
	}},
	{"host that left after the backup", rules{enrolled: true, follow: followAll}, restoreDepartedHost},
	{"changed inventory", rules{dynamic: true}, changeInventory},
	{"changed inventory that is followed", rules{dynamic: true, follow: followAll}, changeInventory},
	{"changed enrollments that are followed", rules{enrolled: true, follow: followAll}, func(w *world) {
		changeInventory(w)
		w.rotate()
	}},
	{"rebuilt host that is watched", rules{dynamic: true, watch: true}, func(w *world) { w.rebuild("web2") }},
	{"rebuilt host that another job finds", rules{dynamic: true}, func(w *world) {
		w.rebuild("web2")
		w.check(base)
		w.settle()
		w.requireTruth(jobs...)
	}},
	{"emptied host with the same machine ID", rules{dynamic: true, follow: followAll}, func(w *world) {
		w.empty("web2")
		w.check(web)
		w.settle()
		w.requireTruth(web)
		w.expect(w.machines["lb1"].files[lb].backendHosts()["web2"], "drift not to remove a host from the load balancer")
		w.expect(len(w.machines["web2"].files) == 0, "drift to start no run in a job without remediate")
		w.releaseAll()
	}},
	{"lost agent with the same machine ID", rules{dynamic: true, watch: true}, func(w *world) {
		w.empty("web2")
		w.reportLostAgent("web2")
		w.settle()
		w.requireTruth(jobs...)
		w.expect(w.status(web, "web2") == model.HostDrifted, "a check in the job without watch")
		w.releaseAll()
	}},
	{"rollback while a host is down", rules{dynamic: true}, rollBackWithoutHost},
	{"failed handler in a plain job", rules{dynamic: true}, func(w *world) { failHandler(w, tools) }},
	{"failed handler in a converging job", rules{dynamic: true}, func(w *world) { failHandler(w, web) }},
	{"restore after a release", rules{enrolled: true, onFailure: "halt"}, func(w *world) {
		w.backUp()
		w.rotate()
		w.push(web, good)
		w.finishRequests()
		w.restore()
		w.enroll("web3", web)
		w.settle()
		w.requireTruth(jobs...)
		for _, job := range []string{base, web, lb} {
			w.confirm(job)
		}
		w.push(lb, good)
	}},
	{"undo of the first release after a restore", rules{dynamic: true, onFailure: "halt"}, func(w *world) {
		w.backUp()
		w.push(web, good)
		w.finishRequests()
		w.restore()
		w.settle()
		w.push(web, good)
		w.finishRequests()
		w.settle()
		w.expect(w.undoLast(web), "the undo to be accepted")
		w.finishRequests()
		w.settle()
		w.requireTruth(jobs...)
		w.confirm(base)
		w.confirm(lb)
		w.push(web, good)
	}},
	{"departure before an undo", rules{dynamic: true, onFailure: "halt"}, func(w *world) {
		w.push(web, good)
		w.finishRequests()
		w.depart("web2")
		w.expect(w.undoLast(web), "the undo to be accepted")
		w.finishRequests()
		w.expectHeld(web, "web1")
	}},
	{"departure during the bake time", rules{enrolled: true, follow: followAll, onFailure: "undo"}, func(w *world) {
		w.push(web, good)
		w.await("the canary to get the version", func() bool { return w.machines["web1"].files[web].version() == w.head[web] })
		w.wait(bake / 2)
		w.leave("web1")
		w.finishRequests()
		w.expectRollout(model.PipelineSucceeded)
	}},
}

// failHandler lets the handler of a job fail once, in a run that applies a new secret.
func failHandler(w *world, job string) {
	w.rotate()
	w.machines["web2"].reloadFails = true
	w.run(job)
	w.finishRequests()
	w.machines["web2"].reloadFails = false

	w.check(job)
	w.settle()
	w.requireTruth(job)
	w.expect(w.status(job, "web2") == model.HostFailed, "a check to leave a host with a due handler Failed")

	w.run(job)
	w.finishRequests()
	w.expectHeld(job, "web1", "web2")
	w.settle()
	w.expect(w.status(job, "web2") == model.HostInSync, "the next run to bring the host in sync")
}

// rollBackWithoutHost rolls back a job without converge, whose host gets the release on its return.
func rollBackWithoutHost(w *world) {
	w.push(tools, good)
	w.finishRequests()
	w.setOnline("web2", false)
	w.expect(w.rollBackWith(tools, requests.RollbackOptions{SkipUnreachable: true}), "the rollback to be accepted")
	w.finishRequests()
	w.requireTruth(tools)
	w.setOnline("web2", true)
	w.settle()
	w.expectHeld(tools, "web1", "web2")
}

// status returns the status that the page of a host shows for a job.
func (w *world) status(job, host string) model.HostStatus {
	page, err := w.index.Host(w.t.Context(), host)
	w.must(err)
	if page == nil {
		return ""
	}
	for _, j := range page.Jobs {
		if j.Job == project+"/"+job {
			return j.State
		}
	}
	return ""
}

func changeInventory(w *world) {
	w.add("web3", web)
	w.settle()
	w.requireTruth(base, web, lb)
	w.expect(!w.rules.follow[lb] || w.seen["listed in time"], "a check of how soon the new host is listed")
	w.move("web2", db)
	w.setVariable("web1", port)
	w.setVariable("lb1", zone)
}

func TestScriptedHistories(t *testing.T) {
	simulation.Prepare(t)
	for _, script := range scripts {
		t.Run(script.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, script.rules, 1)
				defer w.close()
				w.add("lb1", lb)
				w.add("web1", web)
				w.add("web2", web)
				w.releaseAll()
				script.play(w)
				w.end()
			})
		})
	}
}

// add adds a host to the dynamic or the static inventory if there is one, and enrolls it otherwise.
func (w *world) add(host, group string) {
	if w.rules.dynamic || w.rules.static {
		w.arrive(host, group)
	} else {
		w.enroll(host, group)
	}
}

// end checks the truth soon after the last action, and again once the slowest retry has had its
// turn.
func (w *world) end() {
	w.t.Helper()
	w.settle()
	w.requireTruth(base, web, lb)
	w.skip()
	w.requireTruth(jobs...)
	w.requireProgress()
	w.requireSameAfterRebuild()
}

// awaitPlan waits until a plan has started.
func (w *world) awaitPlan() {
	w.await("a plan to start", func() bool {
		return slices.ContainsFunc(w.alive(), func(p *process) bool { return p.name() == "plan" })
	})
}

func (w *world) expect(ok bool, what string) {
	w.t.Helper()
	if !ok {
		w.t.Fatal("expected " + what)
	}
}

// expectRollout checks the state of the last rollout.
func (w *world) expectRollout(want model.PipelineState) {
	w.t.Helper()
	p, err := w.db.Pipeline(w.t.Context(), w.last(web).request)
	w.must(err)
	if p == nil || p.State != want {
		w.t.Fatalf("expected a rollout that is %s, got %+v", want, p)
	}
}

// expectHeld checks that hosts have what the release of a job would write.
func (w *world) expectHeld(job string, hosts ...string) {
	w.t.Helper()
	for _, host := range hosts {
		if mismatch := w.mismatch(job, host); mismatch != "" {
			w.t.Fatalf("expected %s to have the release of %s, but %s: %s", host, job, mismatch, w.why(job, host))
		}
	}
}
