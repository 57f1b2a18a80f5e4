package dispatch

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
)

func TestDriftAfterARollbackIsFoundAndRepairedWithTheRelease(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		const keys = remediated + "watch: true"
		hosts := []string{"web1", "web2"}
		r := newReleases(t)
		release := func(version string) string {
			commit := r.push(keys, "play.yml", "- hosts: all # "+version, "inventory/hosts", "web1\nweb2\n")
			ask(r.ana, t, r.Services, model.Options{})
			r.record(r.running(), hosts, nil)
			return commit
		}
		expectRun := func(what, commit string, check bool) *model.Request {
			t.Helper()
			q := r.running()
			if q.Content.Commit != commit || q.Options.Check != check || q.Options.Variant() {
				t.Fatalf("%s: expected the commit %s and check mode %v, got %s with %+v", what, commit, check, q.Content.Commit, q.Options)
			}
			return q
		}

		good := release("1")
		release("2")
		r.rollBack("")
		r.record(r.running(), hosts, nil)
		r.push(keys, "README", "This commit still has the rejected change.")

		submitCheck(t, r.Services, "site", "web1")
		r.record(expectRun("the check after a hint", good, true), hosts[:1], nil)
		r.expectHostStatus("web1", model.HostDrifted)

		if q, s := r.remediates(t, r.now); q == nil {
			t.Fatalf("expected a repair, got %+v", s)
		}
		r.record(expectRun("the repair", good, false), hosts[:1], nil)
		r.expectHostStatus("web1", model.HostInSync)
		r.remediates(t, r.now)
		r.record(expectRun("the check after the repair", good, true), hosts[:1], nil)

		*r.now = r.now.Add(time.Hour)
		corrected := r.push(keys, "play.yml", "- hosts: all # 3")
		submitCheck(t, r.Services, "site", "web2")
		expectRun("the check after a correction", corrected, true)
	})
}
