package api

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/work/review"
	"volant/controller/server/work/runspec"
)

// Request is a requested run: what it runs, and its progress.
type Request struct {
	ID          int64                      `json:"id"`
	Project     string                     `json:"project"`
	Job         string                     `json:"job"`
	Status      RequestStatus              `json:"status" doc:"When the request is finished, see its run for the outcome"`
	Cause       model.Cause                `json:"cause,omitempty" doc:"Why the run did not complete"`
	Error       string                     `json:"error,omitempty"`
	WaitingFor  string                     `json:"waiting_for,omitempty" doc:"Omitted from lists"`
	Requester   model.Requester            `json:"requested_by"`
	Initiator   string                     `json:"initiator" doc:"The name in requested_by, except for the automatic undo or rollback of a rollout"`
	Reason      string                     `json:"reason,omitempty"`
	RequestedAt time.Time                  `json:"requested_at"`
	StartedAt   time.Time                  `json:"started_at,omitzero"`
	ApprovedBy  string                     `json:"approved_by,omitempty"`
	MayApprove  bool                       `json:"may_approve" doc:"The caller may approve or reject it now"`
	Run         string                     `json:"run_id,omitempty"`
	Server      string                     `json:"server_id,omitempty"`
	Retry       int64                      `json:"retry_id,omitempty" doc:"The request that retries an interrupted run"`
	Content     model.Content              `json:"content"`
	Definition  *model.Definition          `json:"definition,omitempty" doc:"The job definition at the requested commit or content"`
	Rules       Rules                      `json:"rules"`
	Options     ChosenOptions              `json:"options"`
	Answers     map[string]json.RawMessage `json:"answers" doc:"The values of its prompts, including defaults; secrets are masked"`
	Review      *Review                    `json:"review,omitempty" doc:"While it awaits approval; not in lists"`
	Digest      string                     `json:"digest" doc:"Identifies the specification; an approval must include it"`

	RunStatus   RunStatus       `json:"run_status,omitempty" doc:"The outcome of a finished request's run, while the server has that"`
	UndoResult  string          `json:"undo_result,omitempty" doc:"As in its run"`
	NoHosts     bool            `json:"no_hosts_matched,omitempty" doc:"As in its run"`
	NoTask      bool            `json:"no_task_ran,omitempty" doc:"As in its run"`
	Unreachable bool            `json:"only_unreachable,omitempty" doc:"As in its run"`
	Parameters  List[Parameter] `json:"parameters,omitempty" doc:"What it runs, in the words of its page. Omitted from lists"`

	PlanRequest int64  `json:"plan_request_id,omitempty" doc:"The check request that makes its plan"`
	PlanRun     string `json:"plan_run_id,omitempty" doc:"The check run that has made its plan. It is absent until the plan is ready"`
	PlanFor     int64  `json:"plan_for_id,omitempty" doc:"The request whose plan this one makes"`
	PlanNotice  string `json:"plan_notice,omitempty" doc:"How an upgrade of the server affects its plan. Omitted from lists"`

	Warnings List[string] `json:"warnings,omitempty" doc:"What the requester of an open request must know, such as that it applies a rejected change again. Omitted from lists"`

	Rollback       *model.Rollback       `json:"rollback,omitempty" doc:"The request, or the one that it is a part of, rolls the job back"`
	LaterInventory *model.LaterInventory `json:"later_inventory,omitempty" doc:"In a rollback, and in the runs that repeat it"`

	Step           *model.StepInputs `json:"step,omitempty" doc:"What it gets as a step of another job"`
	Alerts         []model.Alert     `json:"alerts,omitempty" doc:"The value of the variable volant_alerts"`
	PipelineStatus PipelineStatus    `json:"pipeline_status,omitempty" doc:"Present once it has started as a pipeline, which has the same ID"`
	Substatus      string            `json:"pipeline_substatus,omitempty" doc:"The substatus of that pipeline"`
	Parent         int64             `json:"pipeline_id,omitempty" doc:"The pipeline of which it is a stage"`
}

// Parameter is a part of a request, for people to read. Any release can change its wording.
type Parameter struct {
	Label string `json:"label"`
	Value string `json:"value"`
}

