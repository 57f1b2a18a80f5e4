package dispatch

import (
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

func TestPlanKeepsASkippedFailureUntilAUserAcknowledgesIt(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		r := newReleases(t)
		hosts := []string{"web1", "web2"}
		r.release("1")
		ask(r.ana, t, r.Services, model.Options{})
		r.record(r.running(), hosts, hosts)
		r.push("plan: true")

		planNothing := func() {
			*r.now = r.now.Add(time.Minute)
			ask(r.ana, t, r.Services, model.Options{})
			q := r.running()
			empty := &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{"site.yml"}}, Report: plan.Report{Hosts: hosts}}
			id, err := sample.Write(string(r.History.Records()), sample.Run{
				Begun: *r.now, Job: q.FullName(), Request: q.ID, Check: true, Hosts: hosts, Lines: []record.Line{&record.Plan{Data: empty.Encode()}},
				Tasks: []sample.Task{{Name: "Write", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Skipped} }}},
			})
			must(t, err, r.History.Add(t.Context(), id))
			r.settle()
		}
		planNothing()
		r.expectHostStatus("web1", model.HostFailed)

		mark := &model.Mark{At: *r.now, Key: model.FindingKey{State: model.HostFailed, Job: "infra/site", Task: "Write", Hosts: hosts[:1]}}
		must(t, r.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.AddMark(t.Context(), mark) }))
		planNothing()
		r.expectHostStatus("web1", model.HostInSync)
		r.expectHostStatus("web2", model.HostFailed)
	})
}
