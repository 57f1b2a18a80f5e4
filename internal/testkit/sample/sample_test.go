package sample_test

import (
	"os/exec"
	"sync"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
)

func TestBrokenRunIsNotRunningWhileTheTestStartsProcesses(t *testing.T) {
	var starters sync.WaitGroup
	t.Cleanup(starters.Wait)
	for range 2 {
		starters.Go(func() {
			for t.Context().Err() == nil {
				_ = exec.CommandContext(t.Context(), "true").Run() // only its start matters
			}
		})
	}

	for range 100 {
		dir := t.TempDir()
		run, err := sample.Begin(dir, sample.Run{Begun: time.Now(), Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "a"}}})
		if err != nil {
			t.Fatal(err)
		}
		if err := run.Break(dir); err != nil {
			t.Fatal(err)
		}
		if record.Going(record.Dir(dir).Path(run.ID())) {
			t.Fatal("expected the record of a broken run to be unlocked")
		}
	}
}
