package dispatch

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/sample"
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

func TestPlanOfAJobThatNeverRanLeavesConfiguredHostsInSync(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		other := sample.Run{Begun: time.Now().Add(-time.Hour), Job: "infra/base", Inventory: "other", Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "motd"}}}
		id, err := sample.Write(string(e.History.Records()), other)
		must(t, err, e.History.Add(t.Context(), id))
		expect := func(name string, want model.HostStatus) {
			t.Helper()
			host, err := e.History.Host(t.Context(), name)
			must(t, err)
			if host.State != want {
				t.Errorf("expected %s to be %s, got %s", name, want, host.State)
			}
		}

		plan := ask(ana, t, e, checkOnly)
		planning := *plan
		planning.Options.PlanFor = 99
		must(t, e.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.UpdateRequest(t.Context(), plan, &planning) }))
		e.ends(t, plan, "C.", "1")
		expect("web1", model.HostInSync)
		expect("web2", model.HostNew)

		e.runs(t, checkOnly, "C.")
		expect("web1", model.HostPending)
	})
}

func TestPendingChangesEndWithTheirCommit(t *testing.T) {
	for keys, checks := range map[string]int{"": 0, remediated: 0, "watch: true, ": 1} {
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
		e, ana, _, push := inGit(t, "converge: true, tags: old")
		e.runs(t, model.Options{}, "cc")
		push("converge: true, tags: new")
		e.runs(t, model.Options{}, "cP")

		e.Executor.System = effectiveListings{e.Executor.System}
		q, err := e.Requests.Rollbacks().RollBack(ana, "infra", "site", "", requests.RollbackOptions{}, "")
		must(t, err)
		plan := *q
		plan.Options.Check = true
		must(t, e.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.UpdateRequest(t.Context(), q, &plan) }))
		e.ends(t, &plan, ".c", "1")
		e.expectStatus(t, model.HostPending)

		_, err = e.Reconciler.Pass(t.Context())
		must(t, err)
		if n := storetest.Value[int](t, e.DB, "SELECT count(*) FROM requests WHERE reason LIKE '%no longer on the%'"); n > 0 {
			t.Errorf("expected no check of the commit that is being replaced, got %d", n)
		}
	})
}

func TestRequestThatCannotRunCannotBeApproved(t *testing.T) {
	for change, want := range map[string]string{
		"UPDATE people SET role = 'viewer' WHERE name = 'ana'": "requires the role operator",
		"UPDATE people SET removed = 1 WHERE name = 'ana'":     "no longer has access",
	} {
		storetest.Simulate(t, func(t *testing.T) {
			e, ana, _ := inDirectory(t, site("approve: leads"))
			q, ben := ask(ana, t, e, model.Options{}), as(t, "ben")
			if !e.Reviews.AwaitsUser(ben, q) {
				t.Fatal("expected the request to await ben")
			}

			storetest.Exec(t, e.DB, change)
			if e.Reviews.AwaitsUser(ben, q) {
				t.Errorf("after %q, the request still awaits ben", change)
			}
			if err := e.Requests.Approve(ben, q.ID, ""); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("after %q: got %v, want a refusal with %q", change, err, want)
			}
			must(t, e.Requests.Reject(ben, q.ID, ""))
		})
	}
}
