package rollouts_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
	"volant/wire"
)

// refuses expects an action to fail.
func refuses(r *worktest.Rig, ctx context.Context, id int64, action model.PipelineAction, text string) {
	r.T.Helper()
	if err := r.Rollouts.Act(ctx, id, action, ""); err == nil || !strings.Contains(err.Error(), text) {
		r.T.Errorf("%s: expected an error with %q, got %v", action, text, err)
	}
}

// secondRelease is a job of a git project whose first rollout has succeeded, and whose second has a
// plan.
type secondRelease struct {
	*worktest.Rig
	*scalingGroup
	ana           context.Context
	first, second int64
	push          func(keys string)
}

// newSecondRelease has the waves web1 and web2 to web4. approver may be nil.
func newSecondRelease(t *testing.T, keys, secondKeys string, approver context.Context) *secondRelease {
	t.Helper()
	e, ana, now, push := worktest.InGit(t, keys)
	s := &secondRelease{Rig: worktest.NewRig(t, e, now), ana: ana, push: func(keys string) { push(keys) }}
	s.scalingGroup = newScalingGroup(s.Rig)
	request := func() int64 {
		id := worktest.Ask(ana, t, e, model.Options{}).ID
		s.Plan(nil)
		if approver != nil {
			must(t, e.Requests.Approve(approver, id, "", nil))
		}
		return id
	}
	s.first = request()
	for _, hosts := range []string{"web1", "web2 web3 web4"} {
		s.Wave(hosts)
		s.Wait(10 * time.Minute)
	}
	s.Is(s.first, model.PipelineSucceeded, "")
	push(secondKeys)
	s.second = request()
	return s
}

// rollback expects a run of the first release on some hosts, and ends it as Rig.EndOldest does.
func (s *secondRelease) rollback(outcomes string) {
	s.T.Helper()
	q := s.Running()
	if q.Options.Parent.Kind != model.StageRollback || q.Content != s.StateOf(s.T, s.first).Content || q.Options.Converge == nil {
		s.T.Fatalf("expected a rollback to the first release, got %+v", q.RunSpec)
	}
	s.EndOldest(outcomes)
}

// expectNoSchedule checks that a schedule does not apply the second revision.
func (s *secondRelease) expectNoSchedule() {
	s.T.Helper()
	q := &model.Request{RunSpec: s.StateOf(s.T, s.second).RunSpec}
	q.Requester = model.Trigger(model.BySchedule)
	if err := s.Reconciler.RefuseRejected(s.ana, q); !strings.Contains(model.Refusal(err), "was rejected") {
		s.T.Errorf("expected a schedule to be refused, got %v", err)
	}
}

const rollsBack = "rollout: {waves: [1, 100%], on_failure: rollback, " + worktest.Gated + "}"

func TestFailedTaskRollsBackWithoutApprovalOrWindow(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		const keys = `approve: leads, windows: ["sat 02:00-02:35 UTC"], ` + rollsBack
		s := newSecondRelease(t, keys, keys, worktest.As(t, "ben"))
		s.Wave("web1")
		s.Wait(10 * time.Minute)
		s.Running()
		s.Wait(time.Hour)
		s.removed = []string{"web4"}
		s.Wave("web2 web3 web4", "web2")
		s.rollback("web1 web2 web3")
		s.Is(s.second, model.PipelineRolledBack, "was applied to web1, web2, web3. May stay in place: changes that were not recorded. "+
			"These hosts have left: web4.")
		s.Is(s.second, model.PipelineRolledBack, "no gate was evaluated after it")
		s.Expect(t, s.second, model.RequestFailed, "The rollback started automatically.")
		s.ExpectRelease("after the rollback", s.first)
		s.ExpectRevisions("after the rollback", "rejected [web4], released [web1 web2 web3]")
		s.expectNoSchedule()
		refuses(s.Rig, s.ana, s.second, model.PipelineUndo, "not available")
	})
}

func TestRollbackThatMissesAHostHasFailed(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		const keys = "converge: true, " + rollsBack
		s := newSecondRelease(t, keys, keys, nil)
		s.Wave("web1")
		s.Wait(10 * time.Minute)
		extra := &record.Changes{Task: 1, Host: "web4", Changes: []wire.Change{{Kind: wire.ChangeFile, Name: "/extra", After: "new"}}}
		s.Record(s.Running(), []string{"web2", "web3", "web4"}, nil, extra)
		s.Verdict = model.GateFailed
		s.Wait(10 * time.Minute)
		s.ExpectHeld(t, "after the gate")
		s.rollback("web1 web2 web3 web4:offline")
		s.Is(s.second, model.PipelineFailed, "Rollback is incomplete. The run did not reach web4.")
		s.expectNoSchedule()
	})
}

func TestUndoAfterAFailedGateRollsBackANewHost(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		const keys = "converge: true, rollout: {waves: [1, 100%], " + worktest.Gated + "}"
		s := newSecondRelease(t, keys, keys, nil)
		s.Wave("web1")
		s.Verdict = model.GateFailed
		s.Wait(10 * time.Minute)
		s.ExpectHeld(t, "after the gate", "web1")

		halted, err := s.DB.Pipeline(t.Context(), s.second)
		must(t, err)
		withNewHost := *halted
		withNewHost.New = []string{"web1"}
		must(t, s.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.UpdatePipeline(t.Context(), halted, &withNewHost) }))

		must(t, s.Rollouts.Act(s.ana, s.second, model.PipelineUndo, "It is broken."))
		s.rollback("web1")
		s.Is(s.second, model.PipelineUndone, "was applied to web1.")
		s.ExpectHeld(t, "after the undo")
		s.expectNoSchedule()
	})
}

