package requests_test

import (
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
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
				r := worktest.NewReleases(t)
				good := r.Release("1")
				r.Push("", "play.yml", "- hosts: all # 2")
				worktest.Ask(r.Ana, t, r.Server, model.Options{})
				r.Record(r.Running(), hosts, nil, replaces("1", "2"))
				r.Push(c.keys, "README", "changed")

				for attempt := range 2 {
					id := r.RollBack(good).ID
					if c.keys == waves {
						r.Plan(nil)
					}
					r.Record(r.Running(), hosts, nil, c.lines...)
					q, err := r.DB.Request(r.Ana, id)
					must(t, err)
					failed := q.Cause == model.CauseUpgradesKept && strings.Contains(q.Error, "on web1: demo 2.") && q.Pipeline != model.PipelineSucceeded
					if q.State.Open() || failed != c.stays {
						t.Fatalf("attempt %d: expected failed=%t, got\n%s", attempt, c.stays, r.Dump())
					}

					h, err := r.History.Revisions(r.Ana, "infra", "site")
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
		r := worktest.NewReleases(t)
		commit := r.Push("rollout: {waves: [100%]}", "play.yml", "- hosts: all", "inventory/hosts", "web[1:4]\n")
		const hosts = "web1 web2 web3 web4"
		worktest.Ask(r.Ana, t, r.Server, model.Options{})
		r.Plan(nil)
		r.Wave(hosts)
		r.Wait(time.Hour)

		id := worktest.Ask(r.Ana, t, r.Server, model.Options{}).ID
		r.Plan(nil)
		upgrade := wire.Change{Kind: wire.ChangePackage, Name: "demo", Before: "1", After: "2"}
		r.Record(r.Running(), strings.Fields(hosts), []string{"web1"}, &record.Changes{Task: 1, Host: "web1", Changes: []wire.Change{upgrade}})
		must(t, r.Rollouts.Act(r.Ana, id, model.PipelineCancel, ""))

		id = r.RollBack(commit).ID
		r.Plan(nil)
		r.Wave(hosts)
		r.Is(id, model.PipelineFailed, "on web1: demo 2.")
	})
}
