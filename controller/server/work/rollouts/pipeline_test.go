package rollouts_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestRolloutKeepsItsCommitAndIsNotOvertaken(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const keys = "approve: leads, retry: true, prompts: {token: {type: secret}}, rollout: {waves: [1, {approve: leads}, 100%], " + worktest.Gated + "}"
		e, ana, now, push := worktest.InGit(t, keys)
		r, ben, commit := worktest.NewRig(t, e, now), worktest.As(t, "ben"), e.Projects.Commit("infra")
		var states []model.PipelineState
		e.PipelineChanged = func(_ context.Context, _ *store.Tx, _, p *model.Pipeline) error {
			states = append(states, p.State)
			return nil
		}
		id := worktest.Ask(ana, t, e, model.Options{Answers: map[string]string{"token": "hunter22"}}).ID
		r.Plan(nil)
		must(t, e.Requests.Approve(ben, id, "", nil))
		first := r.Wave("web1")
		if _, _, err := e.Requests.Rerun(ana, first, requests.All, nil); err == nil {
			t.Error("expected that a wave cannot be rerun")
		}
		servers, err := e.DB.Servers(ana)
		if state := storetest.Value[string](t, e.DB, "SELECT state FROM requests WHERE id = 1"); state != "pipeline" || err != nil || (len(servers) > 0 && servers[0].Runs != 0) {
			t.Errorf("expected a request that takes no slot, got %q, %+v, %v", state, servers, err)
		}

		push(keys + ", push: main")
		r.Settle()
		pushed := e.StateOf(t, id+3)
		if wait, _ := e.Requests.Waits(ana, pushed); !strings.Contains(wait, "has a pipeline in progress") {
			t.Errorf("expected the push to wait for the rollout, got %q", wait)
		}
		for check, want := range map[bool]string{true: "", false: "The previous run is still running."} {
			got, err := e.Queue.SubmitScheduled(ana, model.ScheduledRun{Project: "infra", Job: "site", Check: check}, func(*store.Tx, int64) error { return nil })
			if got != want || err != nil {
				t.Errorf("schedule with check: %t: expected %q, got %q, %v", check, want, got, err)
			}
		}
		r.Record(r.Running(), []string{"web1"}, nil) // the check

		r.Wait(9 * time.Minute)
		r.Is(id, model.PipelineRunning, "")
		r.Verdict = model.GateInconclusive
		r.Wait(time.Minute)
		r.Is(id, model.PipelinePaused, "inconclusive")
		refuses(r, ana, id, model.PipelineSkip, "your own request")
		refuses(r, ben, id, model.PipelineSkip, "Enter a reason")
		r.Verdict = model.GatePassed
		must(t, e.Rollouts.Act(ana, id, model.PipelineResume, ""), e.Rollouts.Act(ana, id, model.PipelineResume, ""))
		p := r.Is(id, model.PipelineAwaitingApproval, "leads")
		if got := e.Rollouts.Actions(ben, p); !slices.Contains(got, model.PipelineApprove) || slices.Contains(e.Rollouts.Actions(ana, p), model.PipelineApprove) {
			t.Errorf("expected that only ben may approve, got %v", got)
		}
		refuses(r, worktest.As(t, "carla"), id, model.PipelineApprove, "team leads")
		must(t, e.Rollouts.Act(ben, id, model.PipelineApprove, ""), e.Rollouts.Act(ben, id, model.PipelineApprove, ""))
		if q := r.Running(); q.Content.Commit != commit || q.Approver != "ben" || q.MayRetry || e.Requests.Unseal(q)["token"] != "hunter22" {
			t.Errorf("expected a wave with the first commit, the approval and the secret, and no retry; got %+v", q)
		}
		r.Wave("web2 web3 web4")
		e.Expect(t, pushed.ID, model.RequestAwaitingApproval, "")
		r.Wait(10 * time.Minute)
		r.Is(id, model.PipelineSucceeded, "")
		e.Expect(t, id, model.RequestFinished, "")
		if want := []model.PipelineState{"running", "paused", "running", "awaiting_approval", "running", "succeeded"}; !slices.Equal(states, want) {
			t.Errorf("expected the states %v, got %v", want, states)
		}
		if q := r.Running(); q.Options.PlanFor != pushed.ID {
			t.Errorf("expected the plan of the push, got %+v", q.Options)
		}

		must(t, e.Requests.Forget(ana, now.AddDate(2, 0, 0)))
		e.Expect(t, id, model.RequestFinished, "") // a rollback may need its release
		must(t, e.DB.Update(ana, func(tx *store.Tx) error { return tx.DeleteRequests(ana, now.AddDate(1, 0, 0), nil) }))
		if n := storetest.Value[int](t, e.DB, "SELECT (SELECT count(*) FROM pipelines) + (SELECT count(*) FROM pipeline_stages)"); n != 0 {
			t.Errorf("expected the pipeline to be deleted with its request, got %d rows", n)
		}
	})
}

