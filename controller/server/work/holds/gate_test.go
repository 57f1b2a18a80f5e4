package holds_test

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestUnrelatedCommitKeepsTheHoldOfAFailedGate(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		const keys = "rollout: {waves: [1, 100%], " + worktest.Gated + "}"
		r.Push("", "play.yml", "- hosts: all # good", "ansible.cfg", "# 1", "inventory/hosts", "web1\nweb2\n")
		r.RunJob()
		r.Push(keys, "play.yml", "- hosts: all # bad")
		id := worktest.Ask(r.Ana, t, r.Server, model.Options{}).ID
		r.Plan(nil)
		r.Wave("web1")
		r.Verdict = model.GateFailed
		r.Wait(10 * time.Minute)
		must(t, r.Rollouts.Act(r.Ana, id, model.PipelineCancel, ""))

		r.Push(keys, "ansible.cfg", "# 2")
		r.ExpectHeld(t, "after an unrelated commit", "web1")
		r.Push(keys, "play.yml", "- hosts: all # corrected")
		r.ExpectHeld(t, "after a correction")
	})
}

func TestFailedGateHoldsItsHostsUntilItPassesOrIsSkipped(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		for _, action := range []model.PipelineAction{model.PipelineResume, model.PipelineSkip} {
			r, id := worktest.FailedGate(t)
			r.Verdict = model.GatePassed
			must(t, r.Rollouts.Act(worktest.As(t, "carla"), id, action, "The probe was wrong."))
			r.Settle()
			r.ExpectHeld(t, "after "+string(action))
			r.ExpectStatus(t, model.HostInSync)
			r.Wave("web3 web4")
			r.Wait(10 * time.Minute)
			r.Is(id, model.PipelineSucceeded, "")
			r.ExpectRevisions("after the rollout", "released [web1 web2 web3 web4]")
		}
	})
}
