package api

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"volant/controller/change/plan"
	"volant/controller/server/model"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/rollouts"
)

// PipelineStatus is the status of a pipeline.
type PipelineStatus string

// Schema implements huma.SchemaProvider.
func (PipelineStatus) Schema(huma.Registry) *huma.Schema {
	return enum[string](nil, slices.Clone(model.PipelineStates)...)
}

// Pipeline is a rollout, a job's steps or its slices.
type Pipeline struct {
	ID         int64              `json:"id" doc:"Also the ID of its request"`
	Project    string             `json:"project"`
	Job        string             `json:"job"`
	Kind       model.PipelineKind `json:"kind" enum:"rollout,steps,slices"`
	Status     PipelineStatus     `json:"status"`
	Message    string             `json:"message,omitempty" doc:"Why it waits or has ended"`
	Held       List[string]       `json:"held_hosts,omitempty" doc:"Left out because the job is held on them, even if the status is succeeded"`
	Pending    List[string]       `json:"pending_hosts,omitempty" doc:"They get the revision later, because they were offline, gone or changed by convergence before their wave or slice"`
	StartedAt  time.Time          `json:"started_at"`
	FinishedAt time.Time          `json:"finished_at,omitzero"`
	Check      bool               `json:"check,omitempty" doc:"It is in check mode"`

	Substatus model.PipelineSubstatus `json:"substatus,omitempty" doc:"Shown in place of the status: hosts_left_out for succeeded, rolling_back for undoing, undo_reversed for undone, or not_undone for partly_undone"`
}

// PipelineDetail is a pipeline with its stages.
type PipelineDetail struct {
	Pipeline
	Hosts      model.SummaryCounts        `json:"host_counts" doc:"The combined results of its waves or slices. An incomplete host with changes also counts as changed"`
	Progress   pipeline.HostProgress      `json:"progress" doc:"All hosts of its waves or slices, and the held ones"`
	Stage      int                        `json:"stage,omitempty" doc:"The number of the stage that it is at"`
	WaitingFor string                     `json:"waiting_for,omitempty" doc:"Why the request of that stage has not started"`
	Actions    List[model.PipelineAction] `json:"actions" doc:"Those that the caller may take now"`
	Stages     List[PipelineStage]        `json:"stages"`

	ResumeHosts List[string] `json:"resume_hosts,omitempty" doc:"Of slices that have failed: the hosts on which resume would run the job"`

	ResumeRefusal string `json:"resume_refusal,omitempty" doc:"Why steps or slices that have failed cannot be resumed now"`

	IncompleteChanged int `json:"incomplete_changed,omitempty" doc:"The number of hosts that host_counts has both as incomplete and as changed"`

	Drained List[string] `json:"drained_hosts,omitempty" doc:"The hosts that its runs have left drained, and that still are"`

	NotUndoable List[plan.Irreversible] `json:"not_undoable,omitempty" doc:"While a rollout awaits approval: the tasks of its plan that an undo would not reverse"`

	UndoWarnings List[string] `json:"undo_warnings,omitempty" doc:"If undo is among the actions: what it would do besides reversing the waves"`

	Undo         *PipelineUndoOptions `json:"undo,omitempty" doc:"The options of the undo that awaits approval or is running"`
	LeftAlone    List[string]         `json:"left_alone_hosts,omitempty" doc:"The hosts that its undo has left alone for a cause, and that no run has changed since"`
	NextCommands List[string]         `json:"next_commands,omitempty" doc:"With left_alone_hosts: a line of text for each command that deals with them"`
}

// PipelineStage is a wave, a slice, a step, an approval, an undo or a rollback.
type PipelineStage struct {
	Number     int                    `json:"number" doc:"Starting at 1"`
	Kind       model.StageKind        `json:"kind" enum:"wave,slice,step,on_failure,approval,undo,rollback"`
	Name       string                 `json:"name"`
	Status     model.StageState       `json:"status" enum:"not_started,running,baking,succeeded,failed,canceled"`
	Message    string                 `json:"message,omitempty"`
	Job        string                 `json:"job,omitempty"`
	Hosts      List[string]           `json:"hosts" doc:"Of a wave, a slice or their undo"`
	Server     string                 `json:"server_id,omitempty" doc:"The server of the latest attempt of a slice. Until that starts, the one that its agents were connected to"`
	Departed   List[string]           `json:"departed_hosts,omitempty" doc:"Those of hosts that have left since they got the revision"`
	Release    int64                  `json:"release,omitempty" doc:"The request whose revision a rollback applies"`
	Attempts   List[StageAttempt]     `json:"attempts" doc:"Resuming a failed stage adds one"`
	Gates      List[model.GateResult] `json:"gates" doc:"The latest result of each gate"`
	BakeUntil  time.Time              `json:"bake_until,omitzero"`
	Team       string                 `json:"team,omitempty" doc:"That approves"`
	User       string                 `json:"decided_by,omitempty" doc:"Who approved, rejected or skipped"`
	StartedAt  time.Time              `json:"started_at,omitzero"`
	FinishedAt time.Time              `json:"finished_at,omitzero"`

	Health  List[model.GateResult] `json:"health,omitempty" doc:"The latest result of drain, baseline, verify and undrain"`
	Skipped List[string]           `json:"skipped_hosts,omitempty" doc:"Those of hosts that did not pass the baseline or verify, and that a user has left behind"`

	model.Results
}

