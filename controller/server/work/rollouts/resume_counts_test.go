package rollouts_test

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestHostThatOnlyItsFailedAttemptChangedCountsAsChanged(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := worktest.RollingOut(t, "rollout: {waves: [2, 100%]}")
		// attempt ends a run of two tasks. Each host has the outcomes of both.
		attempt := func(outcomes map[string][2]byte) {
			q := r.Running()
			task := func(name string, n int) sample.Task {
				return sample.Task{Name: name, On: func(host string) sample.Outcome { return sample.Outcome{Is: outcomes[host][n]} }}
			}
			*r.Clock = r.Clock.Add(time.Second)
			run, err := sample.Write(string(r.History.Records()), sample.Run{
				Begun: *r.Clock, Job: q.FullName(), Request: q.ID, Hosts: q.Options.Hosts, Tasks: []sample.Task{task("Upgrade", 0), task("Verify", 1)},
			})
			must(t, err, r.History.Add(t.Context(), run))
			r.Settle()
		}

		r.Plan(nil)
		attempt(map[string][2]byte{"web1": {record.Changed, record.Failed}, "web2": {record.OK, record.Failed}})
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		r.Settle()
		attempt(map[string][2]byte{"web1": {record.OK, record.OK}, "web2": {record.OK, record.OK}})
		r.Wave("web3 web4")

		results, err := r.Rollouts.PipelineResults(ana, r.Is(id, model.PipelineSucceeded, ""))
		must(t, err)
		if c := results.Counts; c.OK != 1 || c.Changed != 3 || results.Changed != 3 {
			t.Errorf("expected 1 ok and 3 changed hosts, got %+v", results)
		}
	})
}
