package overlap

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"volant/wire"
)

func startProgram(t *testing.T) *exec.Cmd {
	t.Helper()
	cmd := exec.Command("sleep", "600")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stop(cmd) })
	return cmd
}

func stop(cmd *exec.Cmd) {
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}

func closeRun(t testing.TB, r *Run) {
	t.Helper()
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestWhichRunsWait(t *testing.T) {
	dir := t.TempDir()
	first := New(dir, &wire.JobRun{Job: "site", ID: "a", Request: 5, Beside: []int64{4}})
	task := first.Begin()
	for name, c := range map[string]struct {
		run   wire.JobRun
		waits bool
	}{
		"the next run":                {wire.JobRun{Job: "site", ID: "b", Request: 6}, true},
		"its number after a restore":  {wire.JobRun{Job: "site", ID: "b", Request: 5}, true},
		"one beside another request":  {wire.JobRun{Job: "site", ID: "b", Request: 7, Beside: []int64{6}}, true},
		"itself, with a new agent":    {wire.JobRun{Job: "site", ID: "a", Request: 5}, false},
		"another job":                 {wire.JobRun{Job: "other", ID: "b", Request: 6}, false},
		"a slice that started later":  {wire.JobRun{Job: "site", ID: "b", Request: 6, Beside: []int64{5}}, false},
		"a slice that started before": {wire.JobRun{Job: "site", ID: "b", Request: 4}, false},
		"an undo":                     {wire.JobRun{Job: "site", ID: "b", Request: 6, Undo: true}, false},
	} {
		if err := New(dir, &c.run).Admit(); (err != nil) != c.waits {
			t.Errorf("%s: expected waiting to be %v, got %v", name, c.waits, err)
		}
	}

	task.End()
	if err := New(dir, &wire.JobRun{Job: "site", ID: "b"}).Admit(); err != nil {
		t.Errorf("expected an idle session to block nothing, got %v", err)
	}
	closeRun(t, first)
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("expected no file to be left, got %v", left)
	}
}

func TestProgramBlocksUntilItEndsAlsoAfterItsSession(t *testing.T) {
	dir, program := t.TempDir(), startProgram(t)
	first := New(dir, &wire.JobRun{Job: "site", ID: "a"})
	task := first.Begin()
	task.Program(program.Process.Pid)
	task.End()
	closeRun(t, first)

	next := New(dir, &wire.JobRun{Job: "site", ID: "b"})
	if next.Admit() == nil {
		t.Error("expected the next run to wait")
	}
	stop(program)
	if err := next.Admit(); err != nil {
		t.Errorf("expected the next run to start, got %v", err)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("expected the list to be removed, got %v", left)
	}
}

func TestReusedPIDAndEarlierBootBlockNothing(t *testing.T) {
	p := newProcess(startProgram(t).Process.Pid, plain)
	if p.working() == 0 {
		t.Fatal("expected the process to be found")
	}
	if earlier := (process{PID: p.PID, Noted: p.Noted / 2}); earlier.working() != 0 {
		t.Error("expected a process that started after it was noted to be another one")
	}

	dir := directoryIn(t.TempDir())
	l, err := dir.create(header{Boot: "earlier"})
	if err == nil {
		_, err = l.add(p)
	}
	if err != nil {
		t.Fatal(err)
	}
	l.close()
	if err := os.WriteFile(filepath.Join(string(dir), "damaged"), []byte("{\n\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	if found := dir.inProgress(); len(found) > 0 {
		t.Errorf("expected no task, got %+v", found)
	}
}

func BenchmarkSubTask(b *testing.B) {
	r := New(b.TempDir(), &wire.JobRun{Job: "site", ID: "a"})
	for b.Loop() {
		if err := r.Admit(); err != nil {
			b.Fatal(err)
		}
		r.Begin().End()
	}
	closeRun(b, r)
}

func BenchmarkSession(b *testing.B) {
	dir := b.TempDir()
	for b.Loop() {
		r := New(dir, &wire.JobRun{Job: "site", ID: "a"})
		if err := r.Admit(); err != nil {
			b.Fatal(err)
		}
		r.Begin().End()
		closeRun(b, r)
	}
}
