package requests_test

import (
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/locktest"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestRequestOfAnotherRefHasTheLockOfThatRef(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		g := gittest.New(t)
		const jobs = "jobs: {site: {playbook: site.yml, launch: [ref], approve: leads}}\n"
		g.Commit(jobs)
		g.Git("checkout", "-q", "-b", "locked")
		digest := locktest.Write(t, g.Dir, "2.16.14")
		g.Git("add", ".")
		g.Commit(jobs)
		e, ana, _ := worktest.New(t, settings.Project{Git: g.Dir, Branch: "main", LaunchRefs: []settings.RefPattern{"*"}})
		must(t, e.Projects.Sync(ana, "infra"))
		if q := worktest.Ask(ana, t, e, model.Options{}); strings.Contains(q.Encode(), "lock") {
			t.Errorf("expected no key without a lock, so that digests stay the same: %s", q.Encode())
		}
		q := worktest.Ask(ana, t, e, model.Options{Ref: "locked"})
		if q.Content.Lock != digest {
			t.Errorf("expected the lock %s, got %+v", digest, q.Content)
		}
		must(t, e.Requests.Approve(worktest.As(t, "ben"), q.ID, q.Digest(), nil))
	})
}
