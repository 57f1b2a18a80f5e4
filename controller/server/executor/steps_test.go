package executor

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/server/model"
	"volant/controller/server/store"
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
func stepOf(t *testing.T, e *Executor, parent *model.Request, stage int, results model.Results) *model.Request {
	t.Helper()
	p := &model.Pipeline{ID: parent.ID, Stages: stepStages(parent.RunSpec)}
	for i := range stage {
		p.Stages[i].State, p.Stages[i].User, p.Stages[i].Results = model.StageSucceeded, "ben", results
	}
	q, err := e.stepRequest(t.Context(), parent, p, stage)
	must(t, err)
	return q
}

func TestStepsKeepTheirOwnApprovals(t *testing.T) {
	e, ana, _ := inDirectory(t, stepJobs)
	parent := ask(ana, t, e, model.Options{})
	for stage, want := range map[int]model.RequestState{0: model.RequestQueued, 2: model.RequestQueued, 3: model.RequestAwaitingApproval, 5: model.RequestAwaitingApproval} {
		if q := stepOf(t, e, parent, stage, model.Results{}); q.State != want || (q.Approver == "ben") != (stage == 2) {
			t.Errorf("stage %d: got %s, approved by %q; want %s", stage, q.State, q.Approver, want)
		}
	}
}

func TestStepsAreCheckedWhenRequested(t *testing.T) {
	e, ana, _ := inDirectory(t, stepJobs)
	if _, err := e.Submit(ana, "infra", "site", model.Options{Answers: map[string]string{"version": "3"}}, ""); !strings.Contains(refusal(err), "The step guarded cannot run") {
		t.Errorf("expected the step's choices to refuse the value, got %v", err)
	}
	q := ask(ana, t, e, model.Options{})
	policy := model.Policy{Teams: map[string]model.Team{"dev": {Users: []string{"ana"}}}, Restricted: map[string][]model.Grant{"infra": {{Team: "dev", Job: "site", Rights: model.RightRun}}}}
	err := e.checkSteps(q, nil, e.Projects.Get("infra"), policy, &model.User{Name: "ana", Role: model.Operator})
	if !strings.Contains(refusal(err), "the right run on infra/build") {
		t.Errorf("expected a refusal without the right to run a step, got %v", err)
	}
}

func TestNestedStepGetsPromptsAndResults(t *testing.T) {
	e, ana, _ := inDirectory(t, stepJobs)
	var results model.Results
	must(t, json.Unmarshal([]byte(`{"results": {"own": 2, "key": "x", "version": "9", "ansible_host": "x", "groups": 1, "a-b": 1,
		"masked": ["a********"], "cut": "a... (5 bytes more)", "data": {"z\":": ["{{ 1 }}\"", 1.50], "__ansible_vault": "x"}}}`), &results))
	parent := ask(ana, t, e, model.Options{Limit: "web", Answers: map[string]string{"version": "2", "pin": "hunter22"}})
	q := stepOf(t, e, stepOf(t, e, parent, 6, results), 0, model.Results{})
	vars, err := json.Marshal(q.Definition.ExtraVars)
	must(t, err)
	const want = `{"data":{"z\":":[{"__ansible_unsafe":"{{ 1 }}\""},1.50],"__ansible_vault":{"__ansible_unsafe":"x"}},"own":1,"version":{"__ansible_unsafe":"2"}}`
	if string(vars) != want || q.Options.Limit != "web" || e.unseal(q)["pin"] != "hunter22" || strings.Contains(q.Encode(), "hunter22") {
		t.Errorf("got the variables %s and the spec %s; want %s, the limit and a sealed secret", vars, q.Encode(), want)
	}
	if got := q.Options.Step.Withheld; len(got) != 8 || got["masked"] != "it contains a secret" {
		t.Errorf("expected 8 withheld results, got %q", got)
	}
	p, j, err := e.currentJob(q)
	must(t, err)
	spec, err := e.buildSpec(q.RunSpec, p, j, q.Content)
	if must(t, err); spec.Digest() != q.Digest() {
		t.Errorf("expected the same spec at the start:\n%s\n%s", q.Encode(), spec.Encode())
	}
}

func TestResultsAreBounded(t *testing.T) {
	for size, want := range map[int]int{1: maxResults, 10_000: 6} {
		all := model.Results{Values: map[string]json.RawMessage{}}
		for i := range 500 {
			all.Values[fmt.Sprint("v", i)] = json.RawMessage(strings.Repeat("1", size))
		}
		if r := passable(all, nil); len(r.Values) != want || len(r.Withheld) != maxWithheld+1 {
			t.Errorf("values of %d bytes: got %d and %d withheld, want %d and %d", size, len(r.Values), len(r.Withheld), want, maxWithheld+1)
		}
	}
}

func TestSlicesAreDisjointAndNotEmpty(t *testing.T) {
	for n, want := range map[int][][]string{2: {{"h1", "h10"}, {"h2"}}, 9: {{"h1"}, {"h2"}, {"h10"}}} {
		var got [][]string
		for _, s := range sliceStages([]string{"h10", "h2", "h1"}, n) {
			got = append(got, s.Hosts)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%d slices (-want +got):\n%s", n, diff)
		}
	}
}

func TestScheduledStepsKeepTheirCommit(t *testing.T) {
	jobs := func(word string) string {
		return "vars: {word: " + word + "}}\n  release: {steps: [site]"
	}
	e, _, _, push := inGit(t, jobs("old"))
	_, err := e.SubmitScheduled(t.Context(), model.ScheduledRun{Project: "infra", Job: "release"}, func(*store.Tx, int64) error { return nil })
	must(t, err)
	parent := e.stateOf(t, 1)
	push(jobs("new"))
	q := stepOf(t, e, parent, 0, model.Results{})
	if spec, _, err := e.admit(t.Context(), q); err != nil || spec.Content != parent.Content || spec.Definition.ExtraVars["word"] != "old" {
		t.Errorf("expected the step at the commit of its pipeline, got %s, %v", spec.Encode(), err)
	}
}
