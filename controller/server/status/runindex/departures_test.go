package runindex_test

import (
	"errors"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
)

func TestExpiredAndReplacedHostsLeaveTheirResultsBehind(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	update := func(do func(*store.Tx) error) {
		t.Helper()
		if err := f.db.Update(ctx, do); err != nil {
			t.Fatal(err)
		}
		f.Changes.Add()
	}
	enroll := func(tx *store.Tx, name, agent string) error {
		return tx.AddEnrolledHost(ctx, model.EnrolledHost{Name: name, Agent: []byte(agent), Seen: f.next.Add(time.Second), Ephemeral: time.Minute})
	}
	update(func(tx *store.Tx) error { return errors.Join(enroll(tx, "web1", "a"), enroll(tx, "web2", "b")) })
	ends := map[string]sample.Outcome{"web1": lost, "web2": failed}
	f.run(site(four, ends))
	f.states("at first", model.States{Hosts: 4, InSync: 2, Failed: 1, Unreachable: 1})

	update(func(tx *store.Tx) error { return tx.ExpireHost(ctx, "web1", f.next, f.next.Add(90*time.Second)) })
	f.states("after web1 has expired", model.States{Hosts: 3, InSync: 2, Failed: 1})
	f.run(site(four, ends))
	f.states("after a run that still had web1", model.States{Hosts: 3, InSync: 2, Failed: 1})

	update(func(tx *store.Tx) error {
		return errors.Join(tx.RetireHost(ctx, "web2", f.next.Add(time.Second)), enroll(tx, "web2", "c"))
	})
	f.states("after web2 was replaced", model.States{Hosts: 3, InSync: 2, New: 1})
	if fleet, err := f.Fleet(ctx, ""); err != nil || len(fleet.Findings) > 0 {
		t.Errorf("expected no findings, got %+v, %v", fleet, err)
	}
	if former, err := f.db.FormerHosts(ctx, "infra/site.yml"); len(former) != 2 {
		t.Errorf("expected both to have left the job's revisions, got %v, %v", former, err)
	}
	if host, err := f.Host(ctx, "web1"); err != nil || len(host.Jobs) != 1 || !host.Jobs[0].Removed {
		t.Errorf("expected web1 to keep its last result, got %+v, %v", host, err)
	}

	lines, _, err := f.Hosts(ctx, runindex.HostQuery{OnlyDeparted: true})
	if err != nil || len(lines) != 1 || lines[0].Name != "web1" || lines[0].State != model.HostUnknown {
		t.Errorf("expected web1 to be listed as departed, and not as in sync, got %+v, %v", lines, err)
	}

	f.run(site(four, nil))
	f.states("after a later run on hosts with these names", model.States{Hosts: 4, InSync: 4})
}
