package rollouts_test

import (
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestUndoOfAReplacedRolloutHoldsAndRejectsNothing(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		const keys, hosts = "rollout: {waves: [100%]}", "web1 web2 web3 web4"
		earlier := r.Push(keys, "play.yml", "- hosts: all # 1", "inventory/hosts", "web[1:4]\n")
		id := worktest.Ask(r.Ana, t, r.Server, model.Options{}).ID
		r.Plan(nil)
		run := r.Wave(hosts)
		r.Push(keys, "play.yml", "- hosts: all # 2")
		worktest.Ask(r.Ana, t, r.Server, model.Options{})
		r.Plan(nil)
		r.Wave(hosts)

		must(t, r.Rollouts.Undo(r.Ana, id, "", 0, model.UndoChoices{}))
		undoWith(r.Rig, run, sample.LeftAlone(run, "web1"), sample.LeftAlone(run, "web2"), sample.LeftAlone(run, "web3"), sample.LeftAlone(run, "web4"))
		p := r.Is(id, model.PipelinePartlyUndone, "Left alone")
		if n := pipeline.ProgressOf(p); n.OnlyFailed() != 0 || n.LeftAlone != 4 {
			t.Errorf("expected four hosts that are left alone, got %+v", n)
		}
		r.ExpectHeld(t, "after the undo")
		r.ExpectHostStatus("web1", model.HostInSync)
		if got := r.RollBack("").Content.Commit; got != earlier {
			t.Errorf("expected %s to stay a release, got a rollback to %s", earlier, got)
		}
	})
}

func TestWaveThatFailedOnAllItsHostsIsShownAsFailed(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := worktest.RollingOut(t, "rollout: {waves: [1, 3, 100%], max_failures: 3}")
		r.Plan([]string{"db1"})
		r.Wave("web1", "web1")
		r.Wave("web2")
		r.Wave("web3")
		r.Wave("web4")
		p := r.Is(id, model.PipelineSucceeded, "could not be planned: db1.")
		if first, second := p.Stages[0].ShownState(), p.Stages[1].ShownState(); first != model.StageFailed || second != model.StageSucceeded {
			t.Errorf("expected only the first wave to have failed, got %s and %s", first, second)
		}
	})
}
