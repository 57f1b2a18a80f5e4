package dispatch

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/review"
	"volant/internal/testkit/storetest"
)

func TestApproverSeesTheWavesThatRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := rollingOut(t, "approve: leads, rollout: {waves: [1, {approve: leads}, 100%]}")
		r.plan(nil)
		shown, why := r.Reviews.Waves(ana, r.stateOf(t, id))
		if len(shown) != 3 {
			t.Fatalf("expected two waves and an approval, got %+v, %q", shown, why)
		}
		must(t, r.Requests.Approve(as(t, "ben"), id, ""))
		for i, s := range r.is(id, model.PipelineRunning, "").Stages {
			if s.Name != shown[i].Name || !cmp.Equal(s.Hosts, shown[i].Hosts) {
				t.Errorf("stage %d: expected %+v, got %+v", i+1, shown[i], s)
			}
		}
	})
}

func TestApproverSeesWhyARolloutWouldBeRefused(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := rollingOut(t, "approve: leads, rollout: {waves: [1, 100%]}")
		r.plan([]string{"web4"})
		shown, why := r.Reviews.Waves(ana, r.stateOf(t, id))
		if shown != nil || !strings.Contains(why, "would be refused") || !strings.Contains(why, "web4") {
			t.Errorf("expected the refusal, got %+v, %q", shown, why)
		}
	})
}

func TestWavesNeedTheFailureDomains(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := rollingOut(t, "approve: leads, rollout: {waves: [100%], by: zone}")
		r.plan(nil)
		q := r.stateOf(t, id)
		shown, why := r.Reviews.Waves(ana, q)
		if shown != nil || !strings.Contains(why, "have not been listed") {
			t.Errorf("expected no waves without the domains, got %+v, %q", shown, why)
		}
		q.Listing.Domains = map[string][]string{"web1": {"b"}, "web2": {"a"}, "web3": {"b"}, "web4": {"a"}}
		shown, why = r.Reviews.Waves(ana, q)
		if len(shown) != 2 || !cmp.Equal(shown[0].Hosts, []string{"web2", "web4"}) {
			t.Errorf("expected a wave for each zone, got %+v, %q", shown, why)
		}
	})
}

func TestApproverSeesChangingHostsWithoutUndoData(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := rollingOut(t, "approve: leads, plan: true")
		r.plan(nil, &record.Logins{Hosts: []string{"db1", "web3"}, Login: record.Login{NotUndoable: "undo was off"}})
		want := []review.NoUndoData{{Reason: "undo was off", Hosts: []string{"web3"}}}
		if diff := cmp.Diff(want, r.Reviews.WithoutUndoData(ana, r.stateOf(t, id))); diff != "" {
			t.Errorf("expected only the changing host (-want +got):\n%s", diff)
		}
	})
}
