package dispatch_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
	"volant/internal/testkit/worktest"
)

// TestRetryNeedsAnInterruptedProcess gives each process a record without an end, as a full disk does.
func TestRetryNeedsAnInterruptedProcess(t *testing.T) {
	for script, retried := range map[string]bool{"exit 0": false, "exit 2": false, "exit 99": true, "kill -9 $$": true} {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml, retry: true}\n")
		e.Now, e.Program = time.Now, filepath.Join(t.TempDir(), "volant")
		must(t, os.WriteFile(e.Program, []byte("#!/bin/sh\n"+script), 0o700)) //nolint:gosec // a program
		q := worktest.Ask(ana, t, e, model.Options{})
		worktest.Step(t, e)
		if !testwait.Poll(testwait.Timeout, func() bool { return !e.Executor.Processes.Get(q).Exited.IsZero() }) {
			t.Fatalf("%s: expected the process to exit", script)
		}
		const id = "20260103-020000-abcd"
		path := e.History.Records().Path(id)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600), e.History.Add(ana, id))
		storetest.Exec(t, e.DB, "UPDATE requests SET run = $1", id)
		progress, err := e.DB.ProgressOfRunning(ana)
		must(t, err)
		_, err = e.Queue.Supervise(ana, e.StateOf(t, q.ID), progress[q.ID])
		must(t, err)
		e.AwaitTasks()
		if got := e.StateOf(t, q.ID); got.State.Open() || (got.Retry != 0) != retried || (got.Error == "") != retried {
			t.Errorf("%s: state %s, retry %d, error %q; want a retry: %v, or else the reason", script, got.State, got.Retry, got.Error, retried)
		}
	}
}

func TestDamagedRecordEndsItsRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, "jobs:\n  site: {playbook: site.yml}\n")
		const id = "20260103-020000-abcd"
		path := e.History.Records().Path(id)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600), e.History.Add(ana, id))
		storetest.Exec(t, e.DB, "UPDATE runs SET state = 'running'")
		must(t, os.WriteFile(path, []byte("no segment"), 0o600))
		err := e.History.Add(ana, id)
		if state := storetest.Value[string](t, e.DB, "SELECT state FROM runs"); !record.IsDamaged(err) || state != string(record.StateFailed) {
			t.Errorf("got %s and %v, want a failed run and a DamagedError", state, err)
		}
	})
}

func TestCanceledRunIsNotInterrupted(t *testing.T) {
	for _, want := range []record.State{record.StateCancelled, record.StateInterrupted} {
		t.Run(string(want), func(t *testing.T) {
			storetest.Simulate(t, func(t *testing.T) {
				r := worktest.NewReleases(t)
				r.Push("", "play.yml", "- hosts: all", "inventory/hosts", "web1\nweb2\n")
				worktest.Ask(r.Ana, t, r.Server, model.Options{})
				q := r.Running()
				run, err := sample.Begin(string(r.History.Records()), sample.Run{Begun: *r.Clock, Job: q.FullName(), Request: q.ID, Hosts: worktest.BothHosts})
				must(t, err)
				if want == record.StateCancelled {
					must(t, r.Queue.Cancel(r.Ana, q.ID))
				}
				must(t, run.Interrupt())

				for _, when := range []string{"after its end", "after it was indexed again"} {
					must(t, r.History.Add(t.Context(), run.ID()))
					r.Settle()
					indexed, err := r.DB.RunOutcomes(t.Context(), run.ID())
					must(t, err)
					if indexed.State != want {
						t.Errorf("%s: expected %s, got %s", when, want, indexed.State)
					}
				}
			})
		})
	}
}
