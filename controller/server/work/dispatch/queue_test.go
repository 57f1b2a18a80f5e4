package dispatch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/runspec"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

// TestWindowAtStart: a run that is approved after the window waits for the next one.
func TestWindowAtStart(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, now := inDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: leads, windows: [\"sat 01:00-05:00 UTC\"]}\n")
		q := ask(ana, t, r, model.Options{})
		*now = now.Add(8 * time.Hour)
		if err := r.Requests.Approve(auth.With(t.Context(), &model.User{Name: "ben", Role: model.Operator}), q.ID, ""); err != nil {
			t.Fatal(err)
		}
		steps(t, r)
		got := r.stateOf(t, q.ID)
		if got.State != model.RequestQueued {
			t.Errorf("outside its window the run is %s", got.State)
		}
		if why, err := r.Requests.Waits(t.Context(), got); err != nil || why != "The job is outside its maintenance windows." {
			t.Errorf("it waits for %q, %v", why, err)
		}
		*now = now.Add(6*24*time.Hour + 16*time.Hour)
		steps(t, r)
		if got := r.stateOf(t, q.ID); got.State == model.RequestQueued {
			t.Error("in the next window it still waits")
		}
	})
}

// TestCanceledRequestDoesNotRun: a request that was canceled after the queue was read does not run.
func TestCanceledRequestDoesNotRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		q := ask(ana, t, r, model.Options{})
		read := r.stateOf(t, q.ID)
		if err := r.Queue.Cancel(ana, q.ID); err != nil {
			t.Fatal(err)
		}
		if err := r.Queue.start(t.Context(), read, nil); !errors.Is(err, store.ErrRequestChanged) {
			t.Errorf("expected the claim to fail, got %v", err)
		}
		if got := r.stateOf(t, q.ID); got.State != model.RequestCanceled {
			t.Errorf("a run that was withdrawn is %s", got.State)
		}
	})
}

// TestKilledAtStart: if a server is killed between claiming a run and starting it, the next server starts it.
func TestKilledAtStart(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		q := ask(ana, t, r, model.Options{})
		if !r.claims(t, q.ID) {
			t.Fatal("expected the claim to succeed")
		}
		steps(t, r)
		if r.stateOf(t, q.ID).Process == 0 {
			t.Error("expected the run to start")
		}
	})
}

// TestRunWithoutRecordIsNotRepeated: a run that started and left no record does not start again. The job's next run proceeds.
func TestRunWithoutRecordIsNotRepeated(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, now := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		q := ask(ana, t, r, model.Options{})
		if !r.claims(t, q.ID) {
			t.Fatal("expected the claim to succeed")
		}
		storetest.Exec(t, r.DB, "UPDATE requests SET process = 4711 WHERE id = $1", q.ID)
		next := ask(ana, t, r, model.Options{})
		steps(t, r)
		if got := r.stateOf(t, next.ID); got.State != model.RequestQueued {
			t.Errorf("a second later the next run is %s", got.State)
		}
		*now = now.Add(2 * executor.StartWithin)
		steps(t, r)
		if got := r.stateOf(t, q.ID); got.State != model.RequestFailed || got.Error == "" {
			t.Errorf("the run without a record is %s: %s", got.State, got.Error)
		}
		if got := r.stateOf(t, next.ID); got.State == model.RequestQueued {
			t.Error("the next run still waits")
		}
	})
}

// TestStartingProcessIsAwaited: a process that an earlier server started has no record yet.
func TestStartingProcessIsAwaited(t *testing.T) {
	r, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
	q := ask(ana, t, r, model.Options{})
	if !r.claims(t, q.ID) {
		t.Fatal("expected the claim to succeed")
	}
	cmd := exec.Command("sleep", "60")
	cmd.Env = []string{fmt.Sprintf("VOLANT_REQUEST=%d", q.ID), "VOLANT_STATE_DIR=" + r.Dir, "A=b"}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
	}()
	// Start returns before the kernel has set up the environment of the new program.
	testwait.Until(t, "the process to have its environment", func() bool { return r.Executor.HasProcess(q.ID) })
	steps(t, r)
	if got := r.stateOf(t, q.ID); got.State != model.RequestRunning || got.Process != 0 {
		t.Errorf("expected the run not to start twice, got %+v", got)
	}
}

