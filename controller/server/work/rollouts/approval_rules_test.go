package rollouts

import (
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/work/queue"
)

func TestApprovalCountsOnlyForTheFirstAttemptOfTheNextStep(t *testing.T) {
	approval := model.Stage{Kind: model.StageApproval, State: model.StageSucceeded, Team: "ops", User: "ann"}
	rejection := model.Stage{Kind: model.StageApproval, State: model.StageFailed, Team: "ops", User: "ann"}
	step := model.Stage{Kind: model.StageStep}
	finishedStep := model.Stage{Kind: model.StageStep, State: model.StageSucceeded}
	repeatedStep := model.Stage{Kind: model.StageStep, Attempts: []model.Attempt{{Request: 1}}}

	for _, c := range []struct {
		name                  string
		stages                []model.Stage // the last one is about to start
		specTeam, currentTeam string
		plan                  bool
		want                  string
	}{
		{"directly after the approval", []model.Stage{approval, step}, "ops", "ops", false, "ann"},
		{"the first stage", []model.Stage{step}, "ops", "ops", false, ""},
		{"a step in between", []model.Stage{approval, finishedStep, step}, "ops", "ops", false, ""},
		{"after a rejection", []model.Stage{rejection, step}, "ops", "ops", false, ""},
		{"on_failure", []model.Stage{approval, {Kind: model.StageOnFailure}}, "ops", "ops", false, ""},
		{"a second attempt", []model.Stage{approval, repeatedStep}, "ops", "ops", false, ""},
		{"a step with a plan", []model.Stage{approval, step}, "ops", "ops", true, ""},
		{"another team", []model.Stage{approval, step}, "dba", "dba", false, ""},
		{"the team has changed since", []model.Stage{approval, step}, "ops", "dba", false, ""},
	} {
		q := &model.Request{RunSpec: model.RunSpec{Definition: &model.Definition{Plan: c.plan}, Rules: model.Rules{Approve: c.specTeam}}}
		conditions := queue.Conditions{Rules: &model.Rules{Approve: c.currentTeam}}

		user, ok := precedingApprover(&model.Pipeline{Stages: c.stages}, len(c.stages)-1, q, conditions)
		if user != c.want || ok != (c.want != "") {
			t.Errorf("%s: got the approver %q (%t), want %q", c.name, user, ok, c.want)
		}
	}
}
