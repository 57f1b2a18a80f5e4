package rollouts

import (
	"testing"

	"volant/controller/report/record"
)

func TestFailedStageDoesNotNameARescuedError(t *testing.T) {
	hosts := []string{"web1"}
	r := &record.Report{Wrong: []*record.Finding{
		{Task: "Try", Message: "busy", Hosts: hosts, Rescued: map[string]bool{"web1": true}},
		{Task: "Write", Message: "disk full", Hosts: hosts},
	}}
	if got, want := firstError(r, hosts), ` Task "Write" on web1: disk full.`; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}
