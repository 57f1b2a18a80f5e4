package api

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"volant/controller/server/model"
	"volant/controller/server/pipeline"
	"volant/controller/server/projects"
	"volant/controller/server/requests"
	"volant/controller/server/runspec"
)

// request is a requested run.
type request struct {
	ID       int64              `json:"request"`
	Project  string             `json:"project"`
	Job      string             `json:"job"`
	State    model.RequestState `json:"state"`
	Who      string             `json:"who"`
	Asked    time.Time          `json:"asked"`
	Approver string             `json:"approver,omitempty"`
	Run      string             `json:"run,omitempty" doc:"The name of the run, once it has started"`
	Cause    model.Cause        `json:"cause,omitempty" enum:"canceled,rejected,expired,superseded,not_admitted,start_failed,stopped,server_lost,held,pipeline_failed,undone,plan_failed,upgrades_kept" doc:"Why the run did not complete"`
	Error    string             `json:"error,omitempty"`
	Waits    string             `json:"waits,omitempty" doc:"Why the request is waiting"`
	Server   string             `json:"server,omitempty" doc:"The ID of the server that runs the request or, before it starts, of the server that received it"`
	Retry    int64              `json:"retry,omitempty" doc:"The request that retries this interrupted run"`
	Answers  map[string]string  `json:"answers,omitempty" doc:"The values of its prompts, including defaults; secrets are masked"`
	Spec     model.RunSpec      `json:"spec" doc:"The specification of the run"`
	Digest   string             `json:"digest" doc:"Identifies the specification; an approval must include it"`

	Pipeline PipelineStatus `json:"pipeline,omitempty" doc:"The status of its rollout, steps or slices. It then has a run, the last one, only after it has succeeded"`

	Warnings []string `json:"warnings,omitempty" doc:"What the requester must know, such as that the run applies a rejected change again. Only for a new request"`
}

// requestOf translates the result of a call to a service.
func (a *API) requestOf(ctx context.Context, q *model.Request, err error) (request, error) {
	var waits string
	if err == nil {
		waits, err = a.Services.Requests.Waits(ctx, q)
	}
	if err != nil {
		return request{}, err
	}
	out := request{
		ID: q.ID, Project: q.Project, Job: q.Job, State: q.State, Who: q.Requester.Name, Asked: q.Requested, Approver: q.Approver, Run: q.Run,
		Cause: q.Cause, Error: q.Error, Waits: waits, Server: q.Server, Retry: q.Retry, Answers: runspec.PromptValues(q.RunSpec), Spec: q.RunSpec, Digest: q.Digest(),
	}
	if q.Pipeline != "" {
		p, err := a.Services.Rollouts.Pipeline(ctx, q.ID)
		if err != nil {
			return request{}, err
		}
		// Released clients take the outcome of the run for that of the request.
		out.Pipeline = PipelineStatus(q.Pipeline)
		if n := pipeline.StageNumber(p); n > 0 && q.State == model.RequestFinished {
			out.Run = p.Stages[n-1].LastRun()
		} else if q.State.Open() {
			out.Waits = cmp.Or(p.Message, "The "+p.Kind.Noun()+" is running.")
		}
	}
	out.Spec.Options.Answers = map[string]string{}
	for name := range q.Options.Answers {
		out.Spec.Options.Answers[name] = out.Answers[name]
	}
	return out, nil
}

// newRequestOf is requestOf with the warnings.
func (a *API) newRequestOf(ctx context.Context, q *model.Request, err error) (request, error) {
	out, err := a.requestOf(ctx, q, err)
	if err == nil {
		out.Warnings, err = a.Services.Requests.Rollbacks().Warnings(ctx, q)
	}
	return out, err
}

