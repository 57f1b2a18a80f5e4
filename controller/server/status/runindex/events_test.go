package runindex_test

import (
	"context"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/wire"
)

// expectRebuiltStatusesEqual erases the stored statuses, and expects the facts to give them again.
func (f *fixture) expectRebuiltStatusesEqual() {
	f.t.Helper()
	const statuses = `SELECT coalesce(string_agg(line, '; ' ORDER BY line), '') FROM
		(SELECT job || ' ' || host || ' ' || state || ' ' || reasons || ' ' || departed AS line FROM host_jobs) statuses`
	stored := storetest.Value[string](f.t, f.db, statuses)
	wrote := f.Changes.Adds(func() {
		if err := f.RebuildStatuses(context.WithoutCancel(f.t.Context()), time.Now()); err != nil {
			f.t.Fatal(err)
		}
	})
	if wrote {
		f.t.Error("expected no write while the statuses are current")
	}

	storetest.Exec(f.t, f.db, "UPDATE host_jobs SET state = 'erased', reasons = '', departed = FALSE")
	if err := f.RebuildStatuses(context.WithoutCancel(f.t.Context()), time.Now()); err != nil {
		f.t.Fatal(err)
	}
	if rebuilt := storetest.Value[string](f.t, f.db, statuses); rebuilt != stored {
		f.t.Errorf("expected the facts to give the stored statuses\n%s\ngot\n%s", stored, rebuilt)
	}
}

// expectStatus expects the status of a job on a host, or "" if the job does not count the host.
func (f *fixture) expectStatus(when, job, name string, want model.HostStatus) {
	f.t.Helper()
	host, err := f.Host(f.t.Context(), name)
	if err != nil {
		f.t.Fatal(err)
	}
	var got model.HostStatus
	for _, j := range host.Jobs {
		if j.Job == job && !j.Removed {
			got = j.State
		}
	}
	if got != want {
		f.t.Errorf("%s: expected %s to be %q in %s, got %q", when, name, want, job, got)
	}
}

// changing returns a run of a job that makes one change on a host.
func changing(job, host string, c wire.Change) sample.Run {
	r := site([]string{"web1", "web2"}, outcomes{host: changed})
	r.Job, r.Lines = job, []record.Line{&record.Changes{Task: 1, Host: host, Changes: []wire.Change{c}}}
	return r
}

func TestAnotherJobsChangeNeedsACheck(t *testing.T) {
	f := newFixture(t)
	motd := wire.Change{Kind: wire.ChangeFile, Name: "/etc/motd"}
	f.run(changing("p/site", "web1", motd))
	f.run(changing("p/site", "web1", wire.Change{Kind: wire.ChangePackage, Name: "nginx", After: "1"}))

	f.run(changing("p/app", "web1", wire.Change{Kind: wire.ChangeFile, Name: "/etc/app.conf"}))
	f.run(changing("p/patch", "web1", wire.Change{Kind: wire.ChangePackage, Name: "nginx", Before: "1", After: "2"}))
	f.run(changing("other/site", "web1", motd))
	f.expectStatus("after another file, an upgrade and another project's host", "p/site", "web1", model.HostInSync)

	overwriting := f.run(changing("p/app", "web1", motd))
	f.expectStatus("after its file was overwritten", "p/site", "web1", model.HostUnknown)
	f.expectStatus("on the other host", "p/site", "web2", model.HostInSync)
	f.expectStatus("in the job that wrote it", "p/app", "web1", model.HostInSync)

	check := site([]string{"web1"}, outcomes{"web1": {Is: record.Changed, File: motd.Name, Before: "app\n", After: "site\n"}})
	check.Job, check.Check = "p/site", true
	expectAuthor := func(when string) {
		t.Helper()
		f.expectStatus(when, "p/site", "web1", model.HostDrifted)
		host, err := f.Host(t.Context(), "web1")
		if err != nil {
			t.Fatal(err)
		}
		if by := host.Jobs[0].Findings[0].By; len(by) != 1 || by[0].Who != "run "+overwriting+" of another job" {
			t.Errorf("%s: expected the other job's run as the author, got %+v", when, by)
		}
	}
	first := f.run(check)
	expectAuthor("after a check")
	if err := f.Add(t.Context(), first); err != nil {
		t.Fatal(err)
	}
	expectAuthor("after indexing it again")
	f.run(check)
	expectAuthor("after another check")
}

