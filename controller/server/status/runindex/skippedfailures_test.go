package runindex_test

import (
	"testing"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
)

func TestCheckThatSkipsTheFailedTaskKeepsTheFailure(t *testing.T) {
	f := newFixture(t)
	earlier := byte(record.OK)
	run := func(check bool, outcome byte) {
		r := atCommit("1", nil)
		r.Check = check
		r.Tasks = append(r.Tasks, sample.Task{Name: "earlier", On: func(string) sample.Outcome { return sample.Outcome{Is: earlier} }})
		r.Tasks = append(r.Tasks, sample.Task{Name: "health", On: func(string) sample.Outcome { return sample.Outcome{Is: outcome} }})
		f.run(r)
	}

	run(false, record.Failed)
	for range 2 {
		run(true, record.Skipped)
		f.expectFindings("a check that skips the task", "failing", "failing health")
	}
	for _, earlier = range []byte{record.Changed, record.Failed, record.OK, record.Unreachable, record.Unreachable, record.OK} {
		run(true, record.Skipped)
		if earlier == record.OK || earlier == record.Changed {
			f.expectFindings("a check whose earlier task has the outcome "+string(earlier), "failing", "failing health")
		}
	}
	run(true, record.OK)
	f.expectFindings("a check that runs it", "ok")

	run(false, record.Failed)
	run(false, record.Skipped)
	f.expectFindings("a run that no longer needs it", "ok")
}
