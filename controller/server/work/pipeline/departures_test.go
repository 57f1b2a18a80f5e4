package pipeline

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"volant/controller/server/model"
)

// rollout applies events to a gated rollout of a job with converge.
type rollout struct {
	*model.Pipeline
	t *testing.T
}

// newRollout has a wave for each list of hosts.
func newRollout(t *testing.T, waves ...string) *rollout {
	r := &rollout{&model.Pipeline{Kind: model.PipelineRollout, State: model.PipelineRunning, Gated: true, Converges: true}, t}
	var stages []model.Stage
	for _, hosts := range waves {
		stages = append(stages, model.Stage{Kind: model.StageWave, Name: "Wave", Hosts: strings.Fields(hosts)})
	}
	return r.on(Prepared{Stages: stages})
}

func (r *rollout) on(e Event) *rollout {
	r.t.Helper()
	before, _ := json.Marshal(r.Pipeline)
	next, ok := Next(r.Pipeline, e, start)
	if after, _ := json.Marshal(r.Pipeline); !ok || string(after) != string(before) {
		r.t.Fatalf("expected %+v to apply, without modifying its argument %s", e, before)
	}
	r.Pipeline = next
	return r
}

// run expects a stage on some hosts to be due, and ends it.
func (r *rollout) run(hosts string, e Ended) *rollout {
	r.t.Helper()
	e.Stage = Due(r.Pipeline)
	if e.Stage < 0 || strings.Join(Hosts(r.Stages[e.Stage]), " ") != hosts {
		r.t.Fatalf("expected a stage on %s to be due, got %+v", hosts, r.Pipeline)
	}
	return r.on(Started{Stage: e.Stage, Request: int64(e.Stage + 1)}).on(e)
}

// pass expects the gates to judge some hosts after some departures, and passes them.
func (r *rollout) pass(judged string, d Departures) *rollout {
	r.t.Helper()
	if got := strings.Join(Judged(WithDepartures(r.Pipeline, d), Current(r.Pipeline)), " "); got != judged {
		r.t.Fatalf("expected the gates to judge %q, got %q", judged, got)
	}
	e := Evaluated{Departed: d}
	if judged != "" {
		e.Results = []model.GateResult{{Verdict: model.GatePassed}}
	}
	return r.on(e)
}

func (r *rollout) act(action model.PipelineAction) *rollout {
	r.t.Helper()
	return r.on(Action{Action: action, User: "ana"})
}

func (r *rollout) is(state model.PipelineState, text string) *rollout {
	r.t.Helper()
	if r.State != state || !strings.Contains(r.Message, text) {
		r.t.Fatalf("expected %s and %q, got %s and %q", state, text, r.State, r.Message)
	}
	return r
}

func TestHostThatIsBackIsJudged(t *testing.T) {
	r := newRollout(t, "a", "b c d")
	r.run("a", Ended{}).pass("", Departures{0: {"a"}})
	r.run("b", Ended{}).pass("a b", Departures{0: nil})
	r.run("c d", Ended{}).pass("c d", nil).is(model.PipelineSucceeded, "")
}

func TestLostHostThatIsBackGetsItsWaveAgain(t *testing.T) {
	r := newRollout(t, "a b", "c")
	r.run("a b", Ended{Outcome: HostsFailed, Failed: []string{"a"}, Departed: Departures{0: {"a"}}}).pass("b", nil)
	r.run("c", Ended{}).pass("c", Departures{0: nil}).is(model.PipelineHalted, "are back: a.")
	r.act(model.PipelineResume).run("a", Ended{}).pass("a b", nil).pass("c", nil).is(model.PipelineSucceeded, "")
}

func TestLastWaveWithoutHostsNeedsEvidenceFromEarlierOnes(t *testing.T) {
	r := newRollout(t, "a b", "c")
	r.run("a b", Ended{}).pass("a b", nil).run("c", Ended{})
	if _, ok := Next(r.Pipeline, Evaluated{Departed: Departures{1: {"c"}}}, start); ok {
		t.Error("expected that the wave cannot pass without results")
	}
	r.pass("a b", Departures{1: {"c"}}).is(model.PipelineSucceeded, "have left: c.")
}