func TestAnotherJobsChangeOfAFileThatWasRightNeedsACheck(t *testing.T) {
	f := newFixture(t)
	converged := site([]string{"web1"}, nil)
	converged.Job, converged.Lines = "p/site", []record.Line{&record.Files{Kept: []string{"/etc/motd"}}}
	f.run(converged)
	f.expectStatus("after its run", "p/site", "web1", model.HostInSync)

	f.run(changing("p/app", "web1", wire.Change{Kind: wire.ChangeFile, Name: "/etc/motd"}))
	f.expectStatus("after its file was overwritten", "p/site", "web1", model.HostUnknown)
}

func TestDelegateHasAStatusWhileItsChangeIsOpen(t *testing.T) {
	deploy := func(end sample.Outcome) sample.Run {
		return sample.Run{
			Job: "p/app", Hosts: []string{"web1"}, Others: []string{"lb"}, Limit: "web1",
			Tasks: []sample.Task{
				{Name: "Drain", Delegate: "lb", On: func(string) sample.Outcome { return changed }},
				{Name: "Deploy", On: func(string) sample.Outcome { return end }},
			},
			Lines: []record.Line{&record.Changes{Task: 1, Host: "lb", Changes: []wire.Change{{Kind: wire.ChangeFile, Name: "/etc/backends"}}}},
		}
	}
	f := newFixture(t)
	undo := func(run, host string, state record.UndoState) {
		r := site([]string{host}, nil)
		r.Job, r.Command, r.Lines = "p/app", "undo", []record.Line{&record.Undone{Run: run, Host: host, State: state}}
		f.run(r)
	}

	f.run(deploy(changed))
	f.expectStatus("after a complete run", "p/app", "lb", "")
	run := f.run(deploy(failed))
	undo(run, "web1", record.HostUndone)
	f.expectStatus("after an undo of only the server", "p/app", "lb", model.HostUnknown)
	undo(run, "lb", record.HostUndoFailed)
	f.expectStatus("after a failed undo", "p/app", "lb", model.HostFailed)
	undo(run, "lb", record.HostUndone)
	f.expectStatus("after its undo", "p/app", "lb", "")

	f.run(deploy(failed))
	f.expectStatus("after another failure", "p/app", "lb", model.HostUnknown)
	f.run(deploy(changed))
	f.expectStatus("after the server has completed", "p/app", "lb", "")
}

func TestHandEditAfterAnUndoIsDrift(t *testing.T) {
	f := newFixture(t)
	first, second := map[string]string{"site.yml": "1"}, map[string]string{"site.yml": "2"}
	f.run(atCommit("1", first))
	release := atCommit("2", second)
	release.Inputs = map[string]string{"conf": "0", "c2": "0", "motd": "0", "m1": "0"}
	run := f.run(release)
	undo := site([]string{"web1"}, nil)
	undo.Job, undo.Command, undo.Lines = "p/site", "undo", []record.Line{&record.Undone{Run: run, Host: "web1", State: record.HostUndone}}
	f.run(undo)

	f.run(atCommit("2", second, [2]string{"conf", "conf/c2"}))
	f.expectFindings("the undone change", "intended", "intended conf")
	f.run(atCommit("2", second, [2]string{"conf", "conf/c2"}, [2]string{"motd", "motd/m1"}))
	f.expectFindings("a hand edit", "drifted", "drifted motd", "intended conf")
}

func TestDelegatedTaskOfANewCommitIsNoDrift(t *testing.T) {
	f := newFixture(t)
	f.run(atCommit("1", map[string]string{"site.yml": "1"}))
	for _, c := range [][2]string{{"2", "intended"}, {"1", "drifted"}} {
		check := atCommit(c[0], map[string]string{"site.yml": c[0]}, [2]string{"conf", "conf/c1"})
		check.Tasks[0].Delegate = "lb"
		f.run(check)
		f.expectFindings("commit "+c[0], c[1], c[1]+" conf")
	}
}

