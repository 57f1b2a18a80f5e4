package api

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"volant/controller/server/history"
	"volant/controller/server/runner"
)

// job is one of a project.
type job struct {
	Project     string   `json:"project"`
	Name        string   `json:"job"`
	Description string   `json:"description,omitempty"`
	Playbooks   []string `json:"playbooks"`
	Prompts     []string `json:"prompts" doc:"Variables that may be chosen"`
	Approve     string   `json:"approve,omitempty" doc:"A second person of this group has to agree"`

	LastRun *history.Run `json:"last_run,omitempty"`
}

// request is a run that was asked for.
type request struct {
	ID      int64        `json:"request"`
	Project string       `json:"project"`
	Job     string       `json:"job"`
	State   runner.State `json:"state"`
	Who     string       `json:"who"`
	Asked   time.Time    `json:"asked"`
	Run     string       `json:"run,omitempty" doc:"The name of its run, as soon as there is one"`
	Error   string       `json:"error,omitempty"`
	Waits   string       `json:"waits,omitempty" doc:"What it waits for"`
	Server  string       `json:"server,omitempty" doc:"The id of the server that runs it; before that, of the one that was asked"`
	Retry   int64        `json:"retry,omitempty" doc:"The request that runs the job again, since this run was interrupted"`
}

func (a *API) requestOf(ctx context.Context, q *runner.Request) (*answer[request], error) {
	waits, err := a.Runner.Tells(ctx, q)
	if err != nil {
		return nil, a.failed(err)
	}
	return &answer[request]{request{q.ID, q.Project, q.Job, q.State, q.Who, q.Asked, q.Run, q.Error, waits, q.Server, q.Retry}}, nil
}

// runInput is a run that is asked for.
type runInput struct {
	Limit   string            `json:"limit,omitempty" doc:"Only on these hosts or groups"`
	Hosts   []string          `json:"hosts,omitempty" maxItems:"100000" doc:"Only on these hosts: names, not patterns"`
	Check   bool              `json:"check,omitempty" doc:"Only say what would change"`
	Answers map[string]string `json:"answers,omitempty" doc:"Variables that the job asks for"`
	Reason  string            `json:"reason,omitempty" doc:"Others read it in the log"`
	Anyway  bool              `json:"anyway,omitempty" doc:"Also outside its windows, and while runs are paused: for administrators, with a reason"`
	Command *runner.Command   `json:"command,omitempty" doc:"For the job adhoc: what to run"`
}

// againInput is a run that is asked for once more.
type againInput struct {
	On     runner.Which `json:"on,omitempty" enum:"all,undone,failed,unreachable" default:"all" doc:"The hosts of that run on which it runs; undone are those that failed or were unreachable"`
	Hosts  []string     `json:"hosts,omitempty" maxItems:"100000" doc:"Only these of them"`
	Check  bool         `json:"check,omitempty" doc:"Only say what would change"`
	Reason string       `json:"reason,omitempty" doc:"Others read it in the log"`
	Anyway bool         `json:"anyway,omitempty" doc:"Also outside its windows, and while runs are paused: for administrators, with a reason"`
}

// RequestInput names a request.
type RequestInput struct {
	Request int64 `path:"request" minimum:"1" doc:"The number of the request"`
}

func (a *API) jobs() {
	huma.Register(a.huma, operation("list-jobs", "/jobs", "What the server runs"),
		func(ctx context.Context, _ *struct{}) (*answer[[]job], error) {
			latest, err := a.History.Latest(ctx)
			if err != nil {
				return nil, a.failed(err)
			}
			out := []job{}
			for _, p := range a.Runner.Projects.List() {
				for _, j := range p.Jobs {
					it := job{Project: p.Name, Name: j.Name, Description: j.Description, Playbooks: []string{}, Prompts: []string{}, Approve: j.Approve}
					it.LastRun = latest[p.Name+"/"+j.Name]
					for _, path := range j.Playbook {
						it.Playbooks = append(it.Playbooks, path.Value)
					}
					for name := range j.Prompts {
						it.Prompts = append(it.Prompts, name)
					}
					out = append(out, it)
				}
			}
			return &answer[[]job]{out}, nil
		})
	ask := operation("run-job", "/jobs/{project}/{job}/runs", "Run a job")
	ask.Method, ask.DefaultStatus = http.MethodPost, http.StatusAccepted
	huma.Register(a.huma, ask, func(ctx context.Context, in *struct {
		Project string `path:"project"`
		Job     string `path:"job"`
		Body    runInput
	},
	) (*answer[request], error) {
		q, err := a.Runner.Ask(ctx, in.Project, in.Job, runner.Options{
			Limit: in.Body.Limit, Hosts: in.Body.Hosts, Check: in.Body.Check, Answers: in.Body.Answers, Anyway: in.Body.Anyway, Command: in.Body.Command,
		}, in.Body.Reason)
		if err != nil {
			return nil, a.mistaken(err)
		}
		return a.requestOf(ctx, q)
	})
	again := operation("run-again", "/runs/{run}/again", "Run the job of a run once more, on all or some of its hosts")
	again.Method, again.DefaultStatus = http.MethodPost, http.StatusAccepted
	huma.Register(a.huma, again, func(ctx context.Context, in *struct {
		RunInput
		Body againInput
	},
	) (*answer[request], error) {
		before, o, err := a.Runner.Again(ctx, in.Run, in.Body.On, in.Body.Hosts)
		if err != nil {
			return nil, a.mistaken(err)
		}
		o.Check, o.Anyway = in.Body.Check, in.Body.Anyway
		q, err := a.Runner.Ask(ctx, before.Project, before.Job, o, in.Body.Reason)
		if err != nil {
			return nil, a.mistaken(err)
		}
		return a.requestOf(ctx, q)
	})
	huma.Register(a.huma, operation("get-request", "/requests/{request}", "What became of a run that was asked for"),
		func(ctx context.Context, in *RequestInput) (*answer[request], error) {
			q, err := a.Runner.Request(ctx, in.Request)
			if err != nil {
				return nil, a.mistaken(err)
			}
			return a.requestOf(ctx, q)
		})
	cancel := operation("cancel-request", "/requests/{request}/cancel", "Interrupt a run, or withdraw it")
	cancel.Method, cancel.DefaultStatus = http.MethodPost, http.StatusNoContent
	huma.Register(a.huma, cancel, func(ctx context.Context, in *RequestInput) (*struct{}, error) {
		if err := a.Runner.Cancel(ctx, in.Request); err != nil {
			return nil, a.mistaken(err)
		}
		return nil, nil
	})
}

// mistaken is the answer for an error of the runner.
func (a *API) mistaken(err error) error {
	if m, ok := errors.AsType[runner.Mistake](err); ok {
		return huma.Error422UnprocessableEntity(string(m))
	}
	return a.failed(err)
}