// Review is what an approver sees besides the request.
type Review struct {
	ExpiresAt     time.Time    `json:"expires_at,omitzero"`
	Hosts         List[string] `json:"hosts" doc:"The hosts that the plays target"`
	HostsError    string       `json:"hosts_error,omitempty" doc:"Why the hosts are unknown"`
	Scope         string       `json:"scope,omitempty" doc:"What the approval allows besides this run"`
	Outdated      string       `json:"outdated,omitempty" doc:"Why it can no longer be approved"`
	WindowsClosed bool         `json:"windows_closed,omitempty" doc:"Once approved, it waits for a maintenance window"`
	Subject       string       `json:"commit_subject,omitempty"`
	Author        string       `json:"commit_author,omitempty"`
	LastCheck     *Run         `json:"last_check,omitempty" doc:"The check of the preview's prediction, if it has one"`
	Preview       *Preview     `json:"preview,omitempty" doc:"What a check of the same run has found. preview-request requests one"`

	NotUndoable List[plan.Irreversible] `json:"not_undoable,omitempty" doc:"The tasks of its plan that an undo would not reverse"`

	NoUndoData List[review.NoUndoData] `json:"no_undo_data,omitempty" doc:"The hosts that its plan would change, and that would keep no undo data"`
	Waves      List[PlannedWave]       `json:"waves,omitempty" doc:"Of a rollout with a plan: its stages if it started now"`
	WavesError string                  `json:"waves_error,omitempty" doc:"Why the waves are unknown, or the rollout would be refused"`
}

// PlannedWave is a stage of a rollout that has not started.
type PlannedWave struct {
	Name    string       `json:"name"`
	Hosts   List[string] `json:"hosts,omitempty"`
	Team    string       `json:"team,omitempty" doc:"The stage is an approval by this team"`
	Message string       `json:"message,omitempty" doc:"Such as the changes that the canaries do not cover"`
}

func plannedWaveOf(s model.Stage) PlannedWave { return PlannedWave{s.Name, s.Hosts, s.Team, s.Message} }

// ChosenOptions are the choices of the requester.
type ChosenOptions struct {
	Check     bool         `json:"check"`
	Plan      bool         `json:"plan,omitempty" doc:"The check run makes a plan that no run is held to"`
	Force     bool         `json:"force"`
	Limit     string       `json:"limit,omitempty"`
	Hosts     List[string] `json:"hosts,omitempty"`
	Ref       string       `json:"ref,omitempty"`
	Tags      List[string] `json:"tags,omitempty"`
	SkipTags  List[string] `json:"skip_tags,omitempty"`
	Verbosity int          `json:"verbosity,omitempty"`
	Inventory string       `json:"inventory,omitempty"`
	Schedule  string       `json:"schedule_id,omitempty" doc:"The schedule that supplies the variables"`
	Command   *Command     `json:"command,omitempty"`
	Undo      *ChosenUndo  `json:"undo,omitempty" doc:"The request reverses a run in place of running the job"`
}

// Approval is the input of approve-request.
type Approval struct {
	Digest string `json:"digest" minLength:"64" maxLength:"64" doc:"The digest of the request, as it was reviewed"`
	Shown  string `json:"shown,omitempty" minLength:"1" maxLength:"200" doc:"The token of the review's preview. If that no longer predicts the run, answer 409"`
}

// Reason is the input of an operation that takes an optional reason.
type Reason struct {
	Reason string `json:"reason,omitempty" maxLength:"1000"`
}

func (r *Reason) text() string { return cmp.Or(r, &Reason{}).Reason }

func (v *v2) listedRequest(ctx context.Context, q *model.Request) Request {
	o := q.Options
	return Request{
		ID: q.ID, Project: q.Project, Job: q.Job, Status: requestStatusOf(q), Cause: q.Cause, Error: q.Error, Requester: q.Requester, Reason: q.Reason,
		RequestedAt: q.Requested, StartedAt: q.Started, ApprovedBy: q.Approver, Run: q.Run, Server: q.Server, Retry: q.Retry,
		MayApprove: q.State == model.RequestAwaitingApproval && v.Services.Requests.MayDecide(ctx, q),
		Content:    q.Content, Definition: q.Definition, Rules: rulesOf(q.Rules), Answers: answersOf(q.RunSpec), Digest: q.Digest(),
		Options: ChosenOptions{o.Check, o.PlanOnly, o.Force, o.Limit, o.Hosts, o.Ref, o.Tags, o.SkipTags, o.Verbosity, o.Inventory, o.Schedule, (*Command)(o.Command), (*ChosenUndo)(o.Undo)},

		PlanRequest: o.PlanRequest, PlanRun: cmp.Or(o.Plan, &model.PlanRef{}).Run, PlanFor: o.PlanFor, Step: o.Step.Shown(), Alerts: o.Alerts,
		Rollback: o.Rollback, LaterInventory: o.LaterInventory, Initiator: q.Initiator(),
		PipelineStatus: PipelineStatus(q.Pipeline), Substatus: string(q.PipelineSubstatus), Parent: cmp.Or(o.Parent, &model.Parent{}).Pipeline,
	}
}

