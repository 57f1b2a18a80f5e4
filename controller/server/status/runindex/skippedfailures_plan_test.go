package runindex_test

import (
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestPlanKeepsASkippedFailureUntilAUserAcknowledgesIt(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		hosts := []string{"web1", "web2"}
		r.Release("1")
		worktest.Ask(r.Ana, t, r.Server, model.Options{})
		r.Record(r.Running(), hosts, hosts)
		r.Push("plan: true")

		planNothing := func() {
			*r.Clock = r.Clock.Add(time.Minute)
			worktest.Ask(r.Ana, t, r.Server, model.Options{})
			q := r.Running()
			empty := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{Hosts: hosts}}
			id, err := sample.Write(string(r.History.Records()), sample.Run{
				Begun: *r.Clock, Job: q.FullName(), Request: q.ID, Check: true, Hosts: hosts, Lines: []record.Line{&record.Plan{Data: empty.Encode()}},
				Tasks: []sample.Task{{Name: "Write", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Skipped} }}},
			})
			must(t, err, r.History.Add(t.Context(), id))
			r.Settle()
		}
		planNothing()
		r.ExpectHostStatus("web1", model.HostFailed)

		mark := &model.Mark{At: *r.Clock, Key: model.FindingKey{State: model.HostFailed, Job: "infra/site", Task: "Write", Hosts: hosts[:1]}}
		must(t, r.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.AddMark(t.Context(), mark) }))
		planNothing()
		r.ExpectHostStatus("web1", model.HostInSync)
		r.ExpectHostStatus("web2", model.HostFailed)
	})
}
