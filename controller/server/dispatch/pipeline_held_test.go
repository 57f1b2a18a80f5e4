package dispatch

import (
	"testing"

	"volant/controller/record"
	"volant/controller/server/model"
)

func TestWaveOfHeldHostsNeedsNoUndo(t *testing.T) {
	r, ana, id := rollingOut(t, "rollout: {waves: [1, 2, 100%], on_failure: undo}")
	r.plan(nil)
	must(t, r.Rollouts.Act(ana, r.running().Options.Parent.Pipeline, model.PipelinePause, ""))
	first := r.wave("web1")
	hold, err := r.Holds.NewHold(ana, r.Projects.Get("infra"), &model.Hold{Project: "infra", Job: "site", Hosts: []string{"web2"}, Run: first})
	must(t, err)
	must(t, r.DB.Update(ana, hold))
	must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
	last := r.wave("web3 web4", "web3")
	r.undo(last, record.HostUndone)
	r.undo(first, record.HostUndone)
	r.is(id, model.PipelineUndone, "")
}
