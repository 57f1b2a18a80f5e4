package dispatch

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

func TestHostThatOnlyItsFailedAttemptChangedCountsAsChanged(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, id := rollingOut(t, "rollout: {waves: [2, 100%]}")
		// attempt ends a run of two tasks. Each host has the outcomes of both.
		attempt := func(outcomes map[string][2]byte) {
			q := r.running()
			task := func(name string, n int) sample.Task {
				return sample.Task{Name: name, On: func(host string) sample.Outcome { return sample.Outcome{Is: outcomes[host][n]} }}
			}
			*r.now = r.now.Add(time.Second)
			run, err := sample.Write(string(r.History.Records()), sample.Run{
				Begun: *r.now, Job: q.FullName(), Request: q.ID, Hosts: q.Options.Hosts, Tasks: []sample.Task{task("Upgrade", 0), task("Verify", 1)},
			})
			must(t, err, r.History.Add(t.Context(), run))
			r.settle()
		}

		r.plan(nil)
		attempt(map[string][2]byte{"web1": {record.Changed, record.Failed}, "web2": {record.OK, record.Failed}})
		must(t, r.Rollouts.Act(ana, id, model.PipelineResume, ""))
		r.settle()
		attempt(map[string][2]byte{"web1": {record.OK, record.OK}, "web2": {record.OK, record.OK}})
		r.wave("web3 web4")

		results, err := r.Rollouts.PipelineResults(ana, r.is(id, model.PipelineSucceeded, ""))
		must(t, err)
		if c := results.Counts; c.OK != 1 || c.Changed != 3 || results.Changed != 3 {
			t.Errorf("expected 1 ok and 3 changed hosts, got %+v", results)
		}
	})
}
