package dispatch

import (
	"testing"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
)

func TestFailureOfOneRequestDoesNotHoldUpOthers(t *testing.T) {
	r, ana, id := rollingOut(t, "rollout: {waves: [100%]}")
	r.plan(nil)
	r.wave("web1 web2 web3 web4", "web1")
	r.is(id, model.PipelineHalted, "")
	storetest.Exec(t, r.DB, "UPDATE pipelines SET version = version + 1")
	storetest.Exec(t, r.DB, "UPDATE pipeline_stages SET body = 'damaged'")
	check := ask(ana, t, r.Services, checkOnly)
	if _, err := r.Rollouts.Pass(t.Context()); err == nil {
		t.Error("expected the pass to report the damaged pipeline")
	}
	must(t, r.Queue.settle(t.Context()))
	r.expect(t, check.ID, model.RequestRunning, "")
}