// StageAttempt is a request of a stage.
type StageAttempt struct {
	Request int64        `json:"request_id" doc:"If the stage's job is a pipeline, also the ID of that"`
	Run     string       `json:"run_id,omitempty"`
	Failed  List[string] `json:"failed_hosts" doc:"Including unreachable ones"`

	Server     string `json:"server_id,omitempty" doc:"Of a slice, if servers share the database: the server that has started it"`
	ServerName string `json:"server_name,omitempty"`

	Replaced     bool   `json:"replaced,omitempty" doc:"The check was interrupted and repeated, so none of its results count"`
	AwaitsServer string `json:"awaits_server_id,omitempty" doc:"The server that was lost during the run, and has yet to confirm how it ended"`
}

// PipelineHost is the result of a host in a sliced job.
type PipelineHost struct {
	Name    string  `json:"name"`
	Slice   int     `json:"slice" doc:"The number of its stage"`
	Outcome Outcome `json:"outcome,omitempty" doc:"Missing until its slice has ended, and after the run was deleted"`
	Run     string  `json:"run_id,omitempty" doc:"The run whose result counts"`
}

// PipelineDecision is the input of an action on a pipeline.
type PipelineDecision struct {
	Reason string `json:"reason,omitempty" maxLength:"1000" doc:"Required for skip"`
	Stage  int    `json:"stage,omitempty" minimum:"1" doc:"Answer 409 unless the pipeline is at this stage"`
}

// PipelineUndo is the input of undo-pipeline.
type PipelineUndo struct {
	PipelineDecision
	PipelineUndoOptions
}

// PipelineUndoOptions are the options of the undo of a pipeline.
type PipelineUndoOptions struct {
	UndoOverride
	Credentials bool `json:"restore_credentials,omitempty" doc:"Also restore the passwords and SSH keys that the waves revoked"`
	Exact       bool `json:"exact,omitempty" doc:"Leave mixed hosts alone: the effects of commands would stay, or a used port may close"`
}

func pipelineOf(p *model.Pipeline) Pipeline {
	return Pipeline{p.ID, p.Project, p.Job, p.Kind, PipelineStatus(p.State), p.Message, p.Held, p.Pending, p.Started, p.Finished, p.Check, p.Substatus()}
}

func (v *v2) pipelines() {
	respond(v, op("GET /pipelines", "list-pipelines", "List rollouts, steps and slices, the newest first"), func(ctx context.Context, in *struct {
		Paging
		OfJob
		Status PipelineStatus `query:"status"`
	},
	) (Page[Pipeline], error) {
		return pageFrom(in.Paging, func(p Pipeline) int64 { return p.ID }, func(after int64, n int) ([]Pipeline, error) {
			list, err := v.Services.Rollouts.Pipelines(ctx, model.PipelineQuery{Project: in.Project, Job: in.Job, State: model.PipelineState(in.Status), Before: after, Limit: n})
			return each(list, pipelineOf), err
		})
	})
	respond(v, op("GET /pipelines/{id}", "get-pipeline", "Get a pipeline with its stages and gates"), v.getPipeline)
	respond(v, op("GET /pipelines/{id}/hosts", "list-pipeline-hosts", "List the hosts of slices, each with its one result"), v.listPipelineHosts)
	for action, summary := range map[model.PipelineAction]string{
		model.PipelinePause:   "Let running stages finish, and start no others",
		model.PipelineResume:  "Continue a pipeline, and repeat what failed or was inconclusive",
		model.PipelineSkip:    "Continue past a gate that did not pass",
		model.PipelineCancel:  "End a pipeline, and interrupt its runs",
		model.PipelineApprove: "Approve the manual gate of a pipeline",
		model.PipelineReject:  "Reject the manual gate of a pipeline",
	} {
		act(v, op("POST /pipelines/{id}/"+string(action), string(action)+"-pipeline", summary), func(ctx context.Context, in *IDBody[int64, *PipelineDecision]) error {
			body := cmp.Or(in.Body, &PipelineDecision{})
			return v.Services.Rollouts.ActAt(ctx, in.ID, action, body.Reason, body.Stage)
		})
	}
	act(v, op("POST /pipelines/{id}/undo", "undo-pipeline", "Undo the runs of a pipeline"), func(ctx context.Context, in *IDBody[int64, *PipelineUndo]) error {
		body := cmp.Or(in.Body, &PipelineUndo{})
		choices := model.UndoChoices{Exact: body.Exact, Override: body.Override, Credentials: body.Credentials, Keep: body.Keep}
		return v.Services.Rollouts.Undo(ctx, in.ID, body.Reason, body.Stage, choices)
	})
}

