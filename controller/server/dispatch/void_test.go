package dispatch

import (
	"os/exec"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/store"
	"volant/internal/testkit/storetest"
)

func TestVoidRequestIsClosedWithTheReason(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: leads}\n")
		q := ask(ana, t, e, model.Options{})
		compareWith := func(playbook string) {
			e.edit(t, "site.yml", playbook)
			time.Sleep(voidInterval) // simulated; the next comparison is then due
			steps(t, e)
		}
		steps(t, e)

		compareWith("[]")
		compareWith("- hosts: all\n")
		compareWith("[]")
		e.expect(t, q.ID, model.RequestAwaitingApproval, "")
		compareWith("[]")
		e.expect(t, q.ID, model.RequestCanceled, `Request it again. The most recent change is to "site.yml"`)
	})
}

func TestPlanOfAJobThatNeverRanGivesHostsNoStatus(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		plan := ask(ana, t, e, checkOnly)
		planning := *plan
		planning.Options.PlanFor = 99
		must(t, e.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.UpdateRequest(t.Context(), plan, &planning) }))
		e.ends(t, plan, "C.", "1")
		fleet, err := e.History.Fleet(t.Context(), "")
		must(t, err)
		if n := *fleet.Of(model.HostNew); n > 0 || len(fleet.Findings) > 0 {
			t.Errorf("expected no new host and no finding, got %d and %d", n, len(fleet.Findings))
		}

		e.runs(t, checkOnly, "C.")
		e.expectStatus(t, model.HostNew)
	})
}

func TestPendingChangesEndWithTheirCommit(t *testing.T) {
	for keys, checks := range map[string]int{"": 0, remediated: 1} {
		storetest.Simulate(t, func(t *testing.T) {
			e, ana, _, push := inGit(t, keys+"tags: old")
			applied := e.Projects.Commit("infra")
			e.runs(t, model.Options{}, "cc")
			push(keys + "tags: new")
			e.runs(t, checkOnly, "P.")
			pass := func() {
				t.Helper()
				_, err := e.Reconciler.Pass(t.Context())
				must(t, err)
			}
			pass()
			e.expectStatus(t, model.HostPending)

			reset := exec.CommandContext(t.Context(), "git", "-C", e.Settings.Projects["infra"].Git, "update-ref", "refs/heads/main", applied)
			must(t, reset.Run(), e.Projects.Sync(ana, "infra"))
			pass()
			pass()
			e.expectStatus(t, model.HostUnknown)
			if n := storetest.Value[int](t, e.DB, "SELECT count(*) FROM requests WHERE reason LIKE '%no longer on the%'"); n != checks {
				t.Errorf("with %q: expected %d new checks, got %d", keys, checks, n)
			}
		})
	}
}
