package undo

import (
	"testing"

	"volant/controller/change"
	"volant/wire"
)

func TestRunOnlyRestartedUnlessItChangedSomethingElse(t *testing.T) {
	for kind, want := range map[wire.ChangeKind]bool{wire.ChangeReload: true, wire.ChangeRestart: true, wire.ChangeUnit: false, wire.ChangeFile: false} {
		var step change.Step
		step.Changes = []wire.Change{{Kind: wire.ChangeReload, Name: "nginx"}, {Kind: kind, Name: "app"}}
		p := &Plan{hosts: map[string]*hostPlan{"web1": {steps: []change.Step{step}}, "web2": {}}}
		if p.OnlyRestarted() != want {
			t.Errorf("%s: expected %t", kind, want)
		}
	}
}