// TestOtherServersRecord: an imported record has a number that is given here later.
func TestOtherServersRecord(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, now := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		q := ask(ana, t, r, model.Options{})
		if !r.claims(t, q.ID) {
			t.Fatal("expected the claim to succeed")
		}
		add := func(id string, begun time.Time) {
			t.Helper()
			storetest.Exec(t, r.DB, `INSERT INTO runs (id, title, command, state, code, begun, ended, who, machine, directory, origin, commit_id, branch, dirty, checked, limited,
				variables, tasks, ok, changed, failed, unreachable, states, size, modified, error, request)
				VALUES ($1, '', '', 'running', 0, $2, 0, '', '', '', '', '', '', false, false, '', '', 0, 0, 0, 0, 0, '', 0, 0, '', $3)`, id, begun.UnixMilli(), q.ID)
		}
		add("20250101-000000-abcd", now.AddDate(-1, 0, 0))
		steps(t, r)
		if got := r.stateOf(t, q.ID); got.Run != "" {
			t.Errorf("the run of another server counts as the one that was asked for: %s", got.Run)
		}
		*now = now.Add(2 * executor.StartWithin)
		steps(t, r)
		add("20260103-020001-abcd", now.Add(-2*executor.StartWithin))
		before, _ := r.History.Changes.Value()
		steps(t, r) // the record comes late
		if after, _ := r.History.Changes.Value(); after == before {
			t.Error("expected open pages to be updated")
		}
		if got := r.stateOf(t, q.ID); got.Run != "20260103-020001-abcd" || got.State != model.RequestRunning || got.Error != "" {
			t.Errorf("a run whose record came late: %+v", got)
		}
	})
}

// TestAnswersAreNotTemplates: the answer to a prompt is text, and is never evaluated on the server.
func TestAnswersAreNotTemplates(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := inDirectory(t, `jobs:
  site:
    playbook: site.yml
    vars: {own: "{{ 1 }}"}
    secrets: {password: db}
    prompts: {motd: {}, pin: {type: secret}, kept: {default: "{{ own }}"}}
`)
		const template = `{{ lookup("pipe", "id") }}`
		q := ask(ana, t, r, model.Options{Answers: map[string]string{"motd": template, "pin": template, "kept": "{{ own }}"}})
		spec, project, err := r.Requests.Admit(ana, r.stateOf(t, q.ID))
		must(t, err)
		_, texts, err := r.Executor.Command(ana, spec, project, r.Requests.Unseal(q))
		must(t, err)
		var got map[string]any
		if err := json.Unmarshal([]byte(texts.Texts[0]), &got); err != nil {
			t.Fatal(err)
		}
		for name, want := range map[string]string{"motd": template, "pin": template, "password": "{{ hunter22 }}"} {
			if v, _ := got[name].(map[string]any); v["__ansible_unsafe"] != want {
				t.Errorf("%s may be a template: %v", name, got[name])
			}
		}
		if got["own"] != "{{ 1 }}" || got["kept"] != "{{ own }}" {
			t.Errorf("values of the project are none any more: %v", got)
		}
		for _, limit := range []string{"@/etc/passwd", "web, @/etc/passwd", "web:@/etc/passwd"} {
			if _, err := r.Requests.Submit(ana, "infra", "site", model.Options{Limit: limit, Answers: map[string]string{"pin": "1"}}, ""); err == nil {
				t.Errorf("the limit %q names a file of the server", limit)
			}
		}
	})
}

// TestRequestAwaitsAnotherApprover: a request waits for approval by another member of the group, and says so.
func TestRequestAwaitsAnotherApprover(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: leads}\n")
		r.Settings.Groups["leads"] = []string{"ana", "ben"}
		q := ask(ana, t, r, model.Options{})
		ben := auth.With(t.Context(), &model.User{Name: "ben", Role: model.Operator})
		carla := auth.With(t.Context(), &model.User{Name: "carla", Role: model.Administrator})
		for ctx, want := range map[context.Context]int{ana: 0, ben: 1, carla: 0} {
			if list, err := r.Reviews.AwaitingUser(ctx); err != nil || len(list) != want {
				t.Errorf("%s has to agree to %d requests, %v", auth.From(ctx).Name, len(list), err)
			}
		}
		if err := r.Requests.Approve(ben, q.ID, ""); err != nil {
			t.Fatal(err)
		}
		if list, err := r.Reviews.AwaitingUser(ben); err != nil || len(list) != 0 {
			t.Errorf("afterwards ben has to agree to %d requests, %v", len(list), err)
		}
		if err := r.Requests.SetPause(carla, true, "the network is down"); err != nil {
			t.Fatal(err)
		}
		if why, err := r.Requests.Waits(ben, r.stateOf(t, q.ID)); err != nil || why != "carla has paused all runs: the network is down" {
			t.Errorf("it waits for %q, %v", why, err)
		}
	})
}

// TestFirstRunOfJobRunsAlone: the hosts of a job are unknown before its first run, so it runs alone.
func TestFirstRunOfJobRunsAlone(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n  other: {playbook: site.yml}\n  beside: {playbook: site.yml, parallel: true}\n")
		running := r.stateOf(t, ask(ana, t, r, model.Options{}).ID)
		for job, free := range map[string]bool{"site": false, "other": false, "beside": true} {
			d, err := r.Requests.Decide(t.Context(), &model.Request{RunSpec: model.RunSpec{Project: "infra", Job: job}}, nil, []*model.Request{running})
			if err != nil || (d.Wait == "") != free {
				t.Errorf("%s beside a first run: %q, %v", job, d.Wait, err)
			}
		}
	})
}