func TestRolloutInWhichNoHostStayedReleasesNothing(t *testing.T) {
	for _, converges := range []bool{true, false} {
		r := newRollout(t, "a")
		r.Converges = converges
		r.run("a", Ended{}).pass("", Departures{0: {"a"}}).is(model.PipelineFailed, "any host that stayed, so nothing was released")
	}
}

func TestOnlyAMajorityOfDeparturesHalts(t *testing.T) {
	for left, want := range map[string]model.PipelineState{"a": model.PipelineRunning, "a b": model.PipelineRunning, "a b c": model.PipelineHalted} {
		r := newRollout(t, "a b c d", "e")
		r.UndoOnFailure = true
		stayed := strings.TrimPrefix("a b c d", left+" ")
		r.run("a b c d", Ended{}).pass(stayed, Departures{0: strings.Fields(left)}).is(want, "")
	}
}

func TestTaskFailureOutlastsItsHost(t *testing.T) {
	a, left := []string{"a"}, Departures{0: {"a"}}
	r := newRollout(t, "a b", "c")
	r.run("a b", Ended{Outcome: HostsFailed, Failed: a, TaskFailed: a, Departed: left}).is(model.PipelineHalted, "1 failed host")
	r.act(model.PipelineResume).run("a", Ended{Outcome: HostsFailed, Failed: a, Departed: left}).is(model.PipelineHalted, "1 failed host")
	r.act(model.PipelineResume).run("a", Ended{Pending: a, Departed: left}).is(model.PipelineHalted, "An earlier attempt failed on a")
}

func TestFailedGateOutlastsItsHost(t *testing.T) {
	failure := model.GateResult{
		Gate: model.Gate{Query: "errors", Max: new(1.0)}, Verdict: model.GateFailed, Values: []model.HostValue{{Host: "a", Value: 2}, {Host: "b"}},
	}
	halted := func() *rollout {
		return newRollout(t, "a b c", "d").run("a b c", Ended{}).on(Evaluated{Results: []model.GateResult{failure}}).act(model.PipelineResume)
	}
	halted().pass("a c", Departures{0: {"b"}}).is(model.PipelineRunning, "")

	r := halted().pass("a b c", Departures{0: {"a"}}).is(model.PipelineHalted, "have left since: a.")
	if !slices.ContainsFunc(r.Stages[0].Gates, isFailure) {
		t.Errorf("expected the failure to stay, got %+v", r.Stages[0].Gates)
	}
	r.act(model.PipelineSkip).run("d", Ended{})
}

func TestDepartureThatEndsThePlayUndoesNothing(t *testing.T) {
	r := newRollout(t, "a b c")
	r.UndoOnFailure = true
	r.run("a b c", Ended{Outcome: Failed, Aborted: true, Failed: []string{"a"}, Departed: Departures{0: {"a"}}})
	r.is(model.PipelineHalted, "a departure ended the play").act(model.PipelineResume).run("b c", Ended{})
}

func TestUndoOfAReleaseIsCompleteOnlyAfterItIsVerified(t *testing.T) {
	undone := func() *rollout {
		r := newRollout(t, "a").run("a", Ended{}).pass("a", nil).act(model.PipelineUndo)
		r.on(Surveyed{Runs: []LaterRun{{Request: 9, Hosts: []string{"b"}}}})
		return r.run("b", Ended{}).run("a", Ended{}).is(model.PipelineUndoing, "")
	}
	undone().on(Surveyed{}).is(model.PipelineUndone, "All changes were undone.")
	undone().act(model.PipelineCancel).is(model.PipelinePartlyUndone, "may still have it")

	r := undone().on(Surveyed{Runs: []LaterRun{{Request: 10, Hosts: []string{"c"}}}})
	r.is(model.PipelinePartlyUndone, "still have the revision from later runs: c.")
	r.act(model.PipelineUndo).on(Surveyed{Runs: []LaterRun{{Request: 10, Hosts: []string{"c"}}}})
	r.run("c", Ended{}).on(Surveyed{}).is(model.PipelineUndone, "")
}