// refuseWarnings returns an error with the warnings that a request would have, if there are any.
func (a *API) refuseWarnings(ctx context.Context, project, job string, o model.Options, reason string) error {
	draft, err := a.Services.Requests.Draft(ctx, project, job, o, reason)
	if err != nil {
		return err
	}
	warnings, err := a.Services.Requests.Rollbacks().Warnings(ctx, draft)
	if len(warnings) == 0 {
		return err
	}
	return huma.Error412PreconditionFailed(strings.Join(warnings, " "))
}

// requestOfRun returns the request that a record names, or nil. The record may be from another
// server or outlive its request. It is also shown without a database.
func (a *API) requestOfRun(ctx context.Context, id int64, run string, started time.Time) *model.Request {
	if id != 0 && a.Services != nil {
		if q, err := a.Services.Requests.Request(ctx, id); err == nil && q.HasRun(run, started) {
			return q
		}
	}
	return nil
}

// requestError is the response for an error of a service.
func (a *API) requestError(err error) error {
	switch {
	case errors.As(err, new(huma.StatusError)):
		return err
	case errors.As(err, new(projects.NotReadyError)):
		return huma.ErrorWithHeaders(huma.Error503ServiceUnavailable(err.Error()), http.Header{"Retry-After": {"5"}})
	case errors.As(err, new(model.NotFoundError)):
		return huma.Error404NotFound(err.Error())
	case errors.As(err, new(model.ForbiddenError)):
		return huma.Error403Forbidden(err.Error())
	case errors.As(err, new(model.UserError)):
		return huma.Error422UnprocessableEntity(err.Error())
	}
	return a.failed(err)
}

type runInput struct {
	Limit   string            `json:"limit,omitempty" doc:"Limit the run to these hosts or groups"`
	Hosts   []string          `json:"hosts,omitempty" maxItems:"100000" doc:"Limit the run to these hosts: exact names, not groups or patterns. An empty list is an error"`
	Check   bool              `json:"check,omitempty" doc:"Run in check mode"`
	Plan    bool              `json:"plan,omitempty" doc:"Make a plan to look at. It implies check"`
	Answers map[string]string `json:"answers,omitempty" doc:"The values of the job's prompts"`
	Reason  string            `json:"reason,omitempty" doc:"Recorded in the audit log"`
	Anyway  bool              `json:"anyway,omitempty" doc:"Ignore maintenance windows and a pause; for administrators, with a reason"`
	Command *model.Command    `json:"command,omitempty" doc:"The command to run; only for the job adhoc"`

	Ref       string   `json:"ref,omitempty" doc:"Launch option: a branch or tag in place of the project's"`
	Tags      []string `json:"tags,omitempty" doc:"Launch option: only tasks with one of these tags. An empty list is an error"`
	SkipTags  []string `json:"skip_tags,omitempty" doc:"Launch option: tags to skip in addition to the job's"`
	Verbosity int      `json:"verbosity,omitempty" doc:"Launch option: the number of -v options, up to 4"`
	Inventory string   `json:"inventory,omitempty" doc:"Launch option: one of the inventories that the job lists"`

	RefuseWarnings bool `json:"refuse_warnings,omitempty" doc:"If the request would have warnings, return them with the status 412 and request nothing"`
}

type againInput struct {
	On      requests.Which    `json:"on,omitempty" enum:"all,undone,failed,unreachable" default:"all" doc:"Which hosts of the earlier run to include; undone selects failed and unreachable hosts"`
	Hosts   []string          `json:"hosts,omitempty" maxItems:"100000" doc:"Narrow the selection to these hosts. An empty list is an error"`
	Check   *bool             `json:"check,omitempty" doc:"Run in check mode. Default: the mode of the earlier run"`
	Answers map[string]string `json:"answers,omitempty" doc:"Prompt values that replace those of the earlier run. Secret values must be sent again"`
	Reason  string            `json:"reason,omitempty" doc:"Recorded in the audit log"`
	Anyway  bool              `json:"anyway,omitempty" doc:"Ignore maintenance windows and a pause; for administrators, with a reason"`
}

