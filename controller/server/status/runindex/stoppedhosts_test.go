package runindex_test

import (
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestHostStoppedByAnotherHostHasItsRevisionInPart(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r := worktest.NewReleases(t)
		r.Push("", "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\nweb3\nweb4\n")
		worktest.Ask(r.Ana, t, r.Server, model.Options{})
		q := r.Running()

		*r.Clock = r.Clock.Add(time.Second)
		outcomes := map[string]sample.Outcome{"web3": {Is: record.Failed}}
		id, err := sample.Write(string(r.History.Records()), sample.Run{
			Begun: *r.Clock, Job: q.FullName(), Request: q.ID, Hosts: sample.Names("web", 4), Unfinished: []string{"web2", "web4"},
			Lines: []record.Line{&record.Due{Hosts: []string{"web4"}, FollowUps: []record.FollowUp{{Handlers: []string{"reload"}}}}},
			Tasks: []sample.Task{{Name: "Write", On: func(host string) sample.Outcome { return outcomes[host] }}},
		})
		must(t, err, r.History.Add(t.Context(), id))
		r.Settle()

		history, err := r.History.Revisions(t.Context(), "infra", "site")
		must(t, err)
		for host, want := range map[string]bool{"web1": false, "web2": true, "web3": true, "web4": true} {
			if got := history.Hosts[host].Incomplete; got != want {
				t.Errorf("%s: expected Incomplete to be %t, got %t", host, want, got)
			}
		}
	})
}
