package requests_test

import (
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/requests"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestRerunNeedsTheRequestOfThatRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		q := worktest.Ask(ana, t, e, model.Options{Limit: "web1"})
		const id = "20260103-020000-abcd"
		r := record.New(record.Run{ID: id, Begun: *now, Command: "playbook", Job: "infra/site", Request: q.ID}, &record.Secrets{})
		must(t, r.Open(string(e.History.Records())), r.Close(0, nil, nil, ""), e.History.Add(ana, id))
		for run, repeats := range map[string]bool{id: true, "20260104-020000-abcd": false, "": false} {
			storetest.Exec(t, e.DB, "UPDATE requests SET state = 'over', run = $1", run)
			if _, o, err := e.Requests.Rerun(ana, id, requests.All, nil); (err == nil && o.Limit == "web1") != repeats {
				t.Errorf("request of the run %q: expected a rerun: %t, got %+v, %v", run, repeats, o, err)
			}
		}
	})
}
