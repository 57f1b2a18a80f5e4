package converge

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
)

func TestDrainedHostKeepsOthersInService(t *testing.T) {
	j := newJob(t)
	j.enroll("a", "b")
	j.expect(0, "a", "b")
	j.end()
	j.expect(0)

	// Both have missed a release, and a was left drained.
	j.run(revision.Event{Revision: "next", Verdict: revision.Released, Applied: []string{"other"}})
	j.Drained = []string{"a"}
	j.expect(0, "a")
	j.end("a")
	j.enroll("new")
	j.expect(0, "new")
	j.end()
	j.expectState("b", model.ConvergencePending, "a is still drained")

	j.expect(time.Minute, "a")
	j.end()
	j.Drained = nil
	j.expect(0, "b")
}