func TestPartlyUndoneHostIsNotSaidToHaveTheRevision(t *testing.T) {
	later := Surveyed{Runs: []LaterRun{{Request: 9, Hosts: []string{"b"}}}, Others: []string{"c"}}
	r := newRollout(t, "a").run("a", Ended{}).pass("a", nil).act(model.PipelineUndo).on(later)
	r.run("b", Ended{Outcome: HostsFailed, Failed: []string{"b"}, PartlyUndone: []string{"b"}}).run("a", Ended{}).on(later)
	r.is(model.PipelinePartlyUndone, "still have the revision from later runs: c. These hosts may keep a part of the revision from later runs: b.")
}

func TestStoredRollbackOpensWhole(t *testing.T) {
	stored, err := os.ReadFile("testdata/rollback-1.json")
	var p model.Pipeline
	if err == nil {
		err = json.Unmarshal(stored, &p)
	}
	if err != nil {
		t.Fatal(err)
	}
	if again, _ := json.MarshalIndent(p, "", " "); string(again) != strings.TrimSpace(string(stored)) {
		t.Errorf("expected the stored pipeline to keep all its fields, got %s", again)
	}
	(&rollout{&p, t}).run("a b c d", Ended{Departed: Departures{2: {"a", "b"}}}).is(model.PipelineRolledBack, "request 7 was applied to c, d.")
}

func TestNewHostOfAWaveIsRolledBackInsteadOfUndone(t *testing.T) {
	r := newRollout(t, "a b").run("a b", Ended{}).pass("a b", nil).act(model.PipelineUndo)
	r.on(Surveyed{New: []string{"b"}, Release: 7}).run("a", Ended{}).run("b", Ended{})
	r.on(Surveyed{}).is(model.PipelineUndone, "request 7 was applied to b.")
}

func TestNewHostOfAnUnfinishedRolloutIsRolledBack(t *testing.T) {
	for _, automatic := range []bool{false, true} {
		r := newRollout(t, "a b", "c")
		r.New = []string{"b", "c"}
		r.Previous = 7
		r.UndoOnFailure = automatic
		r.run("a b", Ended{Outcome: HostsFailed, Failed: []string{"a"}})
		if !automatic {
			r.act(model.PipelineUndo)
		}
		r.on(Surveyed{New: FirstConfigured(r.Pipeline), Release: 7}).run("a", Ended{})
		r.run("b", Ended{Outcome: HostsFailed, Failed: []string{"b"}}).is(model.PipelinePartlyUndone, "Rollback of new hosts is incomplete.")

		r.act(model.PipelineUndo)
		r.on(Surveyed{New: FirstConfigured(r.Pipeline), Release: 7}).run("b", Ended{})
		r.is(model.PipelineUndone, "request 7 was applied to b.")
	}
}

func TestNextHostReplacesACanaryWhoseFailureIsTolerated(t *testing.T) {
	failure := func(host string) Ended {
		return Ended{Outcome: HostsFailed, Failed: []string{host}, TaskFailed: []string{host}}
	}
	tolerant := func(gated bool) *rollout {
		r := newRollout(t, "a", "b c d")
		r.Gated, r.Converges, r.MaxFailures = gated, false, 1
		return r.run("a", failure("a"))
	}

	tolerant(false).run("b", failure("b")).is(model.PipelineHalted, "max_failures allows 1")
	tolerant(false).run("b", Ended{}).run("c d", Ended{}).is(model.PipelineSucceeded, "1 host failed")
	tolerant(true).pass("a", nil).run("b", Ended{}).pass("b", nil).run("c d", Ended{})
}

func TestSubstitutesReplaceDepartedCanaries(t *testing.T) {
	r := newRollout(t, "web1", "balancer db web2 web3")
	r.Stages[0].Substitutes = []string{"web2", "web3"}
	r.run("web1", Ended{}).pass("", Departures{0: {"web1"}}).run("web2", Ended{}).pass("web2", nil).run("balancer db web3", Ended{})
}

func TestRolloutThatFailsOnEveryHostReleasesNothing(t *testing.T) {
	r := newRollout(t, "a", "b")
	r.Gated, r.Converges, r.MaxFailures = false, false, 5
	for _, host := range []string{"a", "b"} {
		r.run(host, Ended{Outcome: HostsFailed, Failed: []string{host}, TaskFailed: []string{host}})
	}
	r.is(model.PipelineFailed, "has not succeeded on any host")
}