func TestProgramMayRequestEqualRuns(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml, prompts: {a: {}}}\n")
		answers := model.Options{Answers: map[string]string{"a": "x"}}
		if a, b := ask(ana, t, r, answers), ask(ana, t, r, answers); a.ID == b.ID {
			t.Error("a program gets one run for two requests")
		}
	})
}

// TestInvalidOptionsAreRefused: options that no run could be given are refused when they are requested.
func TestInvalidOptionsAreRefused(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		for want, o := range map[string]model.Options{
			"100000 characters":        {Limit: strings.Repeat("a,", 50_000)},
			"not valid text":           {Limit: "a\x00b"},
			`"web1\nweb2" cannot be`:   {Hosts: []string{"web1\nweb2"}},
			`" web1" cannot be`:        {Hosts: []string{"web1", " web1"}},
			"list of hosts is empty":   {Hosts: []string{}},
			"does not select any host": {Limit: " "},
			`"" cannot be`:             {Hosts: []string{""}},
		} {
			if _, err := r.Requests.Submit(ana, "infra", "site", o, ""); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
		if _, err := r.Requests.Submit(ana, "infra", "site", model.Options{}, strings.Repeat("ä", runspec.MaxReason+1)); err == nil {
			t.Error("a reason may be a book")
		}
	})
}

// TestRequestsSurviveInvalidFile: pending requests survive a server start while volant.yml has an error.
func TestRequestsSurviveInvalidFile(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, now := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		q := ask(ana, t, r, model.Options{})
		path := filepath.Join(r.Settings.Projects["infra"].Path, "volant.yml")
		good, err := os.ReadFile(path)
		if err == nil {
			err = os.WriteFile(path, []byte("jobs: ["), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		r.Projects = projects.New(r.Projects.Config) // as after a start
		r.Projects.Now = r.Now
		steps(t, r)
		if got := r.stateOf(t, q.ID); got.State != model.RequestQueued {
			t.Errorf("it is %s: %s", got.State, got.Error)
		}
		if err := os.WriteFile(path, good, 0o600); err != nil {
			t.Fatal(err)
		}
		*now = now.Add(2 * core.PollInterval)
		steps(t, r)
		if got := r.stateOf(t, q.ID); got.State != model.RequestRunning {
			t.Errorf("with a good file it is %s: %s", got.State, got.Error)
		}
	})
}

// echoArguments begins a script that prints the arguments that volant would get from its environment.
const echoArguments = "#!/bin/sh\necho $(for i in $(seq 0 $((${1#*=} - 1))); do printenv VOLANT_ARGUMENT_$i; done)"

// TestEnrolledHostsCanBeAsked: enrolled hosts can be queried too.
func TestEnrolledHostsCanBeAsked(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml, inventory: volant.enrolled}\n")
		r.Program = filepath.Join(t.TempDir(), "says")
		if err := os.WriteFile(r.Program, []byte(echoArguments+" >&2\n"), 0o700); err != nil { //nolint:gosec // a program
			t.Fatal(err)
		}
		_, err := r.Remote.AskHosts(ana, "infra", "site", "package bash")
		if err == nil || !strings.Contains(err.Error(), "--inventory "+filepath.Join(r.Projects.StateDir("infra"), datadir.Enrolled)) {
			t.Errorf("it is asked with %v", err)
		}
	})
}

// TestUnrecordedProcessIsNotRepeated: a run whose process could not be recorded, because the disk was full, does not start again when
// it has ended.
func TestUnrecordedProcessIsNotRepeated(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		q := ask(ana, t, r, model.Options{})
		if !r.claims(t, q.ID) {
			t.Fatal("expected the claim to succeed")
		}
		r.Executor.MarkExited(q, nil)
		steps(t, r)
		if got := r.stateOf(t, q.ID); got.State != model.RequestRunning || got.Process != 0 {
			t.Errorf("expected the run not to start twice, got %+v", got)
		}
	})
}

// TestErrorClearsWhenOtherFileIsFixed: an error caused by another file clears without a change of volant.yml.
func TestErrorClearsWhenOtherFileIsFixed(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _, now := inDirectory(t, "jobs:\n  site: {playbook: [site.yml, more.yml]}\n")
		p := r.Projects.List()[0]
		if len(p.Errors) != 1 {
			t.Fatal(p.Errors)
		}
		if err := os.WriteFile(filepath.Join(p.Path, "more.yml"), []byte("- hosts: all\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		*now = now.Add(2 * core.PollInterval)
		if p := r.Projects.List()[0]; len(p.Errors) != 0 || len(p.Jobs) != 1 {
			t.Errorf("it still says %q", p.Errors)
		}
	})
}

