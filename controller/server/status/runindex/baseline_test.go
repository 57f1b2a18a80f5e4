package runindex_test

import (
	"testing"

	"volant/controller/server/model"
	"volant/internal/testkit/sample"
)

func TestChecksOfOtherSlicesDoNotHideABaseline(t *testing.T) {
	f := newFixture(t)
	check := func(host string, outcomes map[string]sample.Outcome) {
		run := site([]string{host}, outcomes)
		run.Check, run.Limit, run.AllHosts = true, host, []string{"web1", "web2"}
		f.run(run)
	}
	check("web1", nil)
	for range 201 { // more than are read at a time
		check("web2", nil)
	}
	check("web1", map[string]sample.Outcome{"web1": changed})
	f.states("after the checks", model.States{Hosts: 2, InSync: 1, Drifted: 1})
}
