package rollouts_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

const stepJobs = `defaults: {playbook: site.yml}
jobs:
  site:
    prompts: {version: {default: "1"}, pin: {type: secret}}
    steps: [build, {approve: leads}, guarded, guarded, {approve: leads}, planned, inner]
    on_failure: build
  inner: {steps: [build]}
  build: {vars: {version: dev, own: 1}, secrets: {key: db}}
  guarded: {approve: leads, prompts: {version: {choices: ["1", "2"]}}}
  planned: {approve: leads, plan: true}
`

// stepOf returns the request for a stage, after ben has passed all approvals.
func stepOf(t *testing.T, e *worktest.Server, parent *model.Request, stage int, results model.Results) *model.Request {
	t.Helper()
	p := &model.Pipeline{ID: parent.ID, Stages: runspec.StepStages(parent.RunSpec)}
	for i := range stage {
		p.Stages[i].State, p.Stages[i].User, p.Stages[i].Results = model.StageSucceeded, "ben", results
	}
	q, err := e.Rollouts.StepRequest(t.Context(), parent, p, stage)
	must(t, err)
	return q
}

func TestStepsKeepTheirOwnApprovals(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, stepJobs)
		parent := worktest.Ask(ana, t, e, model.Options{})
		for stage, want := range map[int]model.RequestState{0: model.RequestQueued, 2: model.RequestQueued, 3: model.RequestAwaitingApproval, 5: model.RequestAwaitingApproval} {
			if q := stepOf(t, e, parent, stage, model.Results{}); q.State != want || (q.Approver == "ben") != (stage == 2) {
				t.Errorf("stage %d: got %s, approved by %q; want %s", stage, q.State, q.Approver, want)
			}
		}
	})
}

func TestStepsAreCheckedWhenRequested(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, stepJobs)
		if _, err := e.Requests.Submit(ana, "infra", "site", model.Options{Answers: map[string]string{"version": "3"}}, ""); !strings.Contains(model.Refusal(err), "The step guarded cannot run") {
			t.Errorf("expected the step's choices to refuse the value, got %v", err)
		}
		q := worktest.Ask(ana, t, e, model.Options{})
		policy := model.Policy{Teams: map[string]model.Team{"dev": {Users: []string{"ana"}}}, Restricted: map[string][]model.Grant{"infra": {{Team: "dev", Job: "site", Rights: model.RightRun}}}}
		err := e.Requests.CheckSteps(q, nil, e.Projects.Get("infra"), policy, &model.User{Name: "ana", Role: model.Operator})
		if !strings.Contains(model.Refusal(err), "the right run on infra/build") {
			t.Errorf("expected a refusal without the right to run a step, got %v", err)
		}
	})
}

func TestNestedStepGetsPromptsAndResults(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		e, ana, _ := worktest.InDirectory(t, stepJobs)
		var results model.Results
		must(t, json.Unmarshal([]byte(`{"results": {"own": 2, "key": "x", "version": "9", "ansible_host": "x", "groups": 1, "a-b": 1,
		"masked": ["a********"], "cut": "a... (5 bytes more)", "data": {"z\":": ["{{ 1 }}\"", 1.50], "__ansible_vault": "x"}}}`), &results))
		parent := worktest.Ask(ana, t, e, model.Options{Limit: "web", Answers: map[string]string{"version": "2", "pin": "hunter22"}})
		q := stepOf(t, e, stepOf(t, e, parent, 6, results), 0, model.Results{})
		vars, err := json.Marshal(q.Definition.ExtraVars)
		must(t, err)
		const want = `{"data":{"z\":":[{"__ansible_unsafe":"{{ 1 }}\""},1.50],"__ansible_vault":{"__ansible_unsafe":"x"}},"own":1,"version":{"__ansible_unsafe":"2"}}`
		if string(vars) != want || q.Options.Limit != "web" || e.Requests.Unseal(q)["pin"] != "hunter22" || strings.Contains(q.Encode(), "hunter22") {
			t.Errorf("got the variables %s and the spec %s; want %s, the limit and a sealed secret", vars, q.Encode(), want)
		}
		if got := q.Options.Step.Withheld; len(got) != 8 || got["masked"] != "it contains a secret" {
			t.Errorf("expected 8 withheld results, got %q", got)
		}
		p, j, err := e.CurrentJob(q)
		must(t, err)
		spec, err := e.Requests.BuildSpec(q.RunSpec, p, j, q.Content)
		must(t, err)
		if spec.Digest() != q.Digest() {
			t.Errorf("expected the same spec at the start:\n%s\n%s", q.Encode(), spec.Encode())
		}
	})
}

func TestScheduledStepsKeepTheirCommit(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		jobs := func(word string) string {
			return "vars: {word: " + word + "}}\n  release: {steps: [site]"
		}
		e, _, _, push := worktest.InGit(t, jobs("old"))
		_, err := e.Queue.SubmitScheduled(t.Context(), model.ScheduledRun{Project: "infra", Job: "release"}, func(*store.Tx, int64) error { return nil })
		must(t, err)
		parent := e.StateOf(t, 1)
		push(jobs("new"))
		q := stepOf(t, e, parent, 0, model.Results{})
		if spec, _, err := e.Requests.Admit(t.Context(), q); err != nil || spec.Content != parent.Content || spec.Definition.ExtraVars["word"] != "old" {
			t.Errorf("expected the step at the commit of its pipeline, got %s, %v", spec.Encode(), err)
		}
	})
}

func TestFailedStepShowsItsTaskOnlyToThoseWhoMayViewIt(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		for want, access := range map[string]*settings.Access{`Task "Write" on web1: No.`: nil, "Request 2 has the error.": {Jobs: map[string]settings.JobAccess{"site": {View: settings.TeamNames{{Value: "shop"}}}}}} {
			e, ana, now := worktest.InDirectory(t, "jobs:\n  site: {steps: [build]}\n  build: {playbook: site.yml}\n")
			r, id := worktest.NewRig(t, e, now), worktest.Ask(ana, t, e, model.Options{}).ID
			step := r.Running()
			project := e.Settings.Current().Projects["infra"]
			project.Access = access
			e.Settings.Current().Projects["infra"] = project
			r.Record(step, []string{"web1"}, []string{"web1"})
			if p := r.Is(id, model.PipelineFailed, want); access != nil && strings.Contains(p.Message, "web1") {
				t.Errorf("expected nothing of the step's run, got %q", p.Message)
			}

			// A right that is granted after the failure does not show the step either.
			rights := model.ProjectRights{Jobs: map[string]model.Rights{"site": model.RightView}}
			later := model.WithPermissions(t.Context(), &model.Permissions{Projects: map[string]model.ProjectRights{"infra": rights}})
			p, pipelineErr := e.DB.Pipeline(later, id)
			list, listErr := e.DB.Pipelines(later, model.PipelineQuery{Limit: 1})
			latest, latestErr := e.DB.LatestPipelines(later)
			q, requestErr := e.DB.Request(later, id)
			must(t, errors.Join(pipelineErr, listErr, latestErr, requestErr))
			for _, got := range []string{p.Message + p.Stages[0].Message, list[0].Message, latest["infra/site"].Message, q.Error} {
				if want := "build failed. Request 2 has the error."; got != want {
					t.Errorf("expected %q for a user who may not view the step, got %q", want, got)
				}
			}
		}
	})
}