func TestFailedGateUndoesWithoutApprovalOrWindow(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := worktest.RollingOut(t, `approve: leads, windows: ["sat 02:00-02:15 UTC"], rollout: {waves: [1, 2, 100%], on_failure: undo, `+worktest.Gated+"}")
		r.Plan(nil)
		must(t, r.Requests.Approve(worktest.As(t, "ben"), id, "", nil))
		first := r.Wave("web1")
		r.Wait(10 * time.Minute)
		second := r.Wave("web2")
		r.Verdict = model.GateFailed
		r.Wait(10 * time.Minute)
		r.Undo(second, record.HostUndone)
		r.Undo(first, record.HostUndone)
		r.Is(id, model.PipelineUndone, `The gate "errors" failed`)
		r.Expect(t, id, model.RequestFailed, "undone")
		r.ExpectHeld(t, "after the undo", "web1", "web2")
	})
}

func TestFailedUndoOfAWaveStopsTheRest(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 2, 100%], on_failure: undo, undo_handlers: true}")
		r.Plan(nil)
		first, second, third := r.Wave("web1"), r.Wave("web2"), r.Wave("web3 web4", "web3")
		if q := r.Undo(third, record.HostPartlyUndone); !q.Options.Undo.Handlers || q.Options.Undo.Purge {
			t.Errorf("expected the automatic undo to repeat handlers and not to purge, got %+v", q.Options.Undo)
		}
		r.Undo(second, record.HostUndoFailed)
		p := r.Is(id, model.PipelinePartlyUndone, "did not reach all waves")
		if last := p.Stages[len(p.Stages)-1]; last.State != model.StageCanceled || !strings.Contains(last.Message, "Not reached") {
			t.Errorf("expected the undo of the first wave not to be reached, got %+v", last)
		}
		must(t, r.Rollouts.Act(ana, id, model.PipelineUndo, ""))
		for _, run := range []string{third, second, first} {
			r.Undo(run, record.HostUndone)
		}
		r.Is(id, model.PipelineUndone, "")
	})
}

func TestUndoByUserNeedsApprovalAndTellsWhatIsLeft(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "approve: leads, approval_timeout: 1h, rollout: {waves: [100%]}")
		ben := worktest.As(t, "ben")
		r.Plan(nil)
		must(t, r.Requests.Approve(ben, id, "", nil))
		r.Running()
		refuses(r, ana, id, model.PipelineUndo, "in progress")
		run := r.Wave("web1 web2 web3 web4")
		must(t, r.Rollouts.Act(ben, id, model.PipelineUndo, ""))
		refuses(r, ben, id, model.PipelineApprove, "your own request")
		if err := r.Requests.Approve(ben, id, "", nil); err == nil || !strings.Contains(err.Error(), "volant pipeline approve") {
			t.Errorf("expected the approval of the request to name the command for the undo, got %v", err)
		}
		r.Wait(time.Hour)
		r.Is(id, model.PipelineSucceeded, "")
		r.Expect(t, id, model.RequestFinished, "")

		must(t, r.Rollouts.Act(worktest.As(t, "carla"), id, model.PipelineUndo, ""), r.Rollouts.Act(ben, id, model.PipelineApprove, ""))
		if q := r.Undo(run, record.HostConflict); q.Requester.Name != "carla" || q.Approver != "ben" {
			t.Errorf("expected an undo that carla requested and ben approved, got %+v", q)
		}
		r.Is(id, model.PipelinePartlyUndone, "Not fully undone: web1")
		r.Expect(t, id, model.RequestFailed, "incomplete")
	})
}

func TestFailureBudgetCountsAllWaves(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [2, 100%], max_failures: 2}")
		r.Plan([]string{"db1"})
		r.Wave("web1 web2", "web1")
		r.Wave("web3 web4", "web4")
		r.Is(id, model.PipelineHalted, "3 failed hosts")
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		if q := r.Running(); !q.Options.Parent.Repeat {
			t.Error("expected the second attempt to continue the first")
		}
		r.Wave("web4")
		r.Is(id, model.PipelineSucceeded, "2 hosts failed")
	})
}

func TestInterruptedWaveIsAFailure(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "retry: true, rollout: {waves: [2, 100%], max_failures: 100%}")
		r.Plan(nil)
		wave := r.Running()
		must(t, r.Finish(ana, wave, &store.RequestRun{Orphaned: true}))
		r.Is(id, model.PipelineHalted, "Its server stopped answering")
		if retry := r.StateOf(t, wave.ID).Retry; retry != 0 {
			t.Errorf("expected no retry of a wave, got request %d", retry)
		}
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		r.Wave("web1 web2")
	})
}

func TestRolloutIsRefusedBeforeAnyChange(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 100%], on_failure: undo}")
		r.Plan([]string{"web4"})
		r.Is(id, model.PipelineFailed, `could not be planned, and max_failures allows 0: web4. Task "Write" on web4: No. Nothing`)
		id = worktest.Ask(ana, t, r.Server, model.Options{}).ID
		r.Plan(nil, &record.Logins{Hosts: []string{"db1", "web3"}, Login: record.Login{NotUndoable: "undo was off"}})
		if p := r.Is(id, model.PipelineFailed, "no undo data: web3 (web3: undo was off)"); len(p.Stages) > 0 {
			t.Errorf("expected no stage, got %+v", p.Stages)
		}
		r.Expect(t, id, model.RequestFailed, "Nothing was changed")
	})
}

