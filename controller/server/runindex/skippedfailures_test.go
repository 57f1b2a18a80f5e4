package runindex_test

import (
	"testing"

	"volant/controller/record"
	"volant/internal/testkit/sample"
)

func TestCheckThatSkipsTheFailedTaskKeepsTheFailure(t *testing.T) {
	f := newFixture(t)
	run := func(check bool, outcome byte) {
		r := atCommit("1", nil)
		r.Check = check
		r.Tasks = append(r.Tasks, sample.Task{Name: "health", On: func(string) sample.Outcome { return sample.Outcome{Is: outcome} }})
		f.run(r)
	}

	run(false, record.Failed)
	for range 2 {
		run(true, record.Skipped)
		f.expectFindings("a check that skips the task", "failing", "failing health")
	}
	run(true, record.OK)
	f.expectFindings("a check that runs it", "ok")

	run(false, record.Failed)
	run(false, record.Skipped)
	f.expectFindings("a run that no longer needs it", "ok")
}
