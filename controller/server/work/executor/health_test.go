package executor_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/internal/jobenv"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestOnlyRunsThatChangeHostsGetTheHealthPlaybooks(t *testing.T) {
	t.Parallel()
	storetest.Simulate(t, func(t *testing.T) {
		e, _, _ := worktest.InDirectory(t, "")
		const all = "--verify=v --drain=d --undrain=u"
		for name, c := range map[string]struct {
			options  model.Options
			args     string
			baseline bool
		}{
			"run":         {model.Options{}, all, false},
			"wave":        {model.Options{Parent: &model.Parent{Kind: model.StageWave}}, all, true},
			"convergence": {model.Options{Converge: &model.ConvergenceRun{}}, all, false},
			"repair":      {model.Options{Remediation: &model.Remediation{}}, all, false},
			"plan":        {model.Options{Check: true, PlanFor: 1}, "", false},
			"command":     {model.Options{Command: &model.Command{}}, "", false},
			"undo":        {model.Options{Undo: &model.Undo{}}, "", false},
		} {
			cmd := &exec.Cmd{}
			d := &model.Definition{HealthPlaybooks: model.HealthPlaybooks{Verify: "v", Drain: "d", Undrain: "u"}}
			must(t, e.Executor.PassHealth(t.Context(), model.RunSpec{Definition: d, Options: c.options}, cmd))
			if strings.Join(cmd.Args, " ") != c.args || slices.Contains(cmd.Env, jobenv.Baseline+"=true") != c.baseline {
				t.Errorf("%s: expected %q and baseline=%t, got %q and %q", name, c.args, c.baseline, cmd.Args, cmd.Env)
			}
		}
	})
}
