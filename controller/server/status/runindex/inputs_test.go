package runindex_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/internal/testkit/sample"
)

// atCommit returns a run on web1 in the directory of a commit, in which tasks would change the
// host. Each task is a name and an input.
func atCommit(commit string, files map[string]string, tasks ...[2]string) sample.Run {
	r := sample.Run{
		Job: "p/site", Hosts: []string{"web1"}, Key: key, Commit: commit, Directory: "/data/" + commit, Check: len(tasks) > 0,
		Files: files, Variables: map[string]string{"web1": "v"}, Inputs: map[string]string{"conf": "0", "c1": "0", "motd": "0", "m1": "0"},
	}
	for _, t := range tasks {
		r.Tasks = append(r.Tasks, sample.Task{Name: t[0], On: func(string) sample.Outcome { return sample.Outcome{Is: record.Changed, Input: t[1]} }})
	}
	if !r.Check {
		r.Tasks = []sample.Task{{Name: "a : conf"}}
	}
	return r
}

func (f *fixture) expectFindings(name string, want ...string) {
	f.t.Helper()
	host, err := f.Host(f.t.Context(), "web1")
	if err != nil {
		f.t.Fatal(err)
	}
	got := []string{string(host.State)}
	for _, finding := range host.Jobs[0].Findings {
		got = append(got, string(finding.State)+" "+finding.Task)
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("%s: status and findings are %q, want %q", name, got, want)
	}
}

func TestDriftIsDecidedForEachTask(t *testing.T) {
	type tasks = [][2]string
	before := map[string]string{"site.yml": "1", "group_vars/all.yml": "1", "roles/b/tasks/main.yml": "1"}
	with := func(path string) map[string]string {
		return map[string]string{"site.yml": "1", "group_vars/all.yml": "1", path: "2"}
	}
	f := newFixture(t)
	for _, c := range []struct {
		name   string
		legacy bool // the baseline has no inputs, and host variables that depend on its directory
		files  map[string]string
		tasks  tasks
		want   []string
	}{
		{"unused variable", false, with("group_vars/all.yml"), tasks{{"a : conf", "conf/c1"}}, []string{"drifted", "drifted a : conf"}},
		{"used variable", false, with("group_vars/all.yml"), tasks{{"a : conf", "conf/c2"}}, []string{"intended", "intended a : conf"}},
		{"both", false, with("site.yml"), tasks{{"a : conf", "conf/c2"}, {"b : motd", "motd/m1"}}, []string{"drifted", "drifted b : motd", "intended a : conf"}},
		{"facts", false, before, tasks{{"a : conf", "conf/c2"}}, []string{"drifted", "drifted a : conf"}},
		{"set_fact of another role", false, with("roles/b/tasks/main.yml"), tasks{{"a : conf", "conf/c2"}}, []string{"intended", "intended a : conf"}},
		{"skipped before", false, with("roles/b/tasks/main.yml"), tasks{{"a : fix", "fix/f1"}}, []string{"drifted", "drifted a : fix"}},
		{"names the checkout", false, before, tasks{{"a : conf", "conf/c2@"}}, []string{"intended", "intended a : conf"}},
		{"triggered task", false, with("site.yml"), tasks{{"a : conf", "conf/c2"}, {"b : reload", "triggered"}}, []string{"intended", "intended a : conf"}},
		{"legacy, README", true, before, tasks{{"a : conf", "conf/c1"}}, []string{"drifted", "drifted a : conf"}},
		{"legacy, role", true, with("roles/b/tasks/main.yml"), tasks{{"a : conf", "conf/c1"}, {"b : motd", "motd/m2"}}, []string{"drifted", "drifted a : conf", "intended b : motd"}},
	} {
		applied := atCommit("1", before)
		if c.legacy {
			applied.Inputs, applied.Variables = nil, map[string]string{"web1": "in /data/1"}
		}
		f.run(applied)
		f.run(atCommit("2", c.files, c.tasks...))
		f.expectFindings(c.name, c.want...)
	}

	inSync := atCommit("3", with("site.yml"))
	inSync.Check, inSync.Inputs = true, map[string]string{"conf": "0", "c3": "0"}
	f.run(inSync)
	check := atCommit("3", inSync.Files, [2]string{"a : conf", "conf/c3"})
	check.Tasks = append(check.Tasks, sample.Task{Name: "a : start", On: func(string) sample.Outcome { return failed }})
	f.run(check)
	f.expectFindings("after a check that found the host in sync, and before a failure", "drifted", "drifted a : conf")
}

