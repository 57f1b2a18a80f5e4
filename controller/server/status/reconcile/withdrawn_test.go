package reconcile_test

import (
	"os/exec"
	"slices"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestPendingChangesOfARejectedRevisionEndWithTheNextCommit(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _, push := worktest.InGit(t, "tags: old")
		e.RunWith(t, model.Options{}, "cc")
		push("tags: new")
		e.RunWith(t, model.Options{}, "Pc")
		e.Executor.System = worktest.EffectiveListings{System: e.Executor.System}
		rollback, err := e.Requests.Rollbacks().RollBack(ana, "infra", "site", "", requests.RollbackOptions{}, "")
		must(t, err)
		e.EndWith(t, rollback, "cc", "1")
		e.RunWith(t, worktest.CheckOnly, "P.")
		e.Reconcile(t)
		e.ExpectStatus(t, model.HostPending)

		push("tags: old")
		e.Reconcile(t)
		e.ExpectStatus(t, model.HostUnknown)
	})
}

func TestPendingChangesEndWithTheirCommit(t *testing.T) {
	for keys, checks := range map[string]int{"": 0, worktest.Remediated: 0, "watch: true, ": 1} {
		storetest.Simulate(t, func(t *testing.T) {
			e, ana, _, push := worktest.InGit(t, keys+"tags: old")
			applied := e.Projects.Commit("infra")
			e.RunWith(t, model.Options{}, "cc")
			push(keys + "tags: new")
			e.RunWith(t, worktest.CheckOnly, "P.")
			pass := func() {
				t.Helper()
				_, err := e.Reconciler.Pass(t.Context())
				must(t, err)
			}
			pass()
			e.ExpectStatus(t, model.HostPending)

			reset := exec.CommandContext(t.Context(), "git", "-C", e.Settings.Projects["infra"].Git, "update-ref", "refs/heads/main", applied)
			must(t, reset.Run(), e.Projects.Sync(ana, "infra"))
			pass()
			pass()
			e.ExpectStatus(t, model.HostUnknown)
			open, err := e.DB.OpenRequests(t.Context())
			must(t, err)
			if n := len(slices.DeleteFunc(open, func(q *model.Request) bool { return q.Options.IsComparison() })); n != checks {
				t.Errorf("with %q: expected %d new checks, got %d", keys, checks, n)
			}
		})
	}
}

func TestPlanOfARollbackIsNotOfAWithdrawnCommit(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _, push := worktest.InGit(t, "converge: true, tags: old")
		e.RunWith(t, model.Options{}, "cc")
		push("converge: true, tags: new")
		e.RunWith(t, model.Options{}, "cP")

		e.Executor.System = worktest.EffectiveListings{System: e.Executor.System}
		q, err := e.Requests.Rollbacks().RollBack(ana, "infra", "site", "", requests.RollbackOptions{}, "")
		must(t, err)
		plan := *q
		plan.Options.Check = true
		must(t, e.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.UpdateRequest(t.Context(), q, &plan) }))
		e.EndWith(t, &plan, ".c", "1")
		e.ExpectStatus(t, model.HostPending)

		_, err = e.Reconciler.Pass(t.Context())
		must(t, err)
		if n := storetest.Value[int](t, e.DB, "SELECT count(*) FROM requests WHERE reason LIKE '%no longer on the%'"); n > 0 {
			t.Errorf("expected no check of the commit that is being replaced, got %d", n)
		}
	})
}
