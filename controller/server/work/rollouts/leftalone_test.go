package rollouts_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/core"
	"volant/controller/server/work/pipeline"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// undoWith expects the undo of a run, and ends it with some results and other lines.
func undoWith(r *worktest.Rig, run string, lines ...record.Line) *model.Request {
	r.T.Helper()
	q := r.Running()
	if q.Options.Undo == nil || q.Options.Undo.Run != run {
		r.T.Fatalf("expected an undo of %s, got %+v", run, q.Options)
	}
	var hosts, failed []string
	for _, line := range lines {
		u, isResult := line.(*record.Undone)
		if !isResult {
			continue
		}
		hosts = append(hosts, u.Host)
		if u.Incomplete() {
			failed = append(failed, u.Host)
		}
	}
	r.RecordAs("undo", q, hosts, failed, lines...)
	return q
}

// breaks ends the run of a wave, which changes its only host and then fails. It returns the run.
func breaks(r *worktest.Rig, host string, lines ...record.Line) string {
	r.T.Helper()
	q := r.Running()
	*r.Clock = r.Clock.Add(time.Second)
	id, err := sample.Write(string(r.History.Records()), sample.Run{
		Begun: *r.Clock, Job: q.FullName(), Request: q.ID, Hosts: []string{host}, Limit: host, Lines: lines,
		Tasks: []sample.Task{
			{Name: "Write", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Changed} }},
			{Name: "Restart", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Failed, Message: "No."} }},
		},
	})
	must(r.T, err, r.History.Add(r.T.Context(), id))
	r.Settle()
	return id
}

func expectStopped(r *worktest.Rig, p *model.Pipeline, hosts ...string) {
	r.T.Helper()
	results, err := r.Rollouts.PipelineResults(r.T.Context(), p)
	must(r.T, err)
	if got := pipeline.StoppedHosts(results.Stops); !slices.Equal(got, hosts) {
		r.T.Errorf("expected %q to be left alone, got %q", hosts, got)
	}
}

func TestDrainedHostThatIsLeftAloneStopsOtherDrains(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, healthKeys+"rollout: {waves: [1, 2, 100%], on_failure: undo}")
		r.Plan(nil)
		first := r.Wave("web1")
		second := breaks(r, "web2", failsVerify("web2", "a")...)
		refusal := sample.LeftAlone(second, "web2")
		refusal.Drained = true
		if q := undoWith(r, second, refusal, failsVerify("web2", "a")[3]); q.Options.Undo.Override {
			t.Error("expected no override without undo_override")
		}

		p := r.Is(id, model.PipelinePartlyUndone, "Left alone: web2. The cause on web2: changed since: ")
		if p.Substatus() != model.PipelineNotUndone || !strings.Contains(p.Message, "did not reach all waves") {
			t.Errorf("expected that nothing is undone, got %+v", p)
		}
		r.ExpectHeld(t, "after the undo", "web2")
		expectStopped(r, p, "web2")

		next := worktest.Ask(ana, t, r.Server, model.Options{}).ID
		r.Plan(nil)
		r.Is(next, model.PipelineHalted, "did not start. Drained and held: web2.")
		must(t, r.Rollouts.Act(ana, next, model.PipelineCancel, ""))

		must(t, r.Rollouts.Undo(ana, id, "", 0, model.UndoChoices{Override: true}))
		r.Undo(second, record.HostUndone)
		r.Undo(first, record.HostUndone)
		expectStopped(r, r.Is(id, model.PipelineUndone, "All changes were undone."))
	})
}

func TestAutomaticUndoFailsTheHostsThatItLeavesAlone(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 100%], on_failure: undo, "+worktest.Gated+"}")
		r.Verdict = model.GateFailed
		r.Plan(nil)
		run := r.Wave("web1")
		r.Wait(time.Hour)
		undoWith(r, run, sample.LeftAlone(run, "web1"))
		p := r.Is(id, model.PipelinePartlyUndone, "Left alone: web1.")
		r.ExpectStatus(t, model.HostFailed)
		r.ExpectHeld(t, "after the undo", "web1")
		expectStopped(r, p, "web1")

		_, err := r.Requests.Undo(ana, model.Options{Undo: &model.Undo{Run: run, Override: true}}, "")
		must(t, err)
		r.Undo(run, record.HostUndone)
		expectStopped(r, p)
	})
}

