package dispatch

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
)

// undoes requests the undo of a run and completes it. It returns the run of the undo.
func (r *rig) undoes(run string, state record.UndoState) string {
	r.t.Helper()
	_, err := r.Requests.Undo(as(r.t, "ana"), undoOf(run), "")
	must(r.t, err)
	return r.stateOf(r.t, r.undo(run, state).ID).Run
}

func TestRolloutIsNotUndoneWhileItsUndoIs(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _, id := rollingOut(t, "rollout: {waves: [1, 100%], on_failure: undo, "+gated+"}")
		expect := func(when string, want model.PipelineSubstatus) {
			t.Helper()
			p := r.is(id, model.PipelineUndone, "")
			if q := r.stateOf(t, id); p.Substatus() != want || q.PipelineSubstatus != want {
				t.Errorf("%s: expected the substatus %q, got %q and %q for the request", when, want, p.Substatus(), q.PipelineSubstatus)
			}
		}
		r.plan(nil)
		wave := r.wave("web1")
		r.verdict = model.GateFailed
		r.wait(10 * time.Minute)
		undo := r.stateOf(t, r.undo(wave, record.HostUndone).ID).Run
		expect("after the undo", "")
		redo := r.undoes(undo, record.HostUndone)
		expect("after the undo of the undo", model.PipelineUndoReversed)
		r.undoes(redo, record.HostUndone)
		expect("after the undo of that", "")
	})
}

func TestRollbackKeepsTheTimeOfAnEarlierRejection(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		r.release("1")
		r.release("2")
		undone := r.history().Released.ID
		r.undoes(r.history().Hosts["web1"].Run, record.HostUndone)
		rejected := r.history().ByID(undone).Requested
		r.release("3")
		latest := r.history().Released.ID

		r.wait(time.Hour)
		rollback := r.rollBack("")
		r.record(r.running(), bothHosts, nil)
		must(t, r.History.StoreRevisions(t.Context(), *r.now))
		for id, want := range map[string]time.Time{undone: rejected, latest: rollback.Requested} {
			if got := r.history().ByID(id); !got.RolledBack || got.Requested.UnixMilli() != want.UnixMilli() {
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
				r := newReleases(t)
				r.release("1")
				released := r.history().Hosts["web1"].Run
				r.release("2")
				run := r.history().Hosts["web1"].Run
				for _, state := range c.undos {
					run = r.undoes(run, state)
				}
				last, err := r.History.JobRuns("infra/site").LastApplied(t.Context(), "web1", r.history().Hosts["web1"].Run, "")
				must(t, err)
				if last.Undone == c.repeats || (c.repeats && last.ID != released) {
					t.Errorf("expected the run %s to be repeatable: %t, got %s, undone: %t", released, c.repeats, last.ID, last.Undone)
				}
			})
		})
	}
}
