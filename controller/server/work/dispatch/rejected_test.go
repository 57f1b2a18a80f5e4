package dispatch

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
)

const olderThanRejection = "after this run was requested. Request it again"

func TestRequestFromBeforeARollbackIsCanceled(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		ben := as(t, "ben")
		r.release("1")
		r.release("2")
		r.push("approve: leads", "README", "The same playbook.")
		approved := ask(r.ana, t, r.Services, model.Options{})
		waiting := ask(r.ana, t, r.Services, model.Options{Hosts: []string{"web1"}})

		*r.now = r.now.Add(time.Minute)
		must(t, r.Requests.Approve(ben, r.rollBack("").ID, ""))
		r.record(r.running(), bothHosts, nil)
		must(t, r.Requests.Approve(ben, approved.ID, ""))
		r.settle()
		r.expect(t, approved.ID, model.RequestCanceled, olderThanRejection)
		time.Sleep(voidInterval) // simulated
		r.settle()
		r.expect(t, waiting.ID, model.RequestCanceled, olderThanRejection)

		later := ask(r.ana, t, r.Services, model.Options{})
		must(t, r.Requests.Approve(ben, later.ID, ""))
		if q := r.running(); q.ID != later.ID {
			t.Errorf("expected the request from after the rollback to run, got request %d", q.ID)
		}
	})
}

func TestCorrectionFromBeforeARollbackRuns(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		ben := as(t, "ben")
		r.release("1")
		r.release("2")
		r.push("approve: leads", "play.yml", "- hosts: all # 3")
		correction := ask(r.ana, t, r.Services, model.Options{})

		*r.now = r.now.Add(time.Minute)
		must(t, r.Requests.Approve(ben, r.rollBack("").ID, ""))
		r.record(r.running(), bothHosts, nil)
		must(t, r.Requests.Approve(ben, correction.ID, ""))
		if q := r.running(); q.ID != correction.ID {
			t.Errorf("expected the correction to run, got request %d", q.ID)
		}
	})
}

func TestRequestFromBeforeAFailedGateIsCanceled(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := rollingOut(t, "rollout: {waves: [1, 100%], "+gated+"}")
		r.plan(nil)
		r.wave("web1")
		earlier := ask(as(t, "carla"), t, r.Services, model.Options{})
		r.verdict = model.GateFailed
		r.wait(10 * time.Minute)
		r.is(id, model.PipelineHalted, "failed")
		must(t, r.Rollouts.Act(ana, id, model.PipelineCancel, ""))
		r.settle()
		r.expect(t, earlier.ID, model.RequestCanceled, "failed a gate. That was "+olderThanRejection)
	})
}

func TestRequestFromBeforeAnUndoIsCanceled(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		ben := as(t, "ben")
		r.push("approve: leads", "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n")
		must(t, r.Requests.Approve(ben, ask(r.ana, t, r.Services, model.Options{}).ID, ""))
		run := r.record(r.running(), bothHosts, nil)
		earlier := ask(r.ana, t, r.Services, model.Options{})

		undo, err := r.Requests.Undo(r.ana, model.Options{Undo: &model.Undo{Run: run}}, "")
		must(t, err, r.Requests.Approve(ben, undo.ID, ""))
		r.undo(run, record.HostUndone)
		must(t, r.Requests.Approve(ben, earlier.ID, ""))
		r.settle()
		r.expect(t, earlier.ID, model.RequestCanceled, "was undone. That was "+olderThanRejection)
	})
}

func (e *Services) reconciles(t *testing.T) {
	t.Helper()
	_, err := e.Reconciler.Pass(t.Context())
	must(t, err)
}

func TestPendingChangesOfARejectedRevisionEndWithTheNextCommit(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _, push := inGit(t, "tags: old")
		e.runs(t, model.Options{}, "cc")
		push("tags: new")
		e.runs(t, model.Options{}, "Pc")
		e.Executor.System = effectiveListings{e.Executor.System}
		rollback, err := e.Requests.Rollbacks().RollBack(ana, "infra", "site", "", requests.RollbackOptions{}, "")
		must(t, err)
		e.ends(t, rollback, "cc", "1")
		e.runs(t, checkOnly, "P.")
		e.reconciles(t)
		e.expectStatus(t, model.HostPending)

		push("tags: old")
		e.reconciles(t)
		e.expectStatus(t, model.HostUnknown)
	})
}

func TestPlanOfARejectedRolloutLeavesUntouchedHostsInSync(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		keys := "rollout: {waves: [1, 100%], " + gated + "}"
		s := newSecondRelease(t, keys, keys, nil)
		expect := func(when, name string, want model.HostStatus) {
			t.Helper()
			s.reconciles(t)
			host, err := s.History.Host(t.Context(), name)
			must(t, err)
			if host.State != want {
				t.Errorf("%s: expected %s to be %s, got %s", when, name, want, host.State)
			}
		}
		s.showPlanAsPending()

		s.wave("web1")
		s.verdict = model.GateFailed
		s.wait(10 * time.Minute)
		expect("while the rollout can be resumed", "web2", model.HostPending)

		must(t, s.Rollouts.Act(s.ana, s.second, model.PipelineCancel, ""))
		s.settle()
		expect("after the rollout", "web2", model.HostInSync)
		expect("after the rollout", "web1", model.HostFailed)
	})
}
