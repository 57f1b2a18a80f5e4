package dispatch

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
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

// watches stores what the watch of the job site knows about web1, and lets the reconciler see it.
func (e *Services) watches(t *testing.T, s model.WatchStatus) {
	t.Helper()
	s.Project, s.Job, s.Host, s.Updated = "infra", "site", "web1", e.Reconciler.Now()
	must(t, e.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.PutWatchStatus(t.Context(), &s) }))
	e.reconciles(t)
}

func TestWatchedHostIsUnreachableWhileItIsDown(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, _, now, _ := inGit(t, "watch: true")
		down := model.WatchStatus{Problem: "The agent is unreachable: timeout.", Unreachable: true}
		e.runs(t, model.Options{}, "cc")
		*now = now.Add(time.Hour)
		e.watches(t, down)
		e.expectStatus(t, model.HostInSync) // it may be rebooting

		*now = now.Add(time.Minute)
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
				e, _, now, _ := inGit(t, "watch: true")
				e.runs(t, model.Options{}, "cc")
				e.runs(t, model.Options{}, "uc")
				*now = now.Add(time.Hour)
				e.reconciles(t)
				e.expectStatus(t, model.HostUnreachable)

				connect(t, e)
				e.expectStatus(t, model.HostUnknown)
				open, err := e.DB.OpenRequests(t.Context())
				if len(open) != 1 || !open[0].Options.Check || err != nil {
					t.Fatalf("expected one check, got %+v, %v", open, err)
				}
				e.ends(t, open[0], ".", "1")
				e.expectStatus(t, model.HostInSync)
			})
		})
	}
}