// RequestInput names a request.
type RequestInput struct {
	Request int64 `path:"request" minimum:"1" doc:"The request ID"`
}

type requestBody[B any] struct {
	RequestInput
	Body B
}

type approveInput struct {
	Digest string `json:"digest" minLength:"64" maxLength:"64" doc:"The digest of the request, as it was reviewed"`
}

type rejectInput struct {
	Reason string `json:"reason,omitempty"`
}

func (a *API) requests() {
	post := func(id, path, summary string, status int) huma.Operation {
		op := change(http.MethodPost, id, path, summary, status)
		op.RejectUnknownQueryParameters = true // ?check=true must not start a real run
		return op
	}
	respond(a, post("run-job", "/jobs/{project}/{job}/runs", "Run a job", http.StatusAccepted), func(ctx context.Context, in *JobBody[runInput]) (request, error) {
		b := in.Body
		o := model.Options{
			Limit: b.Limit, Hosts: b.Hosts, Check: b.Check || b.Plan, PlanOnly: b.Plan, Answers: b.Answers, Force: b.Anyway, Command: b.Command,
			Ref: b.Ref, Tags: b.Tags, SkipTags: b.SkipTags, Verbosity: b.Verbosity, Inventory: b.Inventory,
		}
		if b.RefuseWarnings {
			if err := a.refuseWarnings(ctx, in.Project, in.Job, o, b.Reason); err != nil {
				return request{}, err
			}
		}
		q, err := a.Services.Requests.Submit(ctx, in.Project, in.Job, o, b.Reason)
		return a.newRequestOf(ctx, q, err)
	})
	respond(a, post("run-again", "/runs/{run}/again", "Rerun a job on all or some hosts of an earlier run", http.StatusAccepted), func(ctx context.Context, in *RunBody[againInput]) (request, error) {
		q, err := a.rerun(ctx, in.Run, in.Body, nil)
		return a.newRequestOf(ctx, q, err)
	})
	respond(a, operation("get-request", "/requests/{request}", "Get a request and its status"),
		func(ctx context.Context, in *RequestInput) (request, error) {
			q, err := a.Services.Requests.Request(ctx, in.Request)
			return a.requestOf(ctx, q, err)
		})
	act(a, post("approve-request", "/requests/{request}/approve", "Approve a run", http.StatusNoContent), func(ctx context.Context, in *requestBody[approveInput]) error {
		return a.Services.Requests.Approve(ctx, in.Request, in.Body.Digest)
	})
	act(a, post("reject-request", "/requests/{request}/reject", "Reject a run that awaits approval", http.StatusNoContent), func(ctx context.Context, in *requestBody[rejectInput]) error {
		return a.Services.Requests.Reject(ctx, in.Request, in.Body.Reason)
	})
	act(a, post("cancel-request", "/requests/{request}/cancel", "Cancel a request, or interrupt its run", http.StatusNoContent),
		func(ctx context.Context, in *RequestInput) error {
			return a.Services.Queue.Cancel(ctx, in.Request)
		})
}

// rerun requests a run again. values are typed answers.
func (a *API) rerun(ctx context.Context, run string, in againInput, values map[string]any) (*model.Request, error) {
	before, o, err := a.Services.Requests.Rerun(ctx, run, in.On, in.Hosts)
	if err != nil {
		return nil, err
	}
	for _, name := range o.SecretAnswers {
		if _, given := in.Answers[name]; !given && values[name] == nil && o.Undo == nil {
			return nil, model.UserError("The value of the secret prompt " + name + " is not stored. Send it again under answers, or with -e in a terminal.")
		}
	}
	answers := map[string]string{}
	maps.Copy(answers, o.Answers)
	maps.Copy(answers, in.Answers)
	o.Answers, o.Values, o.Force = answers, values, in.Anyway
	if in.Check != nil {
		o.Check = *in.Check
	}
	return a.Services.Requests.Submit(ctx, before.Project, before.Job, o, in.Reason)
}
