package runindex_test

import (
	"slices"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// undoes requests the undo of a run and completes it. It returns the run of the undo.
func undoes(r *worktest.Rig, run string, state record.UndoState) string {
	r.T.Helper()
	_, err := r.Requests.Undo(worktest.As(r.T, "ana"), worktest.UndoOf(run), "")
	must(r.T, err)
	return r.StateOf(r.T, r.Undo(run, state).ID).Run
}

func TestRolloutIsNotUndoneWhileItsUndoIs(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := worktest.RollingOut(t, "rollout: {waves: [1, 100%], on_failure: undo, "+worktest.Gated+"}")
		expect := func(when string, want model.PipelineSubstatus) {
			t.Helper()
			p := r.Is(id, model.PipelineUndone, "")
			if q := r.StateOf(t, id); p.Substatus() != want || q.PipelineSubstatus != want {
				t.Errorf("%s: expected the substatus %q, got %q and %q for the request", when, want, p.Substatus(), q.PipelineSubstatus)
			}
		}
		r.Plan(nil)
		wave := r.Wave("web1")
		r.Verdict = model.GateFailed
		r.Wait(10 * time.Minute)
		undo := r.StateOf(t, r.Undo(wave, record.HostUndone).ID).Run
		expect("after the undo", "")
		redo := undoes(r, undo, record.HostUndone)
		expect("after the undo of the undo", model.PipelineUndoReversed)
		undoes(r, redo, record.HostUndone)
		expect("after the undo of that", "")
	})
}

func TestRollbackKeepsTheTimeOfAnEarlierRejection(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Release("1")
		r.Release("2")
		undone := r.Revisions().Released.ID
		undoes(r.Rig, r.Revisions().Hosts["web1"].Run, record.HostUndone)
		rejected := r.Revisions().ByID(undone).Requested
		r.Release("3")
		latest := r.Revisions().Released.ID

		r.Wait(time.Hour)
		rollback := r.RollBack("")
		r.Record(r.Running(), worktest.BothHosts, nil)
		must(t, r.History.StoreRevisions(t.Context(), *r.Clock))
		for id, want := range map[string]time.Time{undone: rejected, latest: rollback.Requested} {
			if got := r.Revisions().ByID(id); !got.RolledBack || got.Requested.UnixMilli() != want.UnixMilli() {
				t.Errorf("expected a rolled-back revision with the time %v, got %+v", want, got)
			}
		}
	})
}

func TestOnlyACompleteUndoReturnsToTheRunThatARepairRepeats(t *testing.T) {
	for name, c := range map[string]struct {
		undos   []record.UndoState // each of the run before it
		repeats bool
	}{
		"undone":        {[]record.UndoState{record.HostUndone}, true},
		"partly undone": {[]record.UndoState{record.HostPartlyUndone}, false},
		"undo reversed": {[]record.UndoState{record.HostUndone, record.HostUndone}, false},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := worktest.NewReleases(t)
				r.Release("1")
				released := r.Revisions().Hosts["web1"].Run
				r.Release("2")
				run := r.Revisions().Hosts["web1"].Run
				for _, state := range c.undos {
					run = undoes(r.Rig, run, state)
				}
				last, err := r.History.JobRuns("infra/site").LastApplied(t.Context(), "web1", r.Revisions().Hosts["web1"].Run, "")
				must(t, err)
				if last.Undone == c.repeats || (c.repeats && last.ID != released) {
					t.Errorf("expected the run %s to be repeatable: %t, got %s, undone: %t", released, c.repeats, last.ID, last.Undone)
				}
			})
		})
	}
}

func TestReversedUndoNoLongerStands(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Push("", "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n")
		original := r.RunJob()
		latest := original
		for _, stands := range []bool{true, false, true} {
			_, err := r.Requests.Undo(r.Ana, worktest.UndoOf(latest), "")
			must(t, err)
			undone := func(host string) *record.Undone {
				return &record.Undone{Run: latest, Host: host, State: record.HostUndone}
			}
			latest = r.RecordAs("undo", r.Running(), worktest.BothHosts, nil, undone("web1"), undone("web2"))

			list, err := r.History.LaterReversals(r.Ana, original)
			must(t, err)
			if len(list) != 1 || slices.Equal(list[0].StandingHosts(), worktest.BothHosts) != stands {
				t.Fatalf("expected that the undo stands: %t, got %+v", stands, list)
			}
		}
	})
}