// TestRunWithoutApproverIsRefused: a run that no user can approve is refused.
func TestRunWithoutApproverIsRefused(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: nobody}\n")
		if _, err := r.Requests.Submit(ana, "infra", "site", model.Options{}, ""); err == nil || !strings.Contains(err.Error(), "the group nobody has no members") {
			t.Error(err)
		}
		if p := r.Projects.List()[0]; len(p.Warnings) != 1 {
			t.Errorf("the page says %q", p.Warnings)
		}
	})
}

// TestTimeoutInterruptsOnce: a run that takes too long is interrupted once, and has time to end.
func TestTimeoutInterruptsOnce(t *testing.T) {
	r, ana, now := inDirectory(t, "jobs:\n  site: {playbook: site.yml, timeout: 1h}\n")
	heard := filepath.Join(t.TempDir(), "heard")
	// A run survives jobenv.TimeoutSignal, which would end a shell.
	cmd := exec.Command("sh", "-c", `trap '' USR1; trap 'echo . >> "$0"' INT; echo; while :; do sleep 0.02; done`, heard)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
	}()
	if _, err := out.Read(make([]byte, 1)); err != nil { // it listens
		t.Fatal(err)
	}
	q := ask(ana, t, r, model.Options{})
	r.claims(t, q.ID)
	storetest.Exec(t, r.DB, "UPDATE requests SET run = $1, begun = $2", "20260103-020000-abcd", now.Add(-2*time.Hour).UnixMilli())
	q = r.stateOf(t, q.ID)
	r.Executor.Processes.Update(q, func(l *executor.Process) { l.Child = cmd.Process })
	for want := 1; want <= 2; want++ {
		for range 3 {
			r.Queue.enforceLimits(t.Context(), q)
			time.Sleep(100 * time.Millisecond) // paces the checks, so that repeated signals would not merge
		}
		n := 0
		testwait.Until(t, "an interrupt", func() bool {
			text, _ := os.ReadFile(heard) // the first interrupt creates it
			n = len(text) / 2
			return n >= want
		})
		if n != want {
			t.Fatalf("%d interrupts, want %d", n, want)
		}
		*now = now.Add(2 * stopWithin)
	}
}

// TestRunWaitsForBusyDatabase: a run that cannot be recorded yet waits, with its secret answers.
func TestRunWaitsForBusyDatabase(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml, prompts: {pin: {type: secret}}}\n")
		q := ask(ana, t, r, model.Options{Answers: map[string]string{"pin": "4711"}})
		busy, cancel := context.WithCancel(t.Context())
		cancel()
		if r.Queue.start(busy, r.stateOf(t, q.ID), nil) == nil {
			t.Error("expected an error of the database")
		}
		if got := r.stateOf(t, q.ID); got.State != model.RequestQueued {
			t.Errorf("it does not wait, but is %s: %s", got.State, got.Error)
		}
		must(t, r.Queue.start(t.Context(), r.stateOf(t, q.ID), nil))
		if got := r.stateOf(t, q.ID); got.State != model.RequestRunning {
			t.Errorf("afterwards it is %s: %s", got.State, got.Error)
		}
	})
}

// TestRevokeKeepsServerKey removes the key of a former user from the hosts of a project, and keeps the server's own.
func TestRevokeKeepsServerKey(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := inDirectory(t, "jobs:\n  site: {playbook: site.yml, inventory: \"web1,\"}\n  other: {playbook: site.yml, inventory: \"web1,\"}\n")
		heard := filepath.Join(t.TempDir(), "heard")
		r.Program = filepath.Join(t.TempDir(), "volant")
		if err := os.WriteFile(r.Program, []byte(echoArguments+" >> "+heard+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		storetest.Exec(t, r.DB, `INSERT INTO runs (id, title, command, state, code, begun, ended, who, machine, directory, origin, commit_id, branch, dirty, checked, limited,
		variables, tasks, ok, changed, failed, unreachable, states, size, modified, error, controller, request)
		VALUES ('a', '', '', 'ok', 0, 0, 0, '', '', '', '', '', '', false, false, '', '', 0, 0, 0, 0, 0, '', 0, 0, '', 'SHA256:own', 7)`)
		if err := r.Remote.Revoke(ana, []string{"SHA256:own", "SHA256:left"}); err != nil {
			t.Fatal(err)
		}
		r.Work.Wait()
		text, err := os.ReadFile(heard)
		if err != nil || string(text) != "agent keys --revoke SHA256:left --inventory web1,\n" {
			t.Errorf("what was run: %q, %v", text, err)
		}
	})
}
