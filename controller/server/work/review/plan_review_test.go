package review_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/review"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestApproverSeesTheWavesThatRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "approve: leads, rollout: {waves: [1, {approve: leads}, 100%]}")
		r.Plan(nil)
		shown, why := r.Reviews.Waves(ana, r.StateOf(t, id))
		if len(shown) != 3 {
			t.Fatalf("expected two waves and an approval, got %+v, %q", shown, why)
		}
		must(t, r.Requests.Approve(worktest.As(t, "ben"), id, "", nil))
		for i, s := range r.Is(id, model.PipelineRunning, "").Stages {
			if s.Name != shown[i].Name || !cmp.Equal(s.Hosts, shown[i].Hosts) {
				t.Errorf("stage %d: expected %+v, got %+v", i+1, shown[i], s)
			}
		}
	})
}

func TestApproverSeesWhyARolloutWouldBeRefused(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "approve: leads, rollout: {waves: [1, 100%]}")
		r.Plan([]string{"web4"})
		shown, why := r.Reviews.Waves(ana, r.StateOf(t, id))
		if shown != nil || !strings.Contains(why, "would be refused") || !strings.Contains(why, "web4") {
			t.Errorf("expected the refusal, got %+v, %q", shown, why)
		}
	})
}

func TestWavesFollowTheTopologyOfThePlan(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "approve: leads, rollout: {waves: [{hosts: late}, 100%], by: zone}")
		r.Topology = &plan.Topology{Patterns: map[string]string{"late": "0,3-4"}, Domains: map[string]string{"a": "2,4", "b": "1,3"}}
		r.Plan(nil)
		expect := func(when string) {
			t.Helper()
			shown, why := r.Reviews.WavesOfPlan(ana, r.StateOf(t, r.StateOf(t, id).Options.PlanRequest))
			var got []string
			for _, s := range shown {
				got = append(got, s.Hosts...)
			}
			if len(shown) != 4 || strings.Join(got, " ") != "web4 web3 web2 web1" {
				t.Errorf("%s: expected the pattern first, and a wave for each zone, got %+v, %q", when, shown, why)
			}
		}
		expect("before the approval")
		must(t, r.Requests.Approve(worktest.As(t, "ben"), id, "", nil))
		r.Wave("web4")
		expect("during the rollout")
	})
}

func TestApproverSeesChangingHostsWithoutUndoData(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "approve: leads, plan: true")
		r.Plan(nil, &record.Logins{Hosts: []string{"db1", "web3"}, Login: record.Login{NotUndoable: "undo was off"}})
		want := []review.NoUndoData{{Reason: "undo was off", Hosts: []string{"web3"}}}
		if diff := cmp.Diff(want, r.Reviews.WithoutUndoData(ana, r.StateOf(t, id))); diff != "" {
			t.Errorf("expected only the changing host (-want +got):\n%s", diff)
		}
	})
}
