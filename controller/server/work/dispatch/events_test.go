package dispatch

import (
	"maps"
	"slices"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

func TestRevertOfAnUndoneRunEndsItsPendingChanges(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _ := newCanary(t, "", "motd", "bad")
		r.undoLimitedTo("web1", r.history().Hosts["web1"].Run)
		r.expectCanary("after the undo", model.HostPending)
		r.push("", "README", "1")
		r.expectCanary("after an unrelated commit", model.HostPending)
		r.push("", "motd", "good")
		r.expectCanary("after the revert", model.HostUnknown)
	})
}

// showPlanAsPending turns the drift that a plan has found on hosts in sync into pending changes.
// The rig's plans have no digests that would show a change of the project.
func (r *rig) showPlanAsPending() {
	r.t.Helper()
	ctx := r.t.Context()
	job, jobErr := r.DB.JobID(ctx, "infra/site")
	results, err := r.DB.HostResults(ctx, job)
	must(r.t, jobErr, err, r.DB.Update(ctx, func(tx *store.Tx) error {
		return tx.ChangeFactsOf(ctx, job, slices.Collect(maps.Keys(results)), *r.now, func(_ string, f *status.Facts) {
			if f.Last.Found == model.HostDrifted {
				f.Last.Found, f.Last.FromSync = model.HostPending, true
			}
		})
	}))
}

// newWatched returns a job with watch whose runs have had some outcomes on web1, an hour ago.
func newWatched(t *testing.T, outcomes ...byte) *releases {
	t.Helper()
	r := newReleases(t)
	r.push("watch: true", "play.yml", "- hosts: all", "inventory/hosts", "web1\n")
	for _, outcome := range outcomes {
		ask(r.ana, t, r.Services, model.Options{})
		r.end(r.beginOnWeb1(sample.Run{}, outcome))
	}
	*r.now = r.now.Add(time.Hour)
	return r
}

// watches stores what the watch of the job site knows about web1, and lets the reconciler see it.
func (e *Services) watches(t *testing.T, s model.WatchStatus) {
	t.Helper()
	s.Project, s.Job, s.Host, s.Updated = "infra", "site", "web1", e.Reconciler.Now()
	must(t, e.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.PutWatchStatus(t.Context(), &s) }))
	e.reconciles(t)
}

func TestWatchedHostIsUnreachableWhileItIsDown(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e := newWatched(t, record.Changed)
		down := model.WatchStatus{Problem: "The agent is unreachable: timeout.", Unreachable: true}
		e.watches(t, down)
		e.expectStatus(t, model.HostInSync) // it may be rebooting

		*e.now = e.now.Add(time.Minute)
		e.reconciles(t)
		e.expectStatus(t, model.HostUnreachable)
		e.watches(t, model.WatchStatus{})
		e.expectStatus(t, model.HostInSync)
	})
}

func TestHostThatARunHasMissedIsCheckedWhenItsAgentConnects(t *testing.T) {
	for name, connect := range map[string]func(*testing.T, *Services){
		"watched": func(t *testing.T, e *Services) { e.watches(t, model.WatchStatus{}) },
		"enrolled": func(t *testing.T, e *Services) {
			connected := map[string]time.Time{"web1": e.Reconciler.Now()}
			e.Reconciler.Connected = func() map[string]time.Time { return connected }
			e.reconciles(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				e := newWatched(t, record.Changed, record.Unreachable)
				e.reconciles(t)
				e.expectStatus(t, model.HostUnreachable)

				connect(t, e.Services)
				e.expectStatus(t, model.HostUnknown)
				open, err := e.DB.OpenRequests(t.Context())
				if len(open) != 1 || !open[0].Options.Check || err != nil {
					t.Fatalf("expected one check, got %+v, %v", open, err)
				}
				e.end(e.beginOnWeb1(sample.Run{Check: true}, record.OK))
				e.expectStatus(t, model.HostInSync)
			})
		})
	}
}
