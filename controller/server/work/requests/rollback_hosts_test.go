package requests_test

import (
	"slices"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// releaseOn commits files, and runs the job on some hosts.
func releaseOn(r *worktest.Releases, hosts string, files ...string) {
	r.T.Helper()
	r.Push("", append(files, "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n", "selected", hosts)...)
	worktest.Ask(r.Ana, r.T, r.Server, model.Options{})
	r.Record(r.Running(), strings.Fields(hosts), nil)
}

func TestHostThatOnlyTheReplacedRevisionSelectedKeepsItUntilItsHoldEnds(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		releaseOn(r, "web1")
		releaseOn(r, "web1 web2")
		r.Push("", "selected", "web1")
		worktest.Ask(r.Ana, t, r.Server, model.Options{Check: true}) // after it, the job no longer includes web2
		r.Record(r.Running(), []string{"web1"}, nil)

		q := r.RollBack("")
		if got := q.Options.Rollback.Unselected; !slices.Equal(got, []string{"web2"}) {
			t.Errorf("expected the rollback to name web2, got %q", got)
		}
		r.Record(r.Running(), []string{"web1"}, nil)
		must(t, r.History.StoreRevisions(t.Context(), *r.Clock))
		r.ExpectRevisions("after the rollback", "released [web1], rejected [web2]")
		host, err := r.History.Host(r.Ana, "web2")
		must(t, err)
		if host.State != model.HostPending || host.Departed {
			t.Errorf("expected web2 to have pending changes, got %+v", host.HostLine)
		}
		if rows, err := r.History.Convergences(r.Ana, "infra", "", "web2"); len(rows) != 1 || rows[0].State != model.ConvergencePending {
			t.Errorf("expected web2 among the pending hosts, got %+v, %v", rows, err)
		}

		r.Push("", "play.yml", "- hosts: all # corrected")
		r.Settle()
		r.ExpectHeld(t, "after a commit", "web2")
		holds, err := r.DB.Holds(t.Context(), "infra", "site")
		must(t, err)
		must(t, r.Holds.Release(r.Ana, holds[0].ID, nil))
		r.ExpectRevisions("after the hold", "released [web1], rejected []")
	})
}

func TestRollbackToAnotherAddressIsRefused(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		releaseOn(r, "web1 web2", "address", "h6")
		releaseOn(r, "web1 web2", "address", "h7")
		refusesRollback(r, "", "for web1, it would have another ansible_host")

		r.Push("rollout: {waves: [1, 100%], on_failure: rollback}", "address", "h8")
		rollout := worktest.Ask(r.Ana, t, r.Server, model.Options{}).ID
		r.Plan(nil)
		r.Settle()
		r.Expect(t, rollout, model.RequestFailed, "another ansible_host for web1")
	})
}
