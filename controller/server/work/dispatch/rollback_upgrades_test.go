package dispatch

import (
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/wire"
)

func TestRollbackFailsButReleasesIfAnUpgradeStays(t *testing.T) {
	t.Parallel()
	const waves = "rollout: {waves: [100%]}"
	hosts := strings.Fields("web1 web2 web3 web4")
	replaces := func(before, after string) record.Line {
		return &record.Changes{Task: 1, Host: "web1", Changes: []wire.Change{{Kind: wire.ChangePackage, Name: "demo", Before: before, After: after}}}
	}
	empty := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{Hosts: hosts}}

	for name, c := range map[string]struct {
		keys  string
		lines []record.Line // of the rollback's last run
		stays bool
	}{
		"run":                     {"", nil, true},
		"run that downgrades":     {"", []record.Line{replaces("2", "1")}, false},
		"empty plan":              {"plan: true", []record.Line{&record.Plan{Data: empty.Encode()}}, true},
		"rollout":                 {waves, nil, true},
		"rollout that downgrades": {waves, []record.Line{replaces("2", "1")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := newReleases(t)
				good := r.release("1")
				r.push("", "play.yml", "- hosts: all # 2")
				ask(r.ana, t, r.Services, model.Options{})
				r.record(r.running(), hosts, nil, replaces("1", "2"))
				r.push(c.keys, "README", "changed")

				for attempt := range 2 {
					id := r.rollBack(good).ID
					if c.keys == waves {
						r.plan(nil)
					}
					r.record(r.running(), hosts, nil, c.lines...)
					q, err := r.DB.Request(r.ana, id)
					must(t, err)
					failed := q.Cause == model.CauseUpgradesKept && strings.Contains(q.Error, "on web1: demo 2.") && q.Pipeline != model.PipelineSucceeded
					if q.State.Open() || failed != c.stays {
						t.Fatalf("attempt %d: expected failed=%t, got\n%s", attempt, c.stays, r.dump())
					}

					h, err := r.History.Revisions(r.ana, "infra", "site")
					must(t, err)
					if h.Released.Content.Commit != good || h.ReleaseUnfinished || h.Hosts["web1"].Rollout != 0 {
						t.Errorf("attempt %d: expected a complete release of %s, got %+v", attempt, good, h)
					}
				}
			})
		})
	}
}

func TestRollbackCountsTheUpgradesOfACanceledRolloutOfItsOwnRevision(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		commit := r.push("rollout: {waves: [100%]}", "play.yml", "- hosts: all", "inventory/hosts", "web[1:4]\n")
		const hosts = "web1 web2 web3 web4"
		ask(r.ana, t, r.Services, model.Options{})
		r.plan(nil)
		r.wave(hosts)
		r.wait(time.Hour)

		id := ask(r.ana, t, r.Services, model.Options{}).ID
		r.plan(nil)
		upgrade := wire.Change{Kind: wire.ChangePackage, Name: "demo", Before: "1", After: "2"}
		r.record(r.running(), strings.Fields(hosts), []string{"web1"}, &record.Changes{Task: 1, Host: "web1", Changes: []wire.Change{upgrade}})
		must(t, r.Rollouts.Act(r.ana, id, model.PipelineCancel, ""))

		id = r.rollBack(commit).ID
		r.plan(nil)
		r.wave(hosts)
		r.is(id, model.PipelineFailed, "on web1: demo 2.")
	})
}
