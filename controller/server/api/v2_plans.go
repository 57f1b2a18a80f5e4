package api

import (
	"bytes"
	"context"

	"volant/controller/change/plan"
)

// Plan is what a check run found, and what a run is held to.
type Plan struct {
	Run      string            `json:"run_id" doc:"The check run that made it"`
	Summary  PlanSummary       `json:"summary"`
	Hosts    List[string]      `json:"hosts"`
	Entries  List[PlanEntry]   `json:"entries" doc:"In the order of the tasks"`
	Failures List[PlanFailure] `json:"failures" doc:"The hosts that could not be planned"`
}

// PlanSummary has the totals of a plan.
type PlanSummary struct {
	Hosts          int `json:"host_count"`
	FailedHosts    int `json:"failed_host_count"`
	ChangedHosts   int `json:"changed_host_count"`
	UncertainHosts int `json:"uncertain_host_count" doc:"Only tasks that check mode cannot evaluate may change them"`
	UnchangedHosts int `json:"unchanged_host_count"`
	Changes        int `json:"change_count"`
	Unevaluated    int `json:"not_evaluated_count"`
	AtApply        int `json:"known_at_apply_count"`
}

// PlanTask is a task of a plan.
type PlanTask plan.Task

// PlanEntry is one distinct thing that the run may do.
type PlanEntry struct {
	Class     string       `json:"class" enum:"change,not_evaluated,known_at_apply"`
	Task      PlanTask     `json:"task"`
	Hosts     List[string] `json:"hosts"`
	Delegate  string       `json:"delegate_to,omitempty"`
	Item      string       `json:"item,omitempty"`
	Args      string       `json:"arguments,omitempty"`
	Diff      string       `json:"diff,omitempty"`
	Reason    string       `json:"reason,omitempty" doc:"Why it is not a change, or why its diff is not shown"`
	ReadsOnly bool         `json:"reads_only" doc:"The task declares that it changes nothing"`
}

// PlanFailure is an error that ended the plan of some hosts.
type PlanFailure struct {
	Task        PlanTask     `json:"task"`
	Hosts       List[string] `json:"hosts"`
	Message     string       `json:"message"`
	Unreachable bool         `json:"unreachable"`
}

func planOf(r *plan.Report) Plan {
	s := r.Summary()
	return Plan{
		Run: r.Run, Hosts: r.Hosts,
		Summary: PlanSummary{s.Hosts, s.FailedHosts, s.ChangedHosts, s.UncertainHosts, s.UnchangedHosts, s.Changes, s.Unevaluated, s.AtApply},
		Entries: each(r.Entries, func(e plan.Entry) PlanEntry {
			return PlanEntry{string(e.Class), PlanTask(e.Task), e.Hosts, e.Delegate, e.Item, e.Args, e.Diff, e.Reason, e.ReadsOnly}
		}),
		Failures: each(r.Failures, func(f plan.Failure) PlanFailure {
			return PlanFailure{PlanTask(f.Task), f.Hosts, f.Message, f.Unreachable}
		}),
	}
}

func (v *v2) plans() {
	planOperations(v, "/requests/{id}", "request", func(ctx context.Context, in *ByID[int64]) (*plan.Report, error) {
		q, err := v.Executor.Request(ctx, in.ID)
		if err != nil {
			return nil, err
		}
		return v.Executor.PlanOf(ctx, q)
	})
	planOperations(v, "/runs/{run}", "run", func(ctx context.Context, in *RunInput) (*plan.Report, error) {
		_, s, err := v.History.Summary(ctx, in.Run)
		if err != nil {
			return nil, err
		}
		if q := v.requestOfRun(ctx, s.Request, in.Run, s.Begun); q != nil && q.Options.Plan != nil {
			return v.Executor.PlanOf(ctx, q)
		}
		made, err := v.History.PlanOf(ctx, in.Run)
		if err != nil {
			return nil, err
		}
		return &made.Report, nil
	})
}

type markdown struct {
	ContentType string `header:"Content-Type" hidden:"true"`
	Body        []byte
}

// planOperations registers the two formats of the plan of a resource.
func planOperations[I any](v *v2, path, noun string, find func(context.Context, *I) (*plan.Report, error)) {
	respond(v, op("GET "+path+"/plan", "get-"+noun+"-plan", "Get the plan that a "+noun+" is held to or has made"), func(ctx context.Context, in *I) (Plan, error) {
		r, err := find(ctx, in)
		if err != nil {
			return Plan{}, err
		}
		return planOf(r), nil
	})
	o := op("GET "+path+"/plan/markdown", "get-"+noun+"-plan-markdown", "Get the plan of a "+noun+" as Markdown")
	o.Responses = binary("text/markdown", "It fits a pull request comment")
	handle(v, o, func(ctx context.Context, in *I) (*markdown, error) {
		var text bytes.Buffer
		r, err := find(ctx, in)
		if err == nil {
			err = plan.Markdown(&text, r)
		}
		return &markdown{"text/markdown; charset=utf-8", text.Bytes()}, err
	})
}
