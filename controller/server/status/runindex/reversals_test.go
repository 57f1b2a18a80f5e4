package runindex_test

import (
	"strconv"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/wire"
)

func TestUndoneHostsAreNotInSync(t *testing.T) {
	f := newFixture(t)
	applied := site(four, map[string]sample.Outcome{"web1": changed, "web2": changed})
	applied.Job, applied.Key, applied.Files = "infra/site", key, map[string]string{"site.yml": "1"}
	run := f.run(applied)

	undo := site([]string{"web1", "web2"}, nil)
	undo.Job, undo.Command, undo.Check = applied.Job, "undo", true
	undo.Lines = []record.Line{&record.Undone{Run: run, Host: "web1", State: record.HostUndone}, &record.Undone{Run: run, Host: "web2", State: record.HostConflict}}
	f.run(undo)
	f.states("after a preview", model.States{Hosts: 4, InSync: 4})
	undo.Check = false
	id := f.run(undo)
	f.states("after the undo", model.States{Hosts: 4, InSync: 2, Pending: 1, Failed: 1})
	if runs, err := f.Index.RunsByIDPrefix(t.Context(), id, 1); err != nil || runs[0].State != record.StateSomeFailed || runs[0].Title != "Undo of infra/site" {
		t.Errorf("expected a failed undo with its title, got %+v, %v", runs[0], err)
	}

	if n, err := f.Index.ReversalCounts(t.Context(), false); n["undone"] != 1 || n["conflict"] != 1 {
		t.Errorf("expected the hosts of the undo without those of its preview, got %v, %v", n, err)
	}

	applied.Check = true
	f.run(applied)
	f.states("after a check", model.States{Hosts: 4, InSync: 2, Pending: 2})
}

func TestHostIsUnknownAfterItsUndoIsReversed(t *testing.T) {
	for _, job := range []string{"infra/site", ""} {
		f := newFixture(t)
		applied := site(four, map[string]sample.Outcome{"web1": changed})
		applied.Job = job
		target := f.run(applied)

		undo := site([]string{"web1"}, nil)
		undo.Job, undo.Command = job, "undo"
		for _, step := range []struct {
			name string
			want model.States
		}{
			{"the undo", model.States{Hosts: 4, InSync: 3, Pending: 1}},
			{"its reversal", model.States{Hosts: 4, InSync: 3, Unknown: 1}},
			{"the reversal of that", model.States{Hosts: 4, InSync: 3, Unknown: 1}},
		} {
			undo.Lines = []record.Line{&record.Undone{Run: target, Host: "web1", State: record.HostUndone}}
			target = f.run(undo)
			f.states("after "+step.name, step.want)
		}
	}
}

func TestLockoutIsNoSuccessAndItsVerdictReachesTheEarlierRun(t *testing.T) {
	f := newFixture(t)
	locked := site(four, nil)
	locked.Job, locked.ID = "infra/site", "20200101-000000-abcd"
	for host, state := range map[string]record.LockoutState{"web1": record.LockoutUnconfirmed, "web2": record.LockoutArmed, "web3": record.LockoutDisarmed} {
		locked.Lines = append(locked.Lines, &record.Lockout{Run: locked.ID, Host: host, State: record.LockoutArmed}, &record.Lockout{Run: locked.ID, Host: host, State: state})
	}
	f.run(locked)
	f.states("after the run", model.States{Hosts: 4, InSync: 2, Failed: 2})

	later := site([]string{"web1", "db1"}, nil)
	later.Job = "shop/deploy"
	later.Lines = []record.Line{&record.Lockout{Run: locked.ID, Host: "db1", State: record.LockoutReverted}}
	id := f.run(later)
	f.states("after the verdict", model.States{Hosts: 4, InSync: 1, Failed: 3})
	infra := model.WithPermissions(t.Context(), &model.Permissions{Projects: map[string]model.ProjectRights{"infra": {Project: model.RightView}}})
	all, allErr := f.Index.ReversalsOf(t.Context(), locked.ID)
	own, err := f.Index.ReversalsOf(infra, locked.ID)
	if len(all) != 1 || all[0].Run != id || len(own) != 1 || own[0].Run != "" || own[0].State != "reverted" {
		t.Errorf("expected the verdict, and its run only for those who may view it; got %+v, %v and %+v, %v", all, allErr, own, err)
	}
}

