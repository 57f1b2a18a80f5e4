package executor

import (
	"os/exec"
	"slices"
	"testing"

	"volant/controller/server/model"
	"volant/internal/jobenv"
)

func TestOnlyRepairsAndRunsOnHostsThatTheServerChoseArePartial(t *testing.T) {
	some, repair := []string{"web2"}, &model.Remediation{}
	for name, c := range map[string]struct {
		by       model.RequesterKind
		options  model.Options
		converge *model.Converge
		want     jobenv.PartialKind
	}{
		"repair":                {by: model.ByRemediation, options: model.Options{Hosts: some, Remediation: repair}, want: jobenv.PartialRepair},
		"repair for a user":     {by: model.ByUser, options: model.Options{Hosts: some, Remediation: repair}, want: jobenv.PartialRepair},
		"catch_up":              {by: model.BySchedule, options: model.Options{Hosts: some}, want: jobenv.PartialCatchUp},
		"alert":                 {by: model.ByAlert, options: model.Options{Hosts: some}, want: jobenv.PartialAlert},
		"converge.run_once":     {by: model.ByAlert, options: model.Options{Hosts: some}, converge: &model.Converge{RunOnce: true}},
		"schedule with a limit": {by: model.BySchedule, options: model.Options{Limit: "web"}},
		"user":                  {by: model.ByUser, options: model.Options{Hosts: some}},
	} {
		s := model.RunSpec{Requester: model.Trigger(c.by), Options: c.options, Definition: &model.Definition{Converge: c.converge}}
		var cmd exec.Cmd
		if err := new(Executor).PassPartial(t.Context(), s, &cmd); err != nil {
			t.Fatal(err)
		}
		if (len(cmd.Env) > 0 || c.want != "") && !slices.Contains(cmd.Env, jobenv.Partial+"="+string(c.want)) {
			t.Errorf("%s: expected the kind %q, got %q", name, c.want, cmd.Env)
		}
	}
}
