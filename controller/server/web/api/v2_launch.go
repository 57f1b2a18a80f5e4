package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"volant/controller/inspect/ask"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/work/requests"
)

// Submission has the fields of every operation that requests a run.
type Submission struct {
	Hosts  List[string] `json:"hosts,omitempty" minItems:"1" maxItems:"100000" doc:"Only these hosts: exact names, not groups or patterns"`
	Check  *bool        `json:"check,omitempty" doc:"Run in check mode"`
	Reason string       `json:"reason,omitempty" doc:"For approvers and the audit log"`
	Force  bool         `json:"force,omitempty" doc:"Ignore maintenance windows and a pause; for administrators, with a reason"`
}

// Answered adds the values of prompts.
type Answered struct {
	Submission
	Answers map[string]json.RawMessage `json:"answers,omitempty" doc:"Values of the job's prompts, each of its prompt's type"`
}

// Launch is the input of launch-job.
type Launch struct {
	Answered
	Limit     string       `json:"limit,omitempty" pattern:"[^\\s,:]" patternDescription:"a host pattern that is not empty" doc:"A host pattern, as for --limit"`
	Ref       string       `json:"ref,omitempty" minLength:"1" doc:"A branch or tag"`
	Tags      List[string] `json:"tags,omitempty" minItems:"1"`
	SkipTags  List[string] `json:"skip_tags,omitempty"`
	Verbosity int          `json:"verbosity,omitempty" minimum:"0" maximum:"4"`
	Inventory string       `json:"inventory,omitempty" minLength:"1" doc:"One of the job's launch.inventories"`
	Plan      bool         `json:"plan,omitempty" doc:"Make a plan to look at, as volant plan does. It implies check"`
	Cautious
	Bound
}

// Cautious lets a requester read the warnings of a request before it exists.
type Cautious struct {
	RefuseWarnings bool `json:"refuse_warnings,omitempty" doc:"If the request would have warnings, answer 412 with them and request nothing"`
}

// Rerun is the input of rerun.
type Rerun struct {
	Answered
	On string `json:"on,omitempty" enum:"all,failed,unreachable,failed_or_unreachable,unfinished" doc:"Which hosts of the earlier run; default: all. unfinished is failed_or_unreachable plus the hosts that the run stopped or never started"`
	Bound
}

// Remediate is the input of remediate-finding.
type Remediate struct {
	Answered
	Shown string `json:"shown,omitempty" minLength:"1" maxLength:"200" doc:"The token of the preview of a remedy. If the run would differ from it, answer 409 and request nothing"`
}

// Command is an ad hoc command.
type Command struct {
	Pattern    string `json:"pattern" minLength:"1" doc:"A host pattern"`
	Module     string `json:"module,omitempty" minLength:"1" doc:"Default: command"`
	Args       string `json:"args,omitempty" doc:"As KEY=VALUE or JSON; never a template"`
	Become     bool   `json:"become,omitempty"`
	BecomeUser string `json:"become_user,omitempty" minLength:"1"`
	Diff       bool   `json:"diff,omitempty"`
	Forks      int    `json:"forks,omitempty" minimum:"1"`
	Timeout    int    `json:"timeout_seconds,omitempty" minimum:"1" doc:"The task timeout"`
	OneLine    bool   `json:"one_line,omitempty" doc:"Print one line for each host"`
	Hidden     bool   `json:"-"`
}

// Adhoc is the input of run-adhoc-command.
type Adhoc struct {
	Command
	Submission
	Limit string `json:"limit,omitempty" pattern:"[^\\s,:]" patternDescription:"a host pattern that is not empty" doc:"A host pattern, as for --limit"`
	Cautious
}

// Question is the input of ask-hosts.
type Question struct {
	Question string `json:"question" minLength:"1" doc:"The question, in the syntax of volant ask"`
}

// Answers are the answers of hosts to a question.
type Answers struct {
	Question string          `json:"question"`
	Asked    int             `json:"asked"`
	Matching int             `json:"matching"`
	Answers  List[HostReply] `json:"answers"`
}

// HostReply is an answer and the hosts that gave it.
type HostReply struct {
	Text    string       `json:"answer,omitempty"`
	Matches bool         `json:"matches"`
	Error   string       `json:"error,omitempty"`
	Hosts   List[string] `json:"hosts"`
	Details any          `json:"details,omitempty" doc:"The updates and services, as volant ask --json prints them"`
}

func replyOf(g *ask.Group) HostReply {
	reply := HostReply{Text: g.Text, Matches: g.Matches, Error: g.Error, Hosts: g.Hosts}
	if g.Details != nil {
		reply.Details = g.Details
	}
	return reply
}

func (s Submission) options() model.Options {
	return model.Options{Hosts: s.Hosts, Check: s.Check != nil && *s.Check, Force: s.Force}
}

