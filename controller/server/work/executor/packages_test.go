package executor_test

import (
	"os/exec"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
	"volant/internal/transaction"
)

func TestRepairGetsTheVersionsOfTheRunThatItRepeats(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now, _ := worktest.InGit(t, "converge: true")
		q := worktest.Ask(ana, t, e, model.Options{})
		fixed := &record.Packages{Task: "1", Platform: "debian", Versions: []transaction.Change{{Name: "demo", New: "2.5"}}}
		id, err := sample.Write(string(e.History.Records()), sample.Run{Begun: *now, Job: q.FullName(), Hosts: []string{"web1"}, Lines: []record.Line{fixed}})
		must(t, err)

		for run, wantVersions := range map[string]bool{id: true, "20200101-000000-0001": false} {
			files := &osuser.Files{}
			repair := requests.RepetitionOf(q, run, model.ByRemediation, "", "web1")
			must(t, e.Executor.PassPackageVersions(t.Context(), repair, &exec.Cmd{}, files))
			if got := strings.Join(files.Texts, ""); strings.Contains(got, "2.5") != wantVersions {
				t.Errorf("repeating run %s: expected versions=%t, got %q", run, wantVersions, got)
			}
		}
	})
}

func TestOnlyNewHostsMayGetUntestedVersions(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now, _ := worktest.InGit(t, "converge: {exact_packages: true}")
		q := worktest.Ask(ana, t, e, model.Options{})
		fixed := &record.Packages{Task: "1", Platform: "debian", Versions: []transaction.Change{{Name: "demo", New: "2.5"}}}
		run, err := sample.Write(string(e.History.Records()), sample.Run{Begun: *now, Job: q.FullName(), Hosts: []string{"web1"}, Lines: []record.Line{fixed}})
		must(t, err)
		release := func(o model.Options) int64 {
			added := &model.Request{RunSpec: q.RunSpec, State: model.RequestFinished, Requested: *now, Attempt: 1}
			added.Options = o
			must(t, e.DB.Update(ana, func(tx *store.Tx) error { return tx.AddRequest(ana, added) }))
			linked := *added
			linked.Run = run
			must(t, e.DB.Update(ana, func(tx *store.Tx) error { return tx.UpdateRequest(ana, added, &linked) }))
			return added.ID
		}
		strict := release(model.Options{Plan: &model.PlanRef{}})
		q.Definition.Converge.ExactPackages = false
		lenient := release(model.Options{Plan: &model.PlanRef{}})
		rollback := model.Options{Rollback: &model.Rollback{Release: strict}}
		converge := func(release int64, isNew bool) model.Options {
			return model.Options{Converge: &model.ConvergenceRun{Release: release, New: isNew}}
		}

		for name, c := range map[string]struct {
			options model.Options
			want    string
		}{
			"exact_packages":          {converge(strict, true), `,"new_hosts":true}`},
			"a new host":              {converge(lenient, true), `,"new_hosts":true,"lenient":true}`},
			"a known host":            {converge(lenient, false), `}`},
			"a rollback without plan": {rollback, `,"no_upgrades":true}`},
			"a host that missed it":   {converge(release(rollback), false), `,"no_upgrades":true}`},
		} {
			files := &osuser.Files{}
			must(t, e.Executor.PassPackageVersions(t.Context(), model.RunSpec{Options: c.options}, &exec.Cmd{}, files))
			if got := strings.Join(files.Texts, ""); !strings.HasSuffix(got, `"2.5"}]}]`+c.want) {
				t.Errorf("%s: expected version 2.5 and %s, got %q", name, c.want, got)
			}
		}
	})
}
