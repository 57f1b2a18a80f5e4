package dispatch

import (
	"slices"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/wire"
)

func TestUndoOfAReplacedRolloutHoldsAndRejectsNothing(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		const keys, hosts = "rollout: {waves: [100%]}", "web1 web2 web3 web4"
		earlier := r.push(keys, "play.yml", "- hosts: all # 1", "inventory/hosts", "web[1:4]\n")
		id := ask(r.ana, t, r.Services, model.Options{}).ID
		r.plan(nil)
		run := r.wave(hosts)
		r.push(keys, "play.yml", "- hosts: all # 2")
		ask(r.ana, t, r.Services, model.Options{})
		r.plan(nil)
		r.wave(hosts)

		must(t, r.Rollouts.Undo(r.ana, id, "", 0, model.UndoChoices{}))
		r.undoWith(run, sample.LeftAlone(run, "web1"), sample.LeftAlone(run, "web2"), sample.LeftAlone(run, "web3"), sample.LeftAlone(run, "web4"))
		p := r.is(id, model.PipelinePartlyUndone, "Left alone")
		if n := pipeline.ProgressOf(p); n.OnlyFailed() != 0 || n.LeftAlone != 4 {
			t.Errorf("expected four hosts that are left alone, got %+v", n)
		}
		r.expectHeld(t, "after the undo")
		r.expectHostStatus("web1", model.HostInSync)
		if got := r.rollBack("").Content.Commit; got != earlier {
			t.Errorf("expected %s to stay a release, got a rollback to %s", earlier, got)
		}
	})
}

func TestUnrelatedCommitKeepsTheHoldOfAFailedGate(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		const keys = "rollout: {waves: [1, 100%], " + gated + "}"
		r.push("", "play.yml", "- hosts: all # good", "ansible.cfg", "# 1", "inventory/hosts", "web1\nweb2\n")
		r.run()
		r.push(keys, "play.yml", "- hosts: all # bad")
		id := ask(r.ana, t, r.Services, model.Options{}).ID
		r.plan(nil)
		r.wave("web1")
		r.verdict = model.GateFailed
		r.wait(10 * time.Minute)
		must(t, r.Rollouts.Act(r.ana, id, model.PipelineCancel, ""))

		r.push(keys, "ansible.cfg", "# 2")
		r.expectHeld(t, "after an unrelated commit", "web1")
		r.push(keys, "play.yml", "- hosts: all # corrected")
		r.expectHeld(t, "after a correction")
	})
}

func TestWaveThatFailedOnAllItsHostsIsShownAsFailed(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := rollingOut(t, "rollout: {waves: [1, 3, 100%], max_failures: 3}")
		r.plan([]string{"db1"})
		r.wave("web1", "web1")
		r.wave("web2")
		r.wave("web3")
		r.wave("web4")
		p := r.is(id, model.PipelineSucceeded, "could not be planned: db1.")
		if first, second := p.Stages[0].ShownState(), p.Stages[1].ShownState(); first != model.StageFailed || second != model.StageSucceeded {
			t.Errorf("expected only the first wave to have failed, got %s and %s", first, second)
		}
	})
}

func TestReversedUndoNoLongerStands(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.push("", "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n")
		original := r.run()
		latest := original
		for _, stands := range []bool{true, false, true} {
			_, err := r.Requests.Undo(r.ana, undoOf(latest), "")
			must(t, err)
			undone := func(host string) *record.Undone {
				return &record.Undone{Run: latest, Host: host, State: record.HostUndone}
			}
			latest = r.recordAs("undo", r.running(), bothHosts, nil, undone("web1"), undone("web2"))

			list, err := r.History.LaterReversals(r.ana, original)
			must(t, err)
			if len(list) != 1 || slices.Equal(list[0].StandingHosts(), bothHosts) != stands {
				t.Fatalf("expected that the undo stands: %t, got %+v", stands, list)
			}
		}
	})
}

func TestCanceledRunIsNotInterrupted(t *testing.T) {
	for _, want := range []record.State{record.StateCancelled, record.StateInterrupted} {
		t.Run(string(want), func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := newReleases(t)
				r.push("", "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n")
				ask(r.ana, t, r.Services, model.Options{})
				q := r.running()
				run, err := sample.Begin(string(r.History.Records()), sample.Run{Begun: *r.now, Job: q.FullName(), Request: q.ID, Hosts: bothHosts})
				must(t, err)
				if want == record.StateCancelled {
					must(t, r.Queue.Cancel(r.ana, q.ID))
				}
				must(t, run.Interrupt())

				for _, when := range []string{"after its end", "after it was indexed again"} {
					must(t, r.History.Add(t.Context(), run.ID()))
					r.settle()
					indexed, err := r.DB.RunOutcomes(t.Context(), run.ID())
					must(t, err)
					if indexed.State != want {
						t.Errorf("%s: expected %s, got %s", when, want, indexed.State)
					}
				}
			})
		})
	}
}

func TestRollbackDoesNotNameWhatAnUndoHasRemoved(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		good := r.release("1")
		create := func(version string) (commit, run string) {
			commit = r.push("", "play.yml", "- hosts: all # "+version)
			ask(r.ana, t, r.Services, model.Options{})
			created := wire.Change{Kind: wire.ChangeFile, Name: "/srv/" + version, After: "directory", Reversal: wire.ReversalExact}
			return commit, r.record(r.running(), bothHosts, nil, &record.Changes{Host: "web1", Changes: []wire.Change{created}})
		}
		_, run := create("2")
		_, err := r.Requests.Undo(r.ana, undoOf(run), "")
		must(t, err)
		r.undo(run, record.HostUndone)
		bad, _ := create("3")

		planned := r.rollBack("").Options.Rollback
		if want := "from " + model.ShortCommit(bad) + " to " + model.ShortCommit(good); planned.Direction() != want || len(planned.Replaces) != 2 {
			t.Errorf("expected a rollback %s that rejects both revisions, got %s, %+v", want, planned.Direction(), planned.Replaces)
		}
		if want := []model.Leftover{{Kind: "file", Name: "/srv/3"}}; !slices.Equal(planned.Leftovers, want) {
			t.Errorf("expected the leftovers %v, got %v", want, planned.Leftovers)
		}
	})
}