func TestRollbackNeedsAReleaseThatCanBeReproduced(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		s := newSecondRelease(t, rollsBack, "limit: web, "+rollsBack, nil)
		if p := s.Is(s.second, model.PipelineFailed, "limit has changed since the released revision. Nothing was changed."); len(p.Stages) > 0 {
			t.Errorf("expected no stage, got %+v", p.Stages)
		}

		r, _, first := worktest.RollingOut(t, rollsBack)
		r.Plan(nil)
		r.Wave("web1", "web1")
		r.Is(first, model.PipelineHalted, "failed on web1")
	})
}

// convergence stores a request that gives hosts the second release. With started, it is running.
func (s *secondRelease) convergence(hosts string, isNew, started bool) *model.Request {
	s.T.Helper()
	spec := requests.ConvergenceSpec(s.StateOf(s.T, s.second))
	spec.Options.Hosts, spec.Options.Converge.New = strings.Fields(hosts), isNew
	return s.submit(spec, started)
}

// submit stores the request of a spec. With started, it is running.
func (s *secondRelease) submit(spec model.RunSpec, started bool) *model.Request {
	s.T.Helper()
	q, err := s.Requests.NewRequest(spec, nil)
	must(s.T, err, s.DB.Update(s.ana, func(tx *store.Tx) error { return tx.AddRequest(s.ana, q) }))
	if started {
		must(s.T, s.Launch(s.ana, q))
	}
	return q
}

func TestUndoOfAReleaseWarnsOfFollowedInputsBeforehand(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		const keys = "converge: {follow: [secrets]}, rollout: {waves: [1, 100%]}"
		s := newSecondRelease(t, keys, keys, nil)
		s.Wave("web1")
		s.Wave("web2 web3 web4")
		s.Record(s.convergence("web5", true, true), []string{"web5"}, nil)
		p := s.Is(s.second, model.PipelineSucceeded, "")
		if warnings, err := s.Rollouts.UndoWarnings(s.ana, p); err != nil || len(warnings) > 0 {
			t.Errorf("expected no warning after an arrival, got %q, %v", warnings, err)
		}

		spec := requests.ConvergenceSpec(s.StateOf(t, s.second))
		spec.Options.Hosts = []string{"web1"}
		spec.Options.Converge.Inputs = true
		s.Record(s.submit(spec, true), spec.Options.Hosts, nil)
		if warnings, err := s.Rollouts.UndoWarnings(s.ana, p); err != nil || !slices.Equal(warnings, []string{pipeline.UndoesInputs}) {
			t.Errorf("expected the warning about followed inputs, got %q, %v", warnings, err)
		}
	})
}

func TestUndoOfAReleaseCoversConvergedHosts(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		const keys = "converge: true, rollout: {waves: [1, 100%]}"
		s := newSecondRelease(t, keys, keys, nil)
		first, second := s.Wave("web1"), s.Wave("web2 web3 web4")
		s.Record(s.convergence("web5 web6", true, true), strings.Fields("web5 web6"), nil)
		s.removed = []string{"web6"}
		running := s.convergence("web7", false, true)
		queued := s.convergence("web7", false, false)

		must(t, s.Rollouts.Act(s.ana, s.second, model.PipelineUndo, ""))
		s.Is(s.second, model.PipelineUndoing, "")
		s.Expect(t, queued.ID, model.RequestCanceled, "")
		undoOn(s.Rig, s.Record(running, []string{"web7"}, nil), "web7")
		undoOn(s.Rig, second, "web2 web3 web4")
		undoOn(s.Rig, first, "web1")
		s.rollback("web5")
		s.Is(s.second, model.PipelineUndone, "was applied to web5. These hosts have left: web6.")
		s.ExpectRelease("after the undo", s.first)
		s.expectNoSchedule()
	})
}

func TestPlanOfARejectedRolloutLeavesUntouchedHostsInSync(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		keys := "rollout: {waves: [1, 100%], " + worktest.Gated + "}"
		s := newSecondRelease(t, keys, keys, nil)
		expect := func(when, name string, want model.HostStatus) {
			t.Helper()
			s.Reconcile(t)
			host, err := s.History.Host(t.Context(), name)
			must(t, err)
			if host.State != want {
				t.Errorf("%s: expected %s to be %s, got %s", when, name, want, host.State)
			}
		}
		s.ShowPlanAsPending()

		s.Wave("web1")
		s.Verdict = model.GateFailed
		s.Wait(10 * time.Minute)
		expect("while the rollout can be resumed", "web2", model.HostPending)

		must(t, s.Rollouts.Act(s.ana, s.second, model.PipelineCancel, ""))
		s.Settle()
		expect("after the rollout", "web2", model.HostInSync)
		expect("after the rollout", "web1", model.HostFailed)
	})
}