func TestAllDriftedTasksAreListedOrCounted(t *testing.T) {
	f := newFixture(t)
	files := map[string]string{"site.yml": "1"}
	f.run(atCommit("1", files))
	tasks := [][2]string{{"reload", "triggered"}}
	for i := range 23 {
		tasks = append(tasks, [2]string{fmt.Sprint("task ", i), "conf/c1"})
	}
	run := f.run(atCommit("2", files, tasks...))
	fleet, err := f.Fleet(t.Context(), "")
	want := []runindex.Omitted{{State: model.HostDrifted, Job: "p/site", Run: run, Tasks: 3}}
	if err != nil || len(fleet.Findings) != 20 || !slices.Equal(fleet.Omitted, want) {
		t.Fatalf("the fleet is %+v, %v; want 20 findings and %+v", fleet, err, want)
	}
	silence := &model.Mark{Reason: "known", Until: time.Now().Add(time.Hour), Key: model.FindingKey{State: model.HostDrifted, Job: "p/site", Task: "task 0", Hosts: fleet.Findings[0].Hosts}}
	if err := f.Mark(t.Context(), silence); err != nil {
		t.Fatal(err)
	}
	if quiet, err := f.Quiet(t.Context(), run, time.Now()); quiet || err != nil {
		t.Errorf("with one of 23 tasks silenced, Quiet is %v, %v; want false", quiet, err)
	}
	if all, omitted, err := f.JobFindings(t.Context(), "p/site", []string{"web1"}); len(all) != 24 || omitted != nil || err != nil {
		t.Errorf("the job would change %d tasks and %v, %v; want all 24", len(all), omitted, err)
	}
}

func TestHostThatAnsweredIsNotUnreachable(t *testing.T) {
	f := newFixture(t)
	f.run(site(four, map[string]sample.Outcome{"web1": lost, "web2": lost}))
	f.states("after the first job", model.States{Hosts: 4, InSync: 2, Unreachable: 2})
	other := site([]string{"web1"}, nil)
	other.Playbook = "other.yml"
	f.run(other)
	f.states("after web1 answered another job", model.States{Hosts: 4, InSync: 2, Unreachable: 1, Unknown: 1})
	f.expectFindings("the host's page", "unknown", "unknown The host was unreachable, but has responded since")
}

func TestOnlyDriftedTasksNameWhoChangedTheHost(t *testing.T) {
	f := newFixture(t)
	files := map[string]string{"site.yml": "1"}
	f.run(atCommit("1", files))
	check := atCommit("1", files, [2]string{"conf", "conf/c1"}, [2]string{"reload", "triggered"})
	for i, task := range check.Tasks {
		o := task.On("web1")
		o.By = &events.Cause{Who: "ana", Command: "vim"}
		check.Tasks[i].On = func(string) sample.Outcome { return o }
	}
	f.run(check)
	all, _, err := f.JobFindings(t.Context(), "p/site", []string{"web1"})
	if err != nil || len(all) != 2 {
		t.Fatalf("JobFindings returned %v, %v; want 2 findings", all, err)
	}
	for _, finding := range all {
		if got, want := len(finding.By) > 0, finding.Task == "conf"; got != want {
			t.Errorf("the finding of %s names a user: %v, want %v", finding.Task, got, want)
		}
	}
}

func TestCheckDoesNotEndACauseByItself(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	applied := atCommit("1", nil)
	f.run(applied)
	job, jobErr := f.db.JobID(ctx, "p/site")
	results, err := f.db.HostResults(ctx, job)
	events := map[string][]model.Event{"web1": {{Kind: model.ReasonInputChanged, Inputs: []model.InputChange{{Kind: model.InputSecret, Name: "db"}}}}}
	if err := errors.Join(jobErr, err, f.SetEvents(ctx, job, nil, events, results, f.next)); err != nil {
		t.Fatal(err)
	}

	check := applied
	check.Check = true
	f.run(check)
	f.expectFindings("after a check", "intended", "intended The secret db changed")
	f.run(applied)
	f.expectFindings("after a run", "ok")
}

func TestHostWithoutAResultIsNotInSync(t *testing.T) {
	f := newFixture(t)
	r := site([]string{"web2"}, nil)
	r.Others = []string{"web1"}
	f.run(r)
	f.run(site([]string{"web3"}, nil))
	for name, want := range map[string]model.HostStatus{"web1": model.HostNew, "web2": model.HostUnknown} {
		if host, err := f.Host(t.Context(), name); err != nil || host.State != want {
			t.Errorf("expected %s to be %s, got %+v, %v", name, want, host, err)
		}
	}
}
