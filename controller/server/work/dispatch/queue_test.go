package dispatch_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/dispatch"
	"volant/controller/server/work/executor"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
	"volant/internal/testkit/worktest"
)

// TestWindowAtStart: a run that is approved after the window waits for the next one.
func TestWindowAtStart(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, approve: leads, windows: [\"sat 01:00-05:00 UTC\"]}\n")
		q := worktest.Ask(ana, t, r, model.Options{})
		*now = now.Add(8 * time.Hour)
		if err := r.Requests.Approve(auth.With(t.Context(), &model.User{Name: "ben", Role: model.Operator}), q.ID, "", nil); err != nil {
			t.Fatal(err)
		}
		worktest.Step(t, r)
		got := r.StateOf(t, q.ID)
		if got.State != model.RequestQueued {
			t.Errorf("outside its window the run is %s", got.State)
		}
		if why, err := r.Requests.Waits(t.Context(), got); err != nil || why != "The job is outside its maintenance windows." {
			t.Errorf("it waits for %q, %v", why, err)
		}
		*now = now.Add(6*24*time.Hour + 16*time.Hour)
		worktest.Step(t, r)
		if got := r.StateOf(t, q.ID); got.State == model.RequestQueued {
			t.Error("in the next window it still waits")
		}
	})
}

// TestCanceledRequestDoesNotRun: a request that was canceled after the queue was read does not run.
func TestCanceledRequestDoesNotRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		q := worktest.Ask(ana, t, r, model.Options{})
		read := r.StateOf(t, q.ID)
		if err := r.Queue.Cancel(ana, q.ID); err != nil {
			t.Fatal(err)
		}
		if err := r.Queue.Start(t.Context(), read, nil); !errors.Is(err, store.ErrRequestChanged) {
			t.Errorf("expected the claim to fail, got %v", err)
		}
		if got := r.StateOf(t, q.ID); got.State != model.RequestCanceled {
			t.Errorf("a run that was withdrawn is %s", got.State)
		}
	})
}

// TestKilledAtStart: if a server is killed between claiming a run and starting it, the next server starts it.
func TestKilledAtStart(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		q := worktest.Ask(ana, t, r, model.Options{})
		if !r.Claim(t, q.ID) {
			t.Fatal("expected the claim to succeed")
		}
		worktest.Step(t, r)
		if r.StateOf(t, q.ID).Process == 0 {
			t.Error("expected the run to start")
		}
	})
}

// TestRunWithoutRecordIsNotRepeated: a run that started and left no record does not start again. The job's next run proceeds.
func TestRunWithoutRecordIsNotRepeated(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		q := worktest.Ask(ana, t, r, model.Options{})
		if !r.Claim(t, q.ID) {
			t.Fatal("expected the claim to succeed")
		}
		storetest.Exec(t, r.DB, "UPDATE requests SET process = 4711 WHERE id = $1", q.ID)
		next := worktest.Ask(ana, t, r, model.Options{})
		worktest.Step(t, r)
		if got := r.StateOf(t, next.ID); got.State != model.RequestQueued {
			t.Errorf("a second later the next run is %s", got.State)
		}
		*now = now.Add(2 * executor.StartWithin)
		worktest.Step(t, r)
		if got := r.StateOf(t, q.ID); got.State != model.RequestFailed || got.Error == "" {
			t.Errorf("the run without a record is %s: %s", got.State, got.Error)
		}
		if got := r.StateOf(t, next.ID); got.State == model.RequestQueued {
			t.Error("the next run still waits")
		}
	})
}

