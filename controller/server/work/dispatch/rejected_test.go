package dispatch_test

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/dispatch"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

const olderThanRejection = "after this run was requested. Request it again"

func TestRequestFromBeforeARollbackIsCanceled(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		ben := worktest.As(t, "ben")
		r.Release("1")
		r.Release("2")
		r.Push("approve: leads", "README", "The same playbook.")
		approved := worktest.Ask(r.Ana, t, r.Server, model.Options{})
		waiting := worktest.Ask(r.Ana, t, r.Server, model.Options{Hosts: []string{"web1"}})

		*r.Clock = r.Clock.Add(time.Minute)
		must(t, r.Requests.Approve(ben, r.RollBack("").ID, "", nil))
		r.Record(r.Running(), worktest.BothHosts, nil)
		must(t, r.Requests.Approve(ben, approved.ID, "", nil))
		r.Settle()
		r.Expect(t, approved.ID, model.RequestCanceled, olderThanRejection)
		time.Sleep(dispatch.VoidInterval) // simulated
		r.Settle()
		r.Expect(t, waiting.ID, model.RequestCanceled, olderThanRejection)

		later := worktest.Ask(r.Ana, t, r.Server, model.Options{})
		must(t, r.Requests.Approve(ben, later.ID, "", nil))
		if q := r.Running(); q.ID != later.ID {
			t.Errorf("expected the request from after the rollback to run, got request %d", q.ID)
		}
	})
}

func TestCorrectionFromBeforeARollbackRuns(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		ben := worktest.As(t, "ben")
		r.Release("1")
		r.Release("2")
		r.Push("approve: leads", "play.yml", "- hosts: all # 3")
		correction := worktest.Ask(r.Ana, t, r.Server, model.Options{})

		*r.Clock = r.Clock.Add(time.Minute)
		must(t, r.Requests.Approve(ben, r.RollBack("").ID, "", nil))
		r.Record(r.Running(), worktest.BothHosts, nil)
		must(t, r.Requests.Approve(ben, correction.ID, "", nil))
		if q := r.Running(); q.ID != correction.ID {
			t.Errorf("expected the correction to run, got request %d", q.ID)
		}
	})
}

func TestRequestFromBeforeAFailedGateIsCanceled(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 100%], "+worktest.Gated+"}")
		r.Plan(nil)
		r.Wave("web1")
		earlier := worktest.Ask(worktest.As(t, "carla"), t, r.Server, model.Options{})
		r.Verdict = model.GateFailed
		r.Wait(10 * time.Minute)
		r.Is(id, model.PipelineHalted, "failed")
		must(t, r.Rollouts.Act(ana, id, model.PipelineCancel, ""))
		r.Settle()
		r.Expect(t, earlier.ID, model.RequestCanceled, "failed a gate. That was "+olderThanRejection)
	})
}

func TestRequestFromBeforeAnUndoIsCanceled(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		ben := worktest.As(t, "ben")
		r.Push("approve: leads", "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n")
		must(t, r.Requests.Approve(ben, worktest.Ask(r.Ana, t, r.Server, model.Options{}).ID, "", nil))
		run := r.Record(r.Running(), worktest.BothHosts, nil)
		earlier := worktest.Ask(r.Ana, t, r.Server, model.Options{})

		undo, err := r.Requests.Undo(r.Ana, model.Options{Undo: &model.Undo{Run: run}}, "")
		must(t, err, r.Requests.Approve(ben, undo.ID, "", nil))
		r.Undo(run, record.HostUndone)
		must(t, r.Requests.Approve(ben, earlier.ID, "", nil))
		r.Settle()
		r.Expect(t, earlier.ID, model.RequestCanceled, "was undone. That was "+olderThanRejection)
	})
}