func TestJobKeyOverridesOnlyTheAutomaticUndo(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 100%], on_failure: undo, undo_override: true}")
		r.Plan(nil)
		run := breaks(r, "web1")
		if u := r.Undo(run, record.HostUndoFailed).Options.Undo; !u.Override || u.Credentials {
			t.Errorf("expected an override without credentials, got %+v", u)
		}
		r.Is(id, model.PipelinePartlyUndone, "It overrides the causes")

		must(t, r.Rollouts.Act(ana, id, model.PipelineUndo, ""))
		verified := &record.Undone{Run: run, Host: "web1", State: record.HostUndone, UnknownEffects: true}
		if undoWith(r, run, verified).Options.Undo.Override {
			t.Error("expected a user's undo to have only its own options")
		}
		r.Is(id, model.PipelineUndone, "The effects of commands stay on web1, where verify has passed. All other changes were undone.")
	})
}

func TestApprovalCoversOnlyTheOptionsOfItsUndo(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "approve: leads, rollout: {waves: [100%]}")
		ben := worktest.As(t, "ben")
		r.Plan(nil)
		must(t, r.Requests.Approve(ben, id, "", nil))
		run := r.Wave("web1 web2 web3 web4")

		choices := model.UndoChoices{Override: true, Credentials: true, Keep: []string{"/etc/app.conf"}}
		must(t, r.Rollouts.Act(ana, id, model.PipelineUndo, ""))
		if err := r.Rollouts.Undo(ana, id, "", 0, model.UndoChoices{Override: true}); err == nil {
			t.Error("expected other options not to count as a double click")
		}
		reviewed := pipeline.StageNumber(r.Is(id, model.PipelineAwaitingApproval, ""))
		must(t, r.Rollouts.Act(ben, id, model.PipelineApprove, ""))
		undoWith(r, run, sample.LeftAlone(run, "web1"))

		if err := r.Rollouts.Undo(ana, id, "", 0, model.UndoChoices{Override: true, Keep: []string{"/etc/ap.conf"}}); model.Refusal(err) == "" {
			t.Errorf("expected a mistyped item to be refused, got %v", err)
		}
		must(t, r.Rollouts.Undo(ana, id, "Out of memory", 0, choices))
		r.Is(id, model.PipelineAwaitingApproval, "Out of memory. It overrides the causes that would leave a host alone. It restores revoked credentials. It keeps /etc/app.conf.")
		r.Wait(core.DoubleClickWithin)
		if err := r.Rollouts.ActAt(ben, id, model.PipelineApprove, "", reviewed); err == nil {
			t.Error("expected the review of the first undo not to approve the second")
		}
		must(t, r.Rollouts.Act(ben, id, model.PipelineApprove, ""))

		q := r.Running()
		if u := q.Options.Undo; !u.Override || !u.Credentials || !slices.Equal(u.Keep, choices.Keep) {
			t.Errorf("expected the stage to have the options, got %+v", u)
		}
		for _, plain := range []func(*model.Undo){func(u *model.Undo) { u.Override = false }, func(u *model.Undo) { u.Keep = nil }} {
			other := q.RunSpec
			other.Options.Undo = new(*q.Options.Undo)
			plain(other.Options.Undo)
			if other.Digest() == q.ApprovedDigest {
				t.Errorf("expected the digest to tell %+v from the approved undo", other.Options.Undo)
			}
		}
	})
}

func TestUndoOfAResumedWave(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [1, 100%]}")
		r.Plan(nil)
		first := breaks(r, "web1")
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		second := breaks(r, "web1")

		// The first attempt stays under a second one that is left alone.
		must(t, r.Rollouts.Act(ana, id, model.PipelineUndo, ""))
		undoWith(r, second, sample.LeftAlone(second, "web1"))
		expectStopped(r, r.Is(id, model.PipelinePartlyUndone, "Undo of First host, attempt 2 is incomplete."), "web1")

		must(t, r.Rollouts.Undo(ana, id, "", 0, model.UndoChoices{Override: true}))
		unhealthy := &record.Undone{Run: second, Host: "web1", State: record.HostUndoFailed, Unhealthy: true, Drained: true}
		undoWith(r, second, append(failsVerify("web1", ""), unhealthy)...)
		r.Undo(first, record.HostUndone)
		p := r.Is(id, model.PipelineUndone, "")
		s := p.Stages[len(p.Stages)-2]
		hasFailure := slices.ContainsFunc(s.Health, func(step model.GateResult) bool { return step.Verdict != model.GatePassed })
		if s.State != model.StageSucceeded || hasFailure {
			t.Errorf("expected the stage of the second attempt to show no failure, got %+v", s)
		}
	})
}