// TestStartingProcessIsAwaited: a process that an earlier server started has no record yet.
func TestStartingProcessIsAwaited(t *testing.T) {
	r, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
	q := worktest.Ask(ana, t, r, model.Options{})
	if !r.Claim(t, q.ID) {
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
	worktest.Step(t, r)
	if got := r.StateOf(t, q.ID); got.State != model.RequestRunning || got.Process != 0 {
		t.Errorf("expected the run not to start twice, got %+v", got)
	}
}

// TestOtherServersRecord: an imported record has a number that is given here later.
func TestOtherServersRecord(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		q := worktest.Ask(ana, t, r, model.Options{})
		if !r.Claim(t, q.ID) {
			t.Fatal("expected the claim to succeed")
		}
		add := func(id string, begun time.Time) {
			t.Helper()
			storetest.Exec(t, r.DB, `INSERT INTO runs (id, title, command, state, code, begun, ended, who, machine, directory, origin, commit_id, branch, dirty, checked, limited,
				variables, tasks, ok, changed, failed, unreachable, states, size, modified, error, request)
				VALUES ($1, '', '', 'running', 0, $2, 0, '', '', '', '', '', '', false, false, '', '', 0, 0, 0, 0, 0, '', 0, 0, '', $3)`, id, begun.UnixMilli(), q.ID)
		}
		add("20250101-000000-abcd", now.AddDate(-1, 0, 0))
		worktest.Step(t, r)
		if got := r.StateOf(t, q.ID); got.Run != "" {
			t.Errorf("the run of another server counts as the one that was asked for: %s", got.Run)
		}
		*now = now.Add(2 * executor.StartWithin)
		worktest.Step(t, r)
		add("20260103-020001-abcd", now.Add(-2*executor.StartWithin))
		before, _ := r.History.Changes.Value()
		worktest.Step(t, r) // the record comes late
		if after, _ := r.History.Changes.Value(); after == before {
			t.Error("expected open pages to be updated")
		}
		if got := r.StateOf(t, q.ID); got.Run != "20260103-020001-abcd" || got.State != model.RequestRunning || got.Error != "" {
			t.Errorf("a run whose record came late: %+v", got)
		}
	})
}

// TestUnrecordedProcessIsNotRepeated: a run whose process could not be recorded, because the disk was full, does not start again when
// it has ended.
func TestUnrecordedProcessIsNotRepeated(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		q := worktest.Ask(ana, t, r, model.Options{})
		if !r.Claim(t, q.ID) {
			t.Fatal("expected the claim to succeed")
		}
		r.Executor.MarkExited(q, nil)
		worktest.Step(t, r)
		if got := r.StateOf(t, q.ID); got.State != model.RequestRunning || got.Process != 0 {
			t.Errorf("expected the run not to start twice, got %+v", got)
		}
	})
}

// TestErrorClearsWhenOtherFileIsFixed: an error caused by another file clears without a change of volant.yml.
func TestErrorClearsWhenOtherFileIsFixed(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: [site.yml, more.yml]}\n")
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

// TestTimeoutInterruptsOnce: a run that takes too long is interrupted once, and has time to end.
func TestTimeoutInterruptsOnce(t *testing.T) {
	r, ana, now := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, timeout: 1h}\n")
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
	q := worktest.Ask(ana, t, r, model.Options{})
	r.Claim(t, q.ID)
	storetest.Exec(t, r.DB, "UPDATE requests SET run = $1, begun = $2", "20260103-020000-abcd", now.Add(-2*time.Hour).UnixMilli())
	q = r.StateOf(t, q.ID)
	r.Executor.Processes.Update(q, func(l *executor.Process) { l.Child = cmd.Process })
	for want := 1; want <= 2; want++ {
		for range 3 {
			r.Queue.EnforceLimits(t.Context(), q)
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
		*now = now.Add(2 * dispatch.StopWithin)
	}
}

// TestRunWaitsForBusyDatabase: a run that cannot be recorded yet waits, with its secret answers.
func TestRunWaitsForBusyDatabase(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, prompts: {pin: {type: secret}}}\n")
		q := worktest.Ask(ana, t, r, model.Options{Answers: map[string]string{"pin": "4711"}})
		busy, cancel := context.WithCancel(t.Context())
		cancel()
		if r.Queue.Start(busy, r.StateOf(t, q.ID), nil) == nil {
			t.Error("expected an error of the database")
		}
		if got := r.StateOf(t, q.ID); got.State != model.RequestQueued {
			t.Errorf("it does not wait, but is %s: %s", got.State, got.Error)
		}
		must(t, r.Queue.Start(t.Context(), r.StateOf(t, q.ID), nil))
		if got := r.StateOf(t, q.ID); got.State != model.RequestRunning {
			t.Errorf("afterwards it is %s: %s", got.State, got.Error)
		}
	})
}
