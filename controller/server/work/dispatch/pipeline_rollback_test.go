package dispatch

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
	"volant/wire"
)

// secondRelease is a job of a git project whose first rollout has succeeded, and whose second has a
// plan.
type secondRelease struct {
	*rig
	*scalingGroup
	ana           context.Context
	first, second int64
	push          func(keys string)
}

// newSecondRelease has the waves web1 and web2 to web4. approver may be nil.
func newSecondRelease(t *testing.T, keys, secondKeys string, approver context.Context) *secondRelease {
	t.Helper()
	e, ana, now, push := inGit(t, keys)
	s := &secondRelease{rig: newRig(t, e, now), ana: ana, push: func(keys string) { push(keys) }}
	s.scalingGroup = s.rig.scalingGroup()
	request := func() int64 {
		id := ask(ana, t, e, model.Options{}).ID
		s.plan(nil)
		if approver != nil {
			must(t, e.Requests.Approve(approver, id, ""))
		}
		return id
	}
	s.first = request()
	for _, hosts := range []string{"web1", "web2 web3 web4"} {
		s.wave(hosts)
		s.wait(10 * time.Minute)
	}
	s.is(s.first, model.PipelineSucceeded, "")
	push(secondKeys)
	s.second = request()
	return s
}

// rollback expects a run of the first release on some hosts, and ends it as rig.ends does.
func (s *secondRelease) rollback(outcomes string) {
	s.t.Helper()
	q := s.running()
	if q.Options.Parent.Kind != model.StageRollback || q.Content != s.stateOf(s.t, s.first).Content || q.Options.Converge == nil {
		s.t.Fatalf("expected a rollback to the first release, got %+v", q.RunSpec)
	}
	s.ends(outcomes)
}

// expectNoSchedule checks that a schedule does not apply the second revision.
func (s *secondRelease) expectNoSchedule() {
	s.t.Helper()
	q := &model.Request{RunSpec: s.stateOf(s.t, s.second).RunSpec}
	q.Requester = model.Trigger(model.BySchedule)
	if err := s.Reconciler.RefuseRejected(s.ana, q); !strings.Contains(model.Refusal(err), "was rejected") {
		s.t.Errorf("expected a schedule to be refused, got %v", err)
	}
}

const rollsBack = "rollout: {waves: [1, 100%], on_failure: rollback, " + gated + "}"

func TestFailedTaskRollsBackWithoutApprovalOrWindow(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		const keys = `approve: leads, windows: ["sat 02:00-02:35 UTC"], ` + rollsBack
		s := newSecondRelease(t, keys, keys, as(t, "ben"))
		s.wave("web1")
		s.wait(10 * time.Minute)
		s.running()
		s.wait(time.Hour)
		s.removed = []string{"web4"}
		s.wave("web2 web3 web4", "web2")
		s.rollback("web1 web2 web3")
		s.is(s.second, model.PipelineRolledBack, "was applied to web1, web2, web3. May stay in place: changes that were not recorded. "+
			"These hosts have left: web4.")
		s.is(s.second, model.PipelineRolledBack, "no gate was evaluated after it")
		s.expect(t, s.second, model.RequestFailed, "The rollback started automatically.")
		s.expectRelease("after the rollback", s.first)
		s.expectRevisions("after the rollback", "rejected [web4], released [web1 web2 web3]")
		s.expectNoSchedule()
		s.refuses(s.ana, s.second, model.PipelineUndo, "not available")
	})
}

func TestRollbackThatMissesAHostHasFailed(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		const keys = "converge: true, " + rollsBack
		s := newSecondRelease(t, keys, keys, nil)
		s.wave("web1")
		s.wait(10 * time.Minute)
		extra := &record.Changes{Task: 1, Host: "web4", Changes: []wire.Change{{Kind: wire.ChangeFile, Name: "/extra", After: "new"}}}
		s.record(s.running(), []string{"web2", "web3", "web4"}, nil, extra)
		s.verdict = model.GateFailed
		s.wait(10 * time.Minute)
		s.expectHeld(t, "after the gate")
		s.rollback("web1 web2 web3 web4:offline")
		s.is(s.second, model.PipelineFailed, "Rollback is incomplete. The run did not reach web4.")
		s.expectNoSchedule()
	})
}

