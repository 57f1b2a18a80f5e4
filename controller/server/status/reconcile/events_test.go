package reconcile_test

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestRevertOfAnUndoneRunEndsItsPendingChanges(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _ := newCanary(t, "", "motd", "bad")
		r.UndoLimitedTo("web1", r.Revisions().Hosts["web1"].Run)
		expectCanary(r, "after the undo", model.HostPending)
		r.Push("", "README", "1")
		expectCanary(r, "after an unrelated commit", model.HostPending)
		r.Push("", "motd", "good")
		expectCanary(r, "after the revert", model.HostUnknown)
	})
}

// newWatched returns a job with watch whose runs have had some outcomes on web1, an hour ago.
func newWatched(t *testing.T, outcomes ...byte) *worktest.Releases {
	t.Helper()
	r := worktest.NewReleases(t)
	r.Push("watch: true", "play.yml", "- hosts: all", "inventory/hosts", "web1\n")
	for _, outcome := range outcomes {
		worktest.Ask(r.Ana, t, r.Server, model.Options{})
		r.EndRecord(r.BeginOnWeb1(sample.Run{}, outcome))
	}
	*r.Clock = r.Clock.Add(time.Hour)
	return r
}

// watches stores what the watch of the job site knows about web1, and lets the reconciler see it.
func watches(e *worktest.Server, t *testing.T, s model.WatchStatus) {
	t.Helper()
	s.Project, s.Job, s.Host, s.Updated = "infra", "site", "web1", e.Reconciler.Now()
	must(t, e.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.PutWatchStatus(t.Context(), &s) }))
	e.Reconcile(t)
}

func TestWatchedHostIsUnreachableWhileItIsDown(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e := newWatched(t, record.Changed)
		down := model.WatchStatus{Problem: "The agent is unreachable: timeout.", Unreachable: true}
		watches(e.Server, t, down)
		e.ExpectStatus(t, model.HostInSync) // it may be rebooting

		*e.Clock = e.Clock.Add(time.Minute)
		e.Reconcile(t)
		e.ExpectStatus(t, model.HostUnreachable)
		watches(e.Server, t, model.WatchStatus{})
		e.ExpectStatus(t, model.HostInSync)
	})
}

func TestHostThatARunHasMissedIsCheckedWhenItsAgentConnects(t *testing.T) {
	for name, connect := range map[string]func(*testing.T, *worktest.Server){
		"watched": func(t *testing.T, e *worktest.Server) { watches(e, t, model.WatchStatus{}) },
		"enrolled": func(t *testing.T, e *worktest.Server) {
			connected := map[string]time.Time{"web1": e.Reconciler.Now()}
			e.Reconciler.Connected = func() map[string]time.Time { return connected }
			e.Reconcile(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				e := newWatched(t, record.Changed, record.Unreachable)
				e.Reconcile(t)
				e.ExpectStatus(t, model.HostUnreachable)

				connect(t, e.Server)
				e.ExpectStatus(t, model.HostUnknown)
				open, err := e.DB.OpenRequests(t.Context())
				if len(open) != 1 || !open[0].Options.Check || err != nil {
					t.Fatalf("expected one check, got %+v, %v", open, err)
				}
				e.EndRecord(e.BeginOnWeb1(sample.Run{Check: true}, record.OK))
				e.ExpectStatus(t, model.HostInSync)
			})
		})
	}
}
