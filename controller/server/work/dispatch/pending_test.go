package dispatch

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/pipeline/promgate"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

// ends ends the oldest run with an outcome for each of its hosts, given as in "web1:offline web2".
// Hosts without one are changed.
func (r *rig) ends(outcomes string, lines ...record.Line) {
	r.t.Helper()
	r.settle()
	running, err := r.DB.RunningRequests(r.t.Context())
	running = slices.DeleteFunc(running, func(q *model.Request) bool { return q.Delegated })
	if err != nil || len(running) == 0 {
		r.t.Fatalf("expected a run, got %v\n%s", err, r.dump())
	}
	q, results := slices.MinFunc(running, func(a, b *model.Request) int { return cmp.Compare(a.ID, b.ID) }), map[string]sample.Outcome{}
	var hosts []string
	for field := range strings.FieldsSeq(outcomes) {
		host, outcome, _ := strings.Cut(field, ":")
		hosts = append(hosts, host)
		results[host] = map[string]sample.Outcome{
			"": {Is: record.Changed}, "failed": {Is: record.Failed}, "lost": {Is: record.Unreachable}, "offline": {Is: record.Unreachable, Offline: true},
		}[outcome]
	}
	if q.Options.Parent != nil && !slices.Equal(hosts, q.Options.Hosts) {
		r.t.Fatalf("expected a run on %q, got one on %q", hosts, q.Options.Hosts)
	}
	*r.now = r.now.Add(time.Second)
	id, err := sample.Write(string(r.History.Records()), sample.Run{
		Begun: *r.now, Job: q.FullName(), Request: q.ID, Check: q.Options.Check, Hosts: hosts, Limit: strings.Join(q.Options.Hosts, ","), Lines: lines,
		Tasks: []sample.Task{{Name: "Write", On: func(host string) sample.Outcome { return results[host] }}},
	})
	must(r.t, err, r.History.Add(r.t.Context(), id))
	r.settle()
}

// converging starts the job with converge and more keys. Its plan would change web1 to web4, and has not reached web5.
func converging(t *testing.T, keys string) (_ *rig, id int64) {
	t.Helper()
	r, _, id := rollingOut(t, "converge: true, "+keys)
	if strings.Contains(keys, "slices") { // they depend on whether a play has serial
		r.Executor.System = listing{r.Executor.System, map[string]string{"site.yml": "web1"}, t.Context().Done()}
	}
	r.Rollouts.Reachable = func(_ context.Context, q *model.Request) ([]string, error) { return q.Options.Hosts, nil }
	p := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}}
	p.Report.Hosts, p.Report.Pending = strings.Fields("web1 web2 web3 web4"), []string{"web5"}
	p.Report.Entries = []plan.Entry{{Class: plan.ClassChange, Task: plan.Task{ID: "1"}, Hosts: p.Report.Hosts}}
	r.ends("web1 web2 web3 web4 web5:offline", &record.Plan{Data: p.Encode()})
	return r, id
}

func TestOfflineCanaryIsReplaced(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, id := converging(t, "rollout: {waves: [1, {approve: leads}, 100%], "+gated+"}")
		var judged []string
		r.Rollouts.Evaluate = func(_ context.Context, _ promgate.Config, _ string, g model.Gate, hosts []string, _, _ time.Time) model.GateResult {
			judged = append(judged, strings.Join(hosts, " "))
			return model.GateResult{Gate: g, Verdict: model.GatePassed}
		}
		for _, wave := range []string{"web1:offline", "web2"} {
			r.ends(wave)
			r.wait(10 * time.Minute)
			r.is(id, model.PipelineAwaitingApproval, "")
			must(t, r.Rollouts.Act(as(t, "ben"), id, model.PipelineApprove, ""))
		}
		r.ends("web3:offline web4")
		r.wait(10 * time.Minute)
		r.is(id, model.PipelineSucceeded, "web1, web3, web5")
		if want := []string{"web2", "web4"}; !slices.Equal(judged, want) {
			t.Errorf("expected gates on %q, got them on %q", want, judged)
		}
		r.expectRevisions("after the rollout", "released [web2 web4]")
	})
}

func TestRolloutThatReachesNoHostReleasesNothing(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, id := converging(t, "rollout: {waves: [2, 100%], "+gated+"}")
		r.ends("web1:offline web2:offline")
		r.ends("web3:offline web4:offline")
		r.is(id, model.PipelineFailed, "nothing was released")
		r.expectRelease("after the rollout", 0)
		r.expectNote(id, "did not release")
	})
}

func TestHostThatIsLostInItsWaveStaysFailed(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, id := converging(t, "rollout: {waves: [2, 100%]}")
		for _, wave := range []string{"web1:lost web2:offline", "web1:offline"} {
			r.ends(wave)
			r.is(id, model.PipelineHalted, "failed on web1.")
			must(t, r.Rollouts.Act(as(t, "carla"), id, model.PipelineResume, ""))
		}
		r.ends("web1")
		r.record(r.running(), []string{"web3"}, nil) // web4 has left the inventory
		r.is(id, model.PipelineSucceeded, "web2, web4, web5")
		r.expectRelease("after the rollout", id)
	})
}

func TestHostsThatAreLostDuringTheBakeTimeHaveFailed(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, id := converging(t, "rollout: {waves: [2, 100%], bake: 1m, max_failures: 1}")
		r.Rollouts.Reachable = func(_ context.Context, q *model.Request) ([]string, error) { return q.Options.Hosts[1:], nil }
		r.ends("web1 web2")
		r.wait(time.Minute)
		r.ends("web3 web4")
		r.wait(time.Minute)
		r.is(id, model.PipelineHalted, "Lost during the bake time: web3.")
		r.expectHeld(t, "after the gate", "web2", "web3", "web4")
		r.expectRelease("after the gate", 0)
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
			r, _, id := rollingOut(t, "converge: true, "+c.keys)
			r.ends(c.outcomes)
			if !c.releases {
				id = 0
			}
			r.expectRelease(c.keys+", "+c.outcomes, id)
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
			r, _, id := rollingOut(t, "converge: true")
			r.ends(outcomes)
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
			r.ends("web1:offline web3:offline")
			r.ends(second)
			r.is(id, want, "web1")
		}
	})
}
