package pipeline

import (
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
)

// ungated is newRollout for a job without gates and converge.
func ungated(t *testing.T, waves ...string) *rollout {
	r := newRollout(t, waves...)
	r.Gated, r.Converges = false, false
	return r
}

// endedIn returns the end of a run in which some hosts have a verdict other than passed in a step.
func endedIn(step string, verdict model.Verdict, hosts ...string) Ended {
	e := Ended{Outcome: HostsFailed, Failed: hosts}
	e.Health.Health = []model.GateResult{{Gate: model.Gate{Name: step}, Verdict: verdict}}
	switch {
	case step == "drain":
		e.TaskFailed, e.Health.LeftDrained = hosts, hosts
	case verdict == model.GateFailed:
		e.TaskFailed, e.Health.Unhealthy = hosts, hosts
	default:
		e.Health.Unverified = hosts
	}
	return e
}

func TestOnlyAWaveThatRestartsSomethingBakesByDefault(t *testing.T) {
	for _, c := range []struct {
		configured, want time.Duration
		restarted        bool
	}{{0, 0, false}, {0, 15 * time.Second, true}, {time.Second, time.Second, true}, {time.Second, time.Second, false}} {
		r := ungated(t, "a")
		r.Bake = c.configured
		r.run("a", Ended{Health: model.StageHealth{HasBaseline: true, Restarted: c.restarted}})
		if c.want == 0 {
			r.is(model.PipelineSucceeded, "")
		} else if at := start.Add(c.want); !Deadline(r.Pipeline).Equal(at) || GatesDue(r.Pipeline, at) != 0 {
			t.Errorf("%+v: expected gates after the bake time of the last wave, got %+v", c, r.Pipeline)
		}
	}
}

func TestMaxFailuresToleratesNoFailedStep(t *testing.T) {
	for step, text := range map[string]string{"drain": "has left a drained", "baseline": `"baseline" failed`, "verify": `"verify" failed`} {
		r := ungated(t, "a b", "c")
		r.MaxFailures, r.UndoOnFailure = 5, true
		r.run("a b", endedIn(step, model.GateFailed, "a")).is(model.PipelineUndoing, text)
	}
}

func TestHostThatIsLostInVerifyPausesAndIsRepeated(t *testing.T) {
	r := ungated(t, "a b", "c")
	r.UndoOnFailure = true
	r.run("a b", endedIn("verify", model.GateInconclusive, "a")).is(model.PipelinePaused, `"verify" is inconclusive`)
	r.act(model.PipelineResume).run("a", Ended{}).run("c", Ended{}).is(model.PipelineSucceeded, "")

	r = ungated(t, "a b", "c")
	e := endedIn("verify", model.GateInconclusive, "a")
	e.Failed, e.TaskFailed = []string{"a", "b"}, []string{"b"}
	r.run("a b", e).is(model.PipelineHalted, "max_failures allows 0")
}

func TestUnhealthyHostStaysSoUntilItPasses(t *testing.T) {
	r := ungated(t, "a b", "c")
	r.MaxFailures = 5
	r.run("a b", endedIn("verify", model.GateFailed, "a")).is(model.PipelineHalted, `"verify" failed`)
	r.act(model.PipelineResume).run("a", endedIn("drain", model.GateFailed, "a")).is(model.PipelineHalted, "has not repaired a.")
	r.act(model.PipelineResume).run("a", Ended{}).run("c", Ended{}).is(model.PipelineSucceeded, "")
	if s := r.Stages[0]; len(s.Unhealthy) > 0 {
		t.Errorf("expected no unhealthy host, got %+v", s)
	}
}

func TestSkipContinuesAWaveThatADrainedHostHasEnded(t *testing.T) {
	r := ungated(t, "a b c", "d")
	e := endedIn("verify", model.GateFailed, "b")
	e.Outcome, e.Aborted, e.Completed = Failed, true, []string{"a"}
	r.run("a b c", e).is(model.PipelineHalted, `"verify" failed`)
	r.act(model.PipelineSkip).run("c", Ended{}).run("d", Ended{}).is(model.PipelineSucceeded, "were skipped: b.")
	if got := Applied(r.Pipeline, r.Stages[0]); !slices.Equal(got, []string{"a", "c"}) || ProgressOf(r.Pipeline).Failed != 1 {
		t.Errorf("expected only b to have failed, got %q and %+v", got, ProgressOf(r.Pipeline))
	}
}

func TestGateWithoutAHostDoesNotWidenTheRollout(t *testing.T) {
	unchecked := Evaluated{Results: []model.GateResult{{Verdict: model.GateUnchecked}}}
	fails := func(hosts string) Ended {
		return Ended{Outcome: HostsFailed, Failed: strings.Fields(hosts), TaskFailed: strings.Fields(hosts)}
	}
	r := newRollout(t, "a", "b", "c d e")
	r.Converges, r.MaxFailures = false, 5
	r.run("a", Ended{}).pass("a", nil).run("b", fails("b")).on(unchecked)
	r.run("c", Ended{}).pass("c", nil).run("d e", Ended{}).pass("d e", nil).is(model.PipelineSucceeded, "")

	r = newRollout(t, "a")
	r.Converges, r.MaxFailures = false, 5
	r.run("a", fails("a")).on(unchecked).is(model.PipelineFailed, "nothing was released")
}
