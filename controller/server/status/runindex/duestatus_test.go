package runindex_test

import (
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
)

func TestHostWithDueHandlerIsNeverInSync(t *testing.T) {
	f := newFixture(t)
	hosts := []string{"web1", "web2"}
	ofJob := func(outcomes map[string]sample.Outcome) sample.Run {
		run := site(hosts, outcomes)
		run.Job = "infra/site"
		return run
	}
	f.run(ofJob(nil))

	// The failure on web1 ends the play before the handlers of web2 run.
	aborted := ofJob(map[string]sample.Outcome{"web1": {Is: record.Failed}, "web2": changed})
	aborted.Lines = []record.Line{&record.Due{Hosts: []string{"web2"}, FollowUps: []record.FollowUp{{Handlers: []string{"reload"}}}}}
	f.run(aborted)
	f.states("after the failed run", model.States{Hosts: 2, Failed: 2})

	check := ofJob(nil)
	check.Check = true
	f.run(check)
	f.states("after a check without differences", model.States{Hosts: 2, InSync: 1, Failed: 1})

	f.run(ofJob(nil))
	f.states("after the next run", model.States{Hosts: 2, InSync: 2})
}