func (v *v2) listPipelineHosts(ctx context.Context, in *struct {
	ByID[int64]
	Paging
},
) (page Page[PipelineHost], _ error) {
	p, err := v.Services.Rollouts.Pipeline(ctx, in.ID)
	if err != nil {
		return page, err
	}
	var hosts []PipelineHost
	for i, s := range p.Stages {
		if s.Kind == model.StageSlice {
			hosts = append(hosts, each(s.Hosts, func(name string) PipelineHost { return PipelineHost{Name: name, Slice: i + 1} })...)
		}
	}
	if page, err = pageInOrder(in.Paging, hosts); err != nil {
		return page, err
	}

	// Only the slices of this page are read.
	var results map[string]rollouts.HostResult
	for i, host := range page.Items {
		if i == 0 || host.Slice != page.Items[i-1].Slice {
			if results, err = v.Services.Rollouts.SliceResults(ctx, p.Stages[host.Slice-1]); err != nil {
				return page, err
			}
		}
		result := results[host.Name]
		page.Items[i].Outcome, page.Items[i].Run = outcomes[result.State], result.Run
	}
	return page, nil
}

func (v *v2) getPipeline(ctx context.Context, in *struct {
	ByID[int64]
	Charts bool `query:"charts" doc:"Include the series of each gate"`
},
) (*PipelineDetail, error) {
	p, err := v.Services.Rollouts.Pipeline(ctx, in.ID)
	if err != nil {
		return nil, err
	}
	results, err := v.Services.Rollouts.PipelineResults(ctx, p)
	if err != nil {
		return nil, err
	}
	out := &PipelineDetail{Pipeline: pipelineOf(p), Hosts: results.Counts, Stage: pipeline.StageNumber(p), WaitingFor: results.Waits, Actions: v.Services.Rollouts.Actions(ctx, p)}
	out.Hosts.Changed = results.Changed
	out.Drained = results.Drained
	out.IncompleteChanged = results.Changed - results.Counts.Changed
	out.ResumeHosts = results.ToResume
	out.ResumeRefusal = results.ResumeRefusal
	out.LeftAlone = pipeline.StoppedHosts(results.Stops)
	out.NextCommands = pipeline.NextCommands(p, results.Stops)
	if u := p.Undo; u != nil && !u.Rollback {
		out.Undo = &PipelineUndoOptions{UndoOverride: UndoOverride{Override: u.Override, Keep: u.Keep}, Credentials: u.Credentials, Exact: u.Exact}
	}
	out.Progress = pipeline.ProgressOf(p)
	if p.State == model.PipelineAwaitingApproval {
		q, err := v.Services.Requests.Request(ctx, p.ID)
		if err != nil {
			return nil, err
		}
		out.NotUndoable = v.Services.Reviews.Irreversible(ctx, q)
	}
	if slices.Contains(out.Actions, model.PipelineUndo) {
		if out.UndoWarnings, err = v.Services.Rollouts.UndoWarnings(ctx, p); err != nil {
			return nil, err
		}
	}
	for i, s := range p.Stages {
		gates := each(s.Gates, func(g model.GateResult) model.GateResult {
			if !in.Charts {
				g.Chart = nil
			}
			return g
		})
		server := s.Server
		if n := len(s.Attempts); n > 0 {
			server = cmp.Or(results.Servers[s.Attempts[n-1].Request].ID, server)
		}
		out.Stages = append(out.Stages, PipelineStage{
			Number: i + 1, Kind: s.Kind, Name: s.Name, Status: s.ShownState(), Message: s.Message, Job: s.Job, Hosts: s.Hosts, Gates: gates,
			Server: server, Departed: s.Departed, Release: s.Release, Health: s.Health, Skipped: s.Skipped,
			Attempts: each(s.Attempts, func(a model.Attempt) StageAttempt {
				ranOn := results.Servers[a.Request]
				return StageAttempt{a.Request, a.Run, a.Failed, ranOn.ID, ranOn.Name, a.Replaced, a.AwaitsServer}
			}),
			BakeUntil: s.BakeUntil, Team: s.Team, User: s.User, StartedAt: s.Started, FinishedAt: s.Finished, Results: s.Results,
		})
	}
	return out, nil
}
