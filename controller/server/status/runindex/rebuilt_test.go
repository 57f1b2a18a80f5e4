package runindex_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
)

func TestOnlyRunsSinceARebuildAreBaselines(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	hosts := []string{"web1"}
	f.run(site(hosts, nil))
	job, err := f.db.JobID(ctx, "infra/site.yml")
	if err != nil {
		t.Fatal(err)
	}
	results, err := f.db.HostResults(ctx, job)
	if err != nil {
		t.Fatal(err)
	}
	err = f.db.Update(ctx, func(tx *store.Tx) error {
		host := results["web1"].Host
		setErr := tx.SetMachine(ctx, job, host, "old")
		_, err := tx.ReplaceMachine(ctx, host, "old", "new", f.next.Add(time.Second))
		return errors.Join(setErr, err)
	})
	if err != nil {
		t.Fatal(err)
	}

	check := site(hosts, map[string]sample.Outcome{"web1": changed})
	check.Check = true
	f.run(check)
	f.states("before a run on the new machine", model.States{Hosts: 1, New: 1})

	f.run(site(hosts, nil))
	f.run(check)
	f.states("after a run on the new machine", model.States{Hosts: 1, Drifted: 1})
}

func TestOtherJobsLearnOfAnotherMachine(t *testing.T) {
	f := newFixture(t)
	runOn := func(job, machine string) {
		run := site([]string{"web1"}, nil)
		run.Job = job
		run.Lines = []record.Line{&record.Reads{Machines: map[string]string{"web1": strings.Repeat(machine, 16)}}}
		f.run(run)
	}

	runOn("infra/base", "a")
	runOn("infra/web", "a")
	runOn("other/web", "b")
	f.states("after a run of another project", model.States{Hosts: 1, InSync: 1})

	runOn("infra/tools", "c")
	f.states("after the first run of a job on another machine", model.States{Hosts: 1, Unknown: 1})

	runOn("infra/base", "c")
	f.states("after a run that proves the rebuild", model.States{Hosts: 1, New: 1})

	runOn("infra/web", "c")
	f.states("after all jobs have run", model.States{Hosts: 1, InSync: 1})
	if statuses, err := f.db.DriftedAndFailed(t.Context(), "web1"); len(statuses) > 0 || err != nil {
		t.Errorf("expected no drift and no failure, got %v, %v", statuses, err)
	}
}

func TestOvertakenRunStillReportsAnotherMachine(t *testing.T) {
	for name, c := range map[string]struct {
		earlier, later string // the machine that each run has found, if any
		want           model.States
	}{
		"only the earlier run has found it": {"b", "", model.States{Hosts: 1, Unknown: 1}},
		"only the later run has found it":   {"a", "b", model.States{Hosts: 1, New: 1}},
		"both have found it":                {"b", "b", model.States{Hosts: 1, New: 1}},
		"the machine is the same":           {"a", "", model.States{Hosts: 1, InSync: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			first := f.next
			runAt := func(after time.Duration, job, machine string) {
				run := site([]string{"web1"}, nil)
				run.Job = job
				run.Lines = []record.Line{&record.Reads{Machines: map[string]string{"web1": strings.Repeat(machine, 16)}}}
				f.next = first.Add(after)
				f.run(run)
			}

			runAt(0, "infra/base", "a")
			runAt(time.Minute, "infra/web", "a")
			runAt(3*time.Minute, "infra/web", c.later)
			runAt(2*time.Minute, "infra/web", c.earlier)
			f.states("after the earlier run has ended last", c.want)
		})
	}
}