func (s Answered) options() model.Options {
	o := s.Submission.options()
	o.Values = map[string]any{}
	for name, value := range s.Answers {
		o.Values[name] = value
	}
	return o
}

func (b Launch) options() model.Options {
	o := b.Answered.options()
	o.Limit, o.Ref, o.Tags, o.SkipTags, o.Verbosity, o.Inventory = b.Limit, b.Ref, b.Tags, b.SkipTags, b.Verbosity, b.Inventory
	o.Check, o.PlanOnly, o.Binding = o.Check || b.Plan, b.Plan, b.binding()
	return o
}

// submit registers an operation that requests a run.
func submit[I any](v *v2, route, id, summary string, do func(context.Context, *I) (*model.Request, error)) {
	create(v, http.StatusAccepted, op(route, id, summary), func(ctx context.Context, in *I) (Request, string, error) {
		q, err := do(ctx, in)
		if err != nil {
			return Request{}, "", err
		}
		out, err := v.requestOf(ctx, q)
		return out, fmt.Sprint("/requests/", q.ID), err
	})
}

func (v *v2) launches() {
	v.previews()
	submit(v, "POST /jobs/{project}/{job}/launch", "launch-job", "Request a run of a job", func(ctx context.Context, in *JobBody[Launch]) (*model.Request, error) {
		return v.launch(ctx, in.Project, in.Job, in.Body.options(), in.Body.Reason, in.Body.Cautious)
	})
	submit(v, "POST /projects/{id}/adhoc", "run-adhoc-command", "Request an ad hoc command", func(ctx context.Context, in *IDBody[string, Adhoc]) (*model.Request, error) {
		o := in.Body.options()
		o.Command, o.Limit = new(model.Command(in.Body.Command)), in.Body.Limit
		return v.launch(ctx, in.ID, jobs.AdhocName, o, in.Body.Reason, in.Body.Cautious)
	})
	submit(v, "POST /runs/{run}/rerun", "rerun", "Request a run with the options of an earlier one", v.rerun)
	submit(v, "POST /findings/{id}/remediate", "remediate-finding", "Request the remedy of a finding on its hosts", v.remediate)
	respond(v, op("POST /jobs/{project}/{job}/ask", "ask-hosts", "Run a read-only query on the hosts of a job"), func(ctx context.Context, in *JobBody[Question]) (*Answers, error) {
		r, err := v.Services.Remote.AskHosts(ctx, in.Project, in.Job, in.Body.Question)
		if err != nil {
			return nil, err
		}
		return &Answers{r.Question, r.Asked, r.Matching, each(r.Answers, replyOf)}, nil
	})
}

// launch requests a run, unless it would have warnings that the requester refuses.
func (v *v2) launch(ctx context.Context, project, job string, o model.Options, reason string, c Cautious) (*model.Request, error) {
	draft, err := v.Services.Requests.Draft(ctx, project, job, o, reason)
	if err != nil {
		return nil, err
	}
	if c.RefuseWarnings {
		warnings, err := v.Services.Requests.Rollbacks().Warnings(ctx, draft)
		if len(warnings) > 0 {
			return nil, huma.Error412PreconditionFailed(strings.Join(warnings, " "))
		}
		if err != nil {
			return nil, fmt.Errorf("finding the warnings of a request: %w", err)
		}
	}
	return v.Services.Requests.Add(ctx, draft)
}

func (v *v2) rerunOptions(ctx context.Context, in *RunBody[Rerun]) (*model.Request, model.Options, error) {
	b, which := in.Body, requests.Which(in.Body.On)
	if b.On == "failed_or_unreachable" {
		which = requests.Undone
	}
	before, o, err := v.Services.Requests.Rerun(ctx, in.Run, which, b.Hosts)
	o.Values, o.Force, o.Binding = b.options().Values, b.Force, b.binding()
	if b.Check != nil {
		o.Check = *b.Check
	}
	return before, o, err
}

func (v *v2) rerun(ctx context.Context, in *RunBody[Rerun]) (*model.Request, error) {
	before, o, err := v.rerunOptions(ctx, in)
	if err != nil {
		return nil, err
	}
	return v.Services.Requests.Submit(ctx, before.Project, before.Job, o, in.Body.Reason)
}

func (v *v2) remediate(ctx context.Context, in *IDBody[string, Remediate]) (*model.Request, error) {
	f, err := v.History.FindingToActOn(ctx, in.ID, in.Body.Hosts)
	if err != nil {
		return nil, err
	}
	if !v.Services.Reconciler.Remediates(f) {
		return nil, model.Conflict("No job of this server can remediate this finding.")
	}
	o := in.Body.options()
	o.Hosts, o.Binding = f.Hosts, model.Binding{Shown: in.Body.Shown}
	project, job, _ := strings.Cut(f.Job, "/")
	return v.Services.Reconciler.Remediate(ctx, project, job, o, in.Body.Reason)
}