func TestUndoAfterAFailedGateRollsBackANewHost(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		const keys = "converge: true, rollout: {waves: [1, 100%], " + gated + "}"
		s := newSecondRelease(t, keys, keys, nil)
		s.wave("web1")
		s.verdict = model.GateFailed
		s.wait(10 * time.Minute)
		s.expectHeld(t, "after the gate", "web1")

		halted, err := s.DB.Pipeline(t.Context(), s.second)
		must(t, err)
		withNewHost := *halted
		withNewHost.New = []string{"web1"}
		must(t, s.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.UpdatePipeline(t.Context(), halted, &withNewHost) }))

		must(t, s.Rollouts.Act(s.ana, s.second, model.PipelineUndo, "It is broken."))
		s.rollback("web1")
		s.is(s.second, model.PipelineUndone, "was applied to web1.")
		s.expectHeld(t, "after the undo")
		s.expectNoSchedule()
	})
}

func TestRollbackNeedsAReleaseThatCanBeReproduced(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		s := newSecondRelease(t, rollsBack, "limit: web, "+rollsBack, nil)
		if p := s.is(s.second, model.PipelineFailed, "limit has changed since the released revision. Nothing was changed."); len(p.Stages) > 0 {
			t.Errorf("expected no stage, got %+v", p.Stages)
		}

		r, _, first := rollingOut(t, rollsBack)
		r.plan(nil)
		r.wave("web1", "web1")
		r.is(first, model.PipelineHalted, "failed on web1")
	})
}

// convergence stores a request that gives hosts the second release. With started, it is running.
func (s *secondRelease) convergence(hosts string, isNew, started bool) *model.Request {
	s.t.Helper()
	spec := requests.ConvergenceSpec(s.stateOf(s.t, s.second))
	spec.Options.Hosts, spec.Options.Converge.New = strings.Fields(hosts), isNew
	return s.submit(spec, started)
}

// submit stores the request of a spec. With started, it is running.
func (s *secondRelease) submit(spec model.RunSpec, started bool) *model.Request {
	s.t.Helper()
	q, err := s.Requests.NewRequest(spec, nil)
	must(s.t, err, s.DB.Update(s.ana, func(tx *store.Tx) error { return tx.AddRequest(s.ana, q) }))
	if started {
		admitted, p, err := s.Requests.Admit(s.ana, q)
		must(s.t, err)
		run, err := s.Queue.prepareRun(s.ana, q, admitted, p)
		must(s.t, err)
		must(s.t, s.Queue.launch(s.ana, run, nil))
	}
	return q
}

func TestUndoOfAReleaseWarnsOfFollowedInputsBeforehand(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		const keys = "converge: {follow: [secrets]}, rollout: {waves: [1, 100%]}"
		s := newSecondRelease(t, keys, keys, nil)
		s.wave("web1")
		s.wave("web2 web3 web4")
		s.record(s.convergence("web5", true, true), []string{"web5"}, nil)
		p := s.is(s.second, model.PipelineSucceeded, "")
		if warnings, err := s.Rollouts.UndoWarnings(s.ana, p); err != nil || len(warnings) > 0 {
			t.Errorf("expected no warning after an arrival, got %q, %v", warnings, err)
		}

		spec := requests.ConvergenceSpec(s.stateOf(t, s.second))
		spec.Options.Hosts = []string{"web1"}
		spec.Options.Converge.Inputs = true
		s.record(s.submit(spec, true), spec.Options.Hosts, nil)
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
		first, second := s.wave("web1"), s.wave("web2 web3 web4")
		s.record(s.convergence("web5 web6", true, true), strings.Fields("web5 web6"), nil)
		s.removed = []string{"web6"}
		running := s.convergence("web7", false, true)
		queued := s.convergence("web7", false, false)

		must(t, s.Rollouts.Act(s.ana, s.second, model.PipelineUndo, ""))
		s.is(s.second, model.PipelineUndoing, "")
		s.expect(t, queued.ID, model.RequestCanceled, "")
		s.undoOn(s.record(running, []string{"web7"}, nil), "web7")
		s.undoOn(second, "web2 web3 web4")
		s.undoOn(first, "web1")
		s.rollback("web5")
		s.is(s.second, model.PipelineUndone, "was applied to web5. These hosts have left: web6.")
		s.expectRelease("after the undo", s.first)
		s.expectNoSchedule()
	})
}