func (v *v2) requestOf(ctx context.Context, q *model.Request) (out Request, err error) {
	list := []Request{v.listedRequest(ctx, q)}
	if err := v.addOutcomes(ctx, list); err != nil {
		return out, err
	}
	out = list[0]
	out.Parameters = each(runspec.Parameters(q.RunSpec), func(row [2]string) Parameter { return Parameter{row[0], row[1]} })
	out.Rollback = v.rollbackOf(ctx, q)
	out.PlanNotice = v.Services.Requests.PlanNotice(ctx, q)
	if out.Warnings, err = v.Services.Requests.Rollbacks().Warnings(ctx, q); err != nil {
		return out, err
	}
	if out.WaitingFor, err = v.Services.Requests.Waits(ctx, q); err != nil || q.State != model.RequestAwaitingApproval {
		return out, err
	}
	r, err := v.Services.Reviews.Review(ctx, q)
	if err != nil {
		return out, err
	}
	out.Review = &Review{ExpiresAt: r.Expires, Hosts: r.Hosts, HostsError: r.HostsError, Subject: r.Subject, Author: r.Author, NotUndoable: v.Services.Reviews.Irreversible(ctx, q)}
	out.Review.Scope = q.ApprovalScope()
	out.Review.Outdated = v.Services.Requests.Unrunnable(ctx, q)
	out.Review.WindowsClosed = !q.Options.Force && !q.Options.Check && !q.Rules.InWindow(v.Services.Now())
	out.Review.NoUndoData = v.Services.Reviews.WithoutUndoData(ctx, q)
	stages, why := v.Services.Reviews.Waves(ctx, q)
	out.Review.Waves, out.Review.WavesError = each(stages, plannedWaveOf), why
	expected, err := v.Services.Reviews.Expected(ctx, q)
	if err != nil {
		return out, err
	}
	out.Review.Preview = previewOf(expected.Preview)
	if expected.Prediction != nil {
		out.Review.LastCheck = &out.Review.Preview.Prediction.Check
	}
	return out, nil
}

// addOutcomes sets the run status of the finished requests in a list.
func (v *v2) addOutcomes(ctx context.Context, list []Request) error {
	var ids []string
	for _, q := range list {
		if q.Run != "" && q.Status == requestStatuses[model.RequestFinished] {
			ids = append(ids, q.Run)
		}
	}
	runs, err := v.History.Index.RunsByID(ctx, ids)
	for i, q := range list {
		if r := runs[q.Run]; r != nil && r.State != record.StateRunning { // the index may lag
			list[i].RunStatus, list[i].UndoResult = runStatusOf(r.State, r.Check), r.UndoResult
			list[i].NoHosts, list[i].NoTask = r.MatchedNoHosts(), r.RanNoTask()
			list[i].Unreachable = r.State == record.StateSomeUnreachable
		}
	}
	return err
}

// answersOf returns the prompt values of a run with their types.
func answersOf(s model.RunSpec) map[string]json.RawMessage {
	out := map[string]json.RawMessage{}
	for name, text := range runspec.PromptValues(s) {
		out[name], _ = json.Marshal(text) // a string always encodes
	}
	for name, p := range cmp.Or(s.Definition, &model.Definition{}).Prompts {
		if p.Value != nil {
			out[name] = p.Value
		} else if !p.Secret { // the variable is undefined
			delete(out, name)
		}
	}
	return out
}