func TestRestoredAccessFailsTheHostUntilTheRestIsUndone(t *testing.T) {
	f := newFixture(t)
	locked := site(four, nil)
	locked.Job, locked.ID = "infra/site", "20200101-000000-abcd"
	verdict := &record.Lockout{Run: locked.ID, Host: "web1", State: record.LockoutAccessRestored}
	locked.Lines = []record.Line{verdict}
	f.run(locked)
	f.states("after the run", model.States{Hosts: 4, InSync: 3, Failed: 1})

	undo := site([]string{"web1"}, nil)
	undo.Job, undo.Command = locked.Job, "undo"
	undo.Lines = []record.Line{verdict, &record.Undone{Run: locked.ID, Host: "web1", State: record.HostUndone}}
	f.run(undo)
	f.states("after an undo that also got the verdict", model.States{Hosts: 4, InSync: 3, Pending: 1})
}

func TestChangesOfManyHostsAreGrouped(t *testing.T) {
	f := newFixture(t)
	run := sample.Run{Begun: f.next, Hosts: sample.Names("web", 10_000)}
	for i, host := range run.Hosts {
		c := wire.Change{Kind: wire.ChangeFile, Name: "/etc/motd", After: strconv.Itoa(i), Reversal: wire.ReversalExact}
		run.Lines = append(run.Lines, &record.Changes{Task: 1, Host: host, Changes: []wire.Change{c}})
	}
	id, err := sample.Write(string(f.Records()), run)
	if err != nil {
		t.Fatal(err)
	}
	c, err := f.ChangesOf(t.Context(), id)
	if err != nil || len(c.Groups) != 1 || len(c.Groups[0].Hosts) != len(run.Hosts) || !c.Groups[0].Varied {
		t.Fatalf("expected one group with all hosts and varied states, got error %v or other groups", err)
	}
	if own := c.On(run.Hosts[7]); len(own) != 1 || own[0].After != "7" || own[0].Varied {
		t.Errorf("expected the state of one host, got %+v", own)
	}
}

func TestHostsThatAnUndoDidNotTouchKeepTheirStatus(t *testing.T) {
	f := newFixture(t)
	applied := site(four, nil)
	applied.Job = "infra/site"
	run := f.run(applied)

	undo := site([]string{"web1", "web2", "web3"}, nil)
	undo.Job = applied.Job
	undo.Command = "undo"
	undo.Lines = []record.Line{
		&record.Undone{Run: run, Host: "web1", State: record.HostLeftAlone},
		&record.Undone{Run: run, Host: "web2", State: record.HostUndoFailed},
		&record.Undone{Run: run, Host: "web3", State: record.HostUndoFailed, NotReached: true},
	}
	id := f.run(undo)

	f.states("after the undo", model.States{Hosts: 4, InSync: 3, Failed: 1})
	if runs, err := f.Index.RunsByIDPrefix(t.Context(), id, 1); err != nil || runs[0].UndoResult != "" {
		t.Errorf("expected an undo that is listed as failed, got %+v, %v", runs, err)
	}
}

func TestPartlyUndoneHostsSayWhy(t *testing.T) {
	f := newFixture(t)
	applied := site(four, nil)
	applied.Job = "infra/site"
	run := f.run(applied)

	undo := site([]string{"web1", "web2", "web3"}, nil)
	undo.Job, undo.Command = applied.Job, "undo"
	undo.Lines = []record.Line{
		&record.Undone{Run: run, Host: "web1", State: record.HostPartlyUndone, UnknownEffects: true},
		&record.Undone{Run: run, Host: "web2", State: record.HostPartlyUndone, ChangesRemain: true},
		&record.Undone{Run: run, Host: "web3", State: record.HostPartlyUndone, UnknownEffects: true, ChangesRemain: true},
	}
	f.run(undo)

	for name, reason := range map[string]string{
		"web1": "it ran commands whose effects are unknown",
		"web2": "some changes remain",
		"web3": "it ran commands whose effects are unknown, and some changes remain",
	} {
		host, err := f.Host(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := host.Jobs[0].Findings[0].Task, "Run "+run+" was partly undone: "+reason; got != want {
			t.Errorf("%s: expected %q, got %q", name, want, got)
		}
	}
}
