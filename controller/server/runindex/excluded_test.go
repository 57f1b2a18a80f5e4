package runindex

import (
	"testing"

	"volant/controller/server/model"
)

func TestHostThatAReleaseExcludesIsNotNew(t *testing.T) {
	for run, want := range map[string]model.HostStatus{"1": model.HostPending, "": model.HostNew} {
		c := model.Convergence{State: model.ConvergencePending, New: true, Replaced: true, Unselected: true, Run: run}
		if got := convergenceStatus(c); got != want {
			t.Errorf("with the run %q, expected %s, got %s", run, want, got)
		}
	}
}
