package queue

import (
	"testing"

	"volant/controller/server/model"
)

func TestConcurrentOverlap(t *testing.T) {
	on := func(job string, state model.RequestState, enforced bool, hosts ...string) []Neighbor {
		q := &model.Request{ID: 2, State: state, RunSpec: model.RunSpec{Project: "infra", Job: job}, Listing: &model.Listing{Hosts: hosts, Complete: true, Enforced: enforced}}
		return []Neighbor{{q, true, true}}
	}
	beside := on("site", model.RequestRunning, true, "b")
	for name, tt := range map[string]struct {
		running, ahead []Neighbor
		off, waits     bool
	}{
		"disjoint":                    {running: beside},
		"key removed":                 {running: beside, off: true, waits: true},
		"common host":                 {running: on("site", model.RequestRunning, true, "a", "b"), waits: true},
		"unknown hosts":               {running: on("site", model.RequestRunning, true), waits: true},
		"not confined":                {running: on("site", model.RequestRunning, false, "b"), waits: true},
		"earlier on other hosts":      {running: beside, ahead: on("site", model.RequestQueued, false, "b")},
		"earlier on a common host":    {running: beside, ahead: on("site", model.RequestQueued, false, "a", "b"), waits: true},
		"another job would starve":    {running: beside, ahead: on("db", model.RequestQueued, false), waits: true},
		"another job waits elsewhere": {ahead: on("db", model.RequestQueued, false)},
	} {
		q, c := admissible()
		q.Listing, q.Rules.Concurrent = &model.Listing{Hosts: []string{"a"}, Complete: true}, true
		c.Rules.Concurrent, c.Running, c.Ahead = !tt.off, tt.running, tt.ahead
		if got := Admit(q, *c).Wait; (got != "") != tt.waits {
			t.Errorf("%s: got the wait %q, want one: %t", name, got, tt.waits)
		}
	}
}

func TestRunsThatDrainHostsDoNotOverlap(t *testing.T) {
	for drain, waits := range map[string]bool{"": false, "drain.yml": true} {
		batch := func(id int64, host string) *model.Request {
			return &model.Request{ID: id, RunSpec: model.RunSpec{
				Definition: &model.Definition{HealthPlaybooks: model.HealthPlaybooks{Drain: drain}},
				Options:    model.Options{Hosts: []string{host}, Converge: &model.ConvergenceRun{}},
			}}
		}
		c := Conditions{Running: []Neighbor{{Request: batch(1, "web1")}}}
		if got, _ := c.overlap(batch(2, "web2"), false); (got != "") != waits {
			t.Errorf("drain %q: got the wait %q, want one: %t", drain, got, waits)
		}
	}
}

func TestWaitDoesNotClaimThatLimitedRunsShareHosts(t *testing.T) {
	limited := func(id int64, job, host string) *model.Request {
		return &model.Request{ID: id, RunSpec: model.RunSpec{Project: "infra", Job: job, Options: model.Options{Hosts: []string{host}}}}
	}
	c := Conditions{Running: []Neighbor{{Request: limited(1, "site", "db1"), HostsKnown: true, HostsShared: true}}}

	const want = "infra/site is running, possibly on the same hosts."
	if got, _ := c.overlap(limited(2, "patch", "web1"), false); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