func TestRestartIsNoDifference(t *testing.T) {
	f := newFixture(t)
	f.run(site(four, nil))
	check := site(four, outcomes{"web2": changed})
	check.Check = true
	check.Tasks = append(check.Tasks, sample.Task{Name: "Reload", On: func(string) sample.Outcome {
		return sample.Outcome{Is: record.Changed, OnlyRestarts: true}
	}})
	f.run(check)
	f.states("after a check with a reload", model.States{Hosts: 4, InSync: 3, Drifted: 1})

	expectState := func(what string, r sample.Run, want record.State) {
		t.Helper()
		id := f.run(r)
		runs, err := f.Index.RunsByID(t.Context(), []string{id})
		if err != nil || runs[id].State != want {
			t.Errorf("%s: expected the state %s, got %+v, %v", what, want, runs[id], err)
		}
	}
	expectState("a check with drift", check, record.StateChanged)
	check.Tasks = check.Tasks[len(check.Tasks)-1:]
	expectState("a check with only the reload", check, record.StateOK)
	f.states("after it", model.States{Hosts: 4, InSync: 4})
	check.Lines = []record.Line{&record.Plan{Data: []byte("{}")}}
	expectState("a plan", check, record.StateChanged)
	check.Lines, check.Check = nil, false
	expectState("a run", check, record.StateChanged)
}

func TestCommandWithAFalseConditionIsNoDoubt(t *testing.T) {
	skipped := func(condition string) sample.Outcome {
		o := sample.Outcome{Is: record.Skipped}
		if condition != "" {
			o.Fields = map[string]any{"false_condition": condition}
		}
		return o
	}
	conditions := map[string][2]string{
		"db1":  {"not data.stat.exists", "initdb is changed"},
		"web1": {"", "initdb is changed"},
		"web2": {"not ansible_check_mode", "initdb is changed"},
	}
	check := sample.Run{Job: "p/site", Check: true, Hosts: four[:3], Tasks: []sample.Task{{Name: "Configure"}}}
	for i, name := range []string{"Initialize", "Load"} {
		check.Tasks = append(check.Tasks, sample.Task{Name: name, Unjudged: "a command", On: func(host string) sample.Outcome { return skipped(conditions[host][i]) }})
	}

	f := newFixture(t)
	f.run(check)
	f.expectStatus("with only false conditions", "p/site", "db1", model.HostInSync)
	f.expectStatus("with a condition about check mode", "p/site", "web2", model.HostUnknown)
	f.expectFindings("with a command that check mode skips", "unknown", "unknown "+model.Event{Kind: model.ReasonUnapplied, Names: []string{"Initialize"}}.Text())
}

func TestDoubtNamesATaskThatOnlyCheckModeSkips(t *testing.T) {
	f := newFixture(t)
	f.run(sample.Run{Job: "p/site", Check: true, Hosts: []string{"web1"}, Tasks: []sample.Task{
		{Name: "Initialize", Unjudged: "a command", On: func(string) sample.Outcome {
			return sample.Outcome{Is: record.Skipped, Fields: map[string]any{"false_condition": "is_new"}}
		}},
		{Name: "Load", Unjudged: "a command", On: func(string) sample.Outcome { return sample.Outcome{Is: record.Skipped} }},
	}})
	f.expectFindings("after the check", "unknown", "unknown "+model.Event{Kind: model.ReasonUnapplied, Names: []string{"Load"}}.Text())
}

func TestFirstCheckOfAnotherJobLeavesAConfiguredHostPending(t *testing.T) {
	f := newFixture(t)
	f.run(site([]string{"web1"}, nil))
	check := site([]string{"web1", "web2"}, outcomes{"web1": changed, "web2": changed})
	check.Playbook, check.Check = "patch.yml", true
	f.run(check)
	f.states("after the first check", model.States{Hosts: 2, Pending: 1, New: 1})
}