func TestWavesAreAdmittedOneByOne(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, `windows: ["sat 02:00-02:05 UTC"], rollout: {waves: [1, 2, 100%], bake: 10m, on_failure: undo}`)
		r.Plan(nil)
		r.Wave("web1")
		r.Wait(10 * time.Minute)
		second := id + 3
		r.Expect(t, second, model.RequestQueued, "") // outside the window
		must(t, r.Rollouts.Act(ana, id, model.PipelinePause, ""))
		r.Wait(7*24*time.Hour - 10*time.Minute)
		if r.Claim(t, second) {
			t.Fatal("expected no wave to start while the pipeline is paused")
		}
		r.Edit(t, "site.yml", "- hosts: web\n")
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		r.Is(id, model.PipelineHalted, "The project has changed")

		r.Edit(t, "site.yml", "- hosts: all\n")
		storetest.Exec(t, r.DB, "UPDATE people SET role = 'viewer' WHERE name = 'ana'")
		must(t, r.Rollouts.Act(worktest.As(t, "ben"), id, model.PipelineResume, ""))
		r.Is(id, model.PipelineHalted, "role operator")

		storetest.Exec(t, r.DB, "UPDATE people SET role = 'operator' WHERE name = 'ana'")
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		q := r.Running()
		must(t, r.Queue.Cancel(ana, id))
		if q = r.StateOf(t, q.ID); q.Interrupts != 1 {
			t.Errorf("expected an interrupt of the wave, got %+v", q)
		}
		r.Expect(t, id, model.RequestRunning, "")
		r.Wave("web2")
		r.Is(id, model.PipelineCanceled, "Canceled by ana")
		r.Expect(t, id, model.RequestCanceled, "Canceled by ana")
	})
}

func TestStageStartsOnceOnSeveralServers(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 100%], bake: 1m}")
		r.Plan(nil)
		r.Wave("web1")
		*r.Clock = r.Clock.Add(time.Minute)
		q := r.StateOf(t, id)
		p, err := r.Rollouts.Pipeline(ana, id)
		must(t, err)
		p, err = r.Rollouts.StoreEvent(ana, q, p, pipeline.Tick{})
		must(t, err)
		other := worktest.OnDatabase(t, r.DB, r.Settings)
		other.Now = r.Now
		for _, e := range []*worktest.Server{other, r.Server, other} {
			_, err := e.Rollouts.StartStage(ana, q, p, 1)
			must(t, core.Ignore(err, store.ErrRequestChanged))
		}
		storetest.Exec(t, r.DB, "UPDATE servers SET draining = TRUE WHERE id <> '"+r.Cluster.ID+"'") // it makes no passes
		if n := storetest.Value[int](t, r.DB, "SELECT count(*) FROM requests"); n != 4 {
			t.Errorf("expected the request, its plan and two waves, got %d requests", n)
		}
		r.Wave("web2 web3 web4")
		r.Is(id, model.PipelineSucceeded, "")
	})
}

func TestStepsResumeFromTheFailedStepAndCancelNestedPipelines(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now := worktest.InDirectory(t, `jobs:
  build: {playbook: site.yml}
  migrate: {playbook: site.yml}
  alert: {playbook: site.yml}
  deploy: {playbook: site.yml, rollout: {waves: [1, 100%], bake: 1h}}
  site: {steps: [build, migrate, deploy], on_failure: alert}
`)
		r, id := worktest.NewRig(t, e, now), worktest.Ask(ana, t, e, model.Options{}).ID
		step := func(job string, failed ...string) {
			t.Helper()
			q := r.Running()
			if q.Job != job {
				t.Fatalf("expected the step %s, got %s", job, q.Job)
			}
			r.Record(q, []string{"web1"}, failed)
		}
		step("build")
		step("migrate", "web1")
		step("alert")
		r.Is(id, model.PipelineFailed, "migrate failed")
		r.Expect(t, id, model.RequestFailed, "migrate failed")
		must(t, e.Rollouts.Act(ana, id, model.PipelineResume, ""))
		step("migrate")
		r.Plan(nil)
		r.Wave("web1")
		nested := r.Is(id, model.PipelineRunning, "").Stages[2].Attempts[0].Request
		must(t, e.Queue.Cancel(ana, id))
		r.Is(nested, model.PipelineCanceled, "Canceled by ana")
		r.Is(id, model.PipelineCanceled, "Canceled by ana")
	})
}

func TestPatternWithoutHostsIsRefusedBeforeAnyChange(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := worktest.RollingOut(t, "rollout: {waves: [1, {hosts: ap}, 100%]}")
		r.Topology = &plan.Topology{}
		r.Plan(nil)
		if p := r.Is(id, model.PipelineFailed, `The pattern "ap" of a wave matches no host`); len(p.Stages) != 0 {
			t.Errorf("expected no wave, got %+v", p.Stages)
		}
	})
}