func (v *v2) requests() {
	v.plans()
	respond(v, op("GET /requests", "list-requests", "List requests, by default the newest first"), v.listRequests)
	listByKey(v, op("GET /queue", "list-queue", "List the requests that are pending or running, oldest first"), func(q Request) int64 { return q.ID },
		func(ctx context.Context, in *struct {
			Paging
			OfJob
			Status RequestStatus `query:"status" doc:"awaiting_approval also matches pipeline_status"`
		},
		) ([]Request, error) {
			open, err := v.Services.DB.OpenRequests(ctx)
			open = slices.DeleteFunc(open, func(q *model.Request) bool { return !in.has(q.FullName()) || !in.Status.selects(q) })
			return each(open, func(q *model.Request) Request { return v.listedRequest(ctx, q) }), err
		})
	respond(v, op("GET /requests/{id}", "get-request", "Get a request"), func(ctx context.Context, in *ByID[int64]) (Request, error) {
		q, err := v.Services.Requests.Request(ctx, in.ID)
		if err != nil {
			return Request{}, err
		}
		return v.requestOf(ctx, q)
	})
	act(v, op("POST /requests/{id}/approve", "approve-request", "Approve a request"), func(ctx context.Context, in *IDBody[int64, Approval]) error {
		return v.Services.Reviews.Approve(ctx, in.ID, in.Body.Digest, in.Body.Shown)
	})
	submit(v, "POST /requests/{id}/preview", "preview-request", "Request a check of a request that awaits approval", func(ctx context.Context, in *ByID[int64]) (*model.Request, error) {
		return v.Services.Reviews.RequestPreview(ctx, in.ID)
	})
	act(v, op("POST /requests/{id}/reject", "reject-request", "Reject a request"), func(ctx context.Context, in *IDBody[int64, *Reason]) error {
		return v.Services.Requests.Reject(ctx, in.ID, in.Body.text())
	})
	act(v, op("POST /requests/{id}/cancel", "cancel-request", "Cancel a request, or interrupt its run"), func(ctx context.Context, in *ByID[int64]) error {
		return v.Services.Queue.Cancel(ctx, in.ID)
	})
	act(v, op("POST /runs/{run}/cancel", "cancel-run", "Interrupt a run that this server started"), func(ctx context.Context, in *RunInput) error {
		var run record.Run
		if err := v.report(ctx, in.Run, func(r *record.Report) { run = *r.Run }); err != nil {
			return err
		}
		q := v.requestOfRun(ctx, run.Request, run.ID, run.Begun)
		if q == nil {
			return model.Conflict("This server did not start that run.")
		}
		return v.Services.Queue.Cancel(ctx, q.ID)
	})
}

func (v *v2) listRequests(ctx context.Context, in *struct {
	Paging
	OfJob
	Text   string        `query:"q" maxLength:"500" doc:"Text in the job, the requester or the reason"`
	Sort   string        `query:"sort" default:"-requested" enum:"requested,-requested,job,-job,status,-status,user,-user" doc:"A minus sign sorts in descending order"`
	User   string        `query:"requested_by"`
	Status RequestStatus `query:"status" doc:"awaiting_approval also matches pipeline_status"`
},
) (Page[Request], error) {
	q := model.RequestQuery{Project: in.Project, Job: in.Job, Requester: in.User, Text: in.Text, State: append(keysOf(requestStatuses, in.Status), "")[0]}
	q.Order, q.Ascending = sortOrder(in.Sort)
	if keysOf(canceledStatuses, in.Status) != nil {
		q.State = model.RequestCanceled
	} else if keysOf(failedStatuses, in.Status) != nil {
		q.State = model.RequestFailed
	}
	page, err := pageFrom(in.Paging, func(q Request) int64 { return q.ID }, func(after int64, n int) (out []Request, err error) {
		for q.After, q.Limit = after, n; len(out) < n; {
			list, err := v.Services.DB.Requests(ctx, q)
			for _, r := range list {
				q.After = r.ID
				if in.Status.selects(r) { // several statuses share a stored state
					out = append(out, v.listedRequest(ctx, r))
				}
			}
			if err != nil || len(list) < n {
				return out, err
			}
		}
		return out, nil
	})
	if err != nil {
		return page, err
	}
	return page, v.addOutcomes(ctx, page.Items)
}

// requestOfRun returns the request that a record names, or nil. The record may be from another
// server or outlive its request. It is also shown without a database.
func (v *v2) requestOfRun(ctx context.Context, id int64, run string, started time.Time) *model.Request {
	if id != 0 {
		if q, err := v.Services.Requests.Request(ctx, id); err == nil && q.HasRun(run, started) {
			return q
		}
	}
	return nil
}
