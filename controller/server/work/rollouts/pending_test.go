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
	"volant/controller/server/work/pipeline/promgate"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// converging starts the job with converge and more keys. Its plan would change web1 to web4,
// and has not reached web5.
func converging(t *testing.T, keys string) (_ *worktest.Rig, id int64) {
	t.Helper()
	r, _, id := worktest.RollingOut(t, "converge: true, "+keys)
	if strings.Contains(keys, "slices") { // they depend on whether a play has serial
		r.Executor.System = worktest.Listing{System: r.Executor.System, Hosts: map[string]string{"site.yml": "web1"}, End: t.Context().Done()}
	}
	r.Rollouts.Reachable = func(_ context.Context, q *model.Request) ([]string, error) { return q.Options.Hosts, nil }
	p := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}}
	p.Report.Hosts, p.Report.Pending = strings.Fields("web1 web2 web3 web4"), []string{"web5"}
	p.Report.Entries = []plan.Entry{{Class: plan.ClassChange, Task: plan.Task{ID: "1"}, Hosts: p.Report.Hosts}}
	r.EndOldest("web1 web2 web3 web4 web5:offline", &record.Plan{Data: p.Encode()})
	return r, id
}

func TestOfflineCanaryIsReplaced(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, id := converging(t, "rollout: {waves: [1, {approve: leads}, 100%], "+worktest.Gated+"}")
		var judged []string
		r.Rollouts.Evaluate = func(_ context.Context, _ promgate.Config, _ string, g model.Gate, hosts []string, _, _ time.Time) model.GateResult {
			judged = append(judged, strings.Join(hosts, " "))
			return model.GateResult{Gate: g, Verdict: model.GatePassed}
		}
		for _, wave := range []string{"web1:offline", "web2"} {
			r.EndOldest(wave)
			r.Wait(10 * time.Minute)
			r.Is(id, model.PipelineAwaitingApproval, "")
			must(t, r.Rollouts.Act(worktest.As(t, "ben"), id, model.PipelineApprove, ""))
		}
		r.EndOldest("web3:offline web4")
		r.Wait(10 * time.Minute)
		r.Is(id, model.PipelineSucceeded, "web1, web3, web5")
		if want := []string{"web2", "web4"}; !slices.Equal(judged, want) {
			t.Errorf("expected gates on %q, got them on %q", want, judged)
		}
		r.ExpectRevisions("after the rollout", "released [web2 web4]")
	})
}

func TestRolloutThatReachesNoHostReleasesNothing(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, id := converging(t, "rollout: {waves: [2, 100%], "+worktest.Gated+"}")
		r.EndOldest("web1:offline web2:offline")
		r.EndOldest("web3:offline web4:offline")
		r.Is(id, model.PipelineFailed, "nothing was released")
		r.ExpectRelease("after the rollout", 0)
		r.ExpectNote(id, "did not release")
	})
}

func TestHostThatIsLostInItsWaveStaysFailed(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, id := converging(t, "rollout: {waves: [2, 100%]}")
		for _, wave := range []string{"web1:lost web2:offline", "web1:offline"} {
			r.EndOldest(wave)
			r.Is(id, model.PipelineHalted, "failed on web1.")
			must(t, r.Rollouts.Act(worktest.As(t, "carla"), id, model.PipelineResume, ""))
		}
		r.EndOldest("web1")
		r.Record(r.Running(), []string{"web3"}, nil) // web4 has left the inventory
		r.Is(id, model.PipelineSucceeded, "web2, web4, web5")
		r.ExpectRelease("after the rollout", id)
	})
}

func TestHostsThatAreLostDuringTheBakeTimeHaveFailed(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, id := converging(t, "rollout: {waves: [2, 100%], bake: 1m, max_failures: 1}")
		r.Rollouts.Reachable = func(_ context.Context, q *model.Request) ([]string, error) { return q.Options.Hosts[1:], nil }
		r.EndOldest("web1 web2")
		r.Wait(time.Minute)
		r.EndOldest("web3 web4")
		r.Wait(time.Minute)
		r.Is(id, model.PipelineHalted, "Lost during the bake time: web3.")
		r.ExpectHeld(t, "after the gate", "web2", "web3", "web4")
		r.ExpectRelease("after the gate", 0)
	})
}

func TestOfflineHostsDoNotPreventTheReleaseOfARun(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		for _, c := range []struct {
			keys, outcomes string
			releases       bool
		}{
			{"forks: 5", "web1 web2:offline", true},
			{"forks: 5", "web1 web2:lost", false},
			{"forks: 5", "web1:offline web2:offline", false},
			{"forks: 5", "localhost web1:offline", false},
			{"max_failures: 1", "web1 web2:failed web3:offline", true},
			{"max_failures: 1", "web1:failed web2:offline", false},
			{"max_failures: 25%", "web1 web2:failed web3:offline web4:offline", false},
		} {
			r, _, id := worktest.RollingOut(t, "converge: true, "+c.keys)
			r.EndOldest(c.outcomes)
			if !c.releases {
				id = 0
			}
			r.ExpectRelease(c.keys+", "+c.outcomes, id)
		}
	})
}

func TestStatusOfARunFollowsFromTheHostsThatAreNotPending(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		for outcomes, want := range map[string]record.State{
			"web1 web2:offline":             record.StateChanged,
			"web1 web2:lost web3:offline":   record.StateSomeUnreachable,
			"web1 web2:failed web3:offline": record.StateSomeFailed,
			"web1:offline web2:offline":     record.StateFailed,
			"localhost web1:offline":        record.StateFailed,
		} {
			r, _, id := worktest.RollingOut(t, "converge: true")
			r.EndOldest(outcomes)
			p, err := r.DB.RequestProgress(t.Context(), id)
			must(t, err)
			if record.State(p.RunState) != want || p.Unreachable == 0 {
				t.Errorf("%s: expected the state %q and unreachable hosts, got %+v", outcomes, want, p)
			}
		}
	})
}

func TestOfflineHostsDoNotFailSlices(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		for second, want := range map[string]model.PipelineState{"web2 web4:offline": model.PipelineSucceeded, "web2:offline web4:offline": model.PipelineFailed} {
			r, id := converging(t, "plan: true, slices: 2, max_failures: 1")
			r.EndOldest("web1:offline web3:offline")
			r.EndOldest(second)
			r.Is(id, want, "web1")
		}
	})
}
