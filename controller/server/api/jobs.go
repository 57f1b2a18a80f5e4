package api

import (
	"cmp"
	"context"
	"errors"

	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/runspec"
)

// job is a job of a project.
type job struct {
	Project     string   `json:"project"`
	Name        string   `json:"job"`
	Description string   `json:"description,omitempty"`
	Playbooks   []string `json:"playbooks"`
	Prompts     []string `json:"prompts" doc:"The variables that a requester can set"`
	Approve     string   `json:"approve,omitempty" doc:"The group whose members approve runs"`

	PromptTypes map[string]jobs.Kind `json:"prompt_types,omitempty" doc:"The type of each prompt: text, textarea, number, bool, choice, multiselect or secret"`
	Launch      []string             `json:"launch,omitempty" doc:"The launch options that the job allows"`

	LastRun  *model.Run      `json:"last_run,omitempty"`
	Commit   string          `json:"commit,omitempty" doc:"The commit in use, for a project in git"`
	Failures []model.Failure `json:"failures,omitempty" doc:"Current failures of the job and its project"`
}

func (a *API) jobs() {
	respond(a, operation("list-jobs", "/jobs", "List jobs"),
		func(ctx context.Context, _ *struct{}) ([]job, error) {
			latest, err := a.History.Index.LatestRuns(ctx)
			failures, ferr := a.Services.Projects.Failures(ctx)
			if err = errors.Join(err, ferr); err != nil {
				return nil, err
			}
			out := []job{}
			for _, p := range a.Services.Projects.Visible(ctx) {
				for _, j := range p.Jobs {
					it := job{Project: p.Name, Name: j.Name, Description: j.Description, Playbooks: append([]string{}, runspec.Values(j.Playbook)...), Prompts: []string{}, Approve: j.Approve}
					it.LastRun, it.Commit, it.Failures = latest[p.Name+"/"+j.Name], p.Commit, model.FailuresOf(failures, p.Name, j.Name)
					it.PromptTypes, it.Launch = map[string]jobs.Kind{}, j.Launch.Names()
					for _, name := range j.PromptNames() {
						it.Prompts, it.PromptTypes[name] = append(it.Prompts, name), cmp.Or(j.Prompts[name].Type, jobs.Text)
					}
					out = append(out, it)
				}
			}
			return out, nil
		})
}
