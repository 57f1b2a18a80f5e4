package api

import (
	"bytes"
	"context"

	"volant/controller/change/plan"
	"volant/controller/server/model"
)

// Plan is what a check run found, and what a run is held to.
type Plan struct {
	Run      string            `json:"run_id" doc:"The check run that made it"`
	Summary  PlanSummary       `json:"summary"`
	Hosts    List[string]      `json:"hosts"`
	Entries  List[PlanEntry]   `json:"entries" doc:"In the order of the tasks"`
	Failures List[PlanFailure] `json:"failures" doc:"The hosts that could not be planned"`
	Pending  List[string]      `json:"pending_hosts,omitempty" doc:"Offline hosts of a job with converge. They are not among hosts, and get the revision once it is released"`

	Resources List[PlanResource] `json:"resources" doc:"What the entries act on, in the order of the tasks"`

	Waves      List[PlannedWave] `json:"waves,omitempty" doc:"The stages of the job's rollout. Until that starts, those that it would have now"`
	WavesError string            `json:"waves_error,omitempty" doc:"Why the rollout would be refused, or why its waves are unknown"`
}

// PlanResource is one thing on some hosts that a task acts on.
type PlanResource struct {
	Action     string       `json:"action" enum:"add,change,remove,run,restart,may_change,read"`
	Kind       string       `json:"kind" doc:"Such as file, package or command"`
	Name       string       `json:"name" doc:"A path, a name or a command line"`
	Attributes string       `json:"attributes,omitempty" doc:"Such as 0644 root:root"`
	OldVersion string       `json:"old_version,omitempty" doc:"Of a package that is replaced or removed, if the plan fixes it"`
	NewVersion string       `json:"new_version,omitempty" doc:"Of a package that is installed, if the plan fixes it"`
	Notes      List[string] `json:"notes,omitempty"`
	Details    List[string] `json:"details,omitempty" doc:"Lines with further arguments and the diff"`
	Task       PlanTask     `json:"task"`
	Hosts      List[string] `json:"hosts"`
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

	ToAdd        int `json:"add_resource_count"`
	ToChange     int `json:"change_resource_count"`
	ToRemove     int `json:"remove_resource_count"`
	MayChange    int `json:"may_change_resource_count"`
	Commands     int `json:"run_resource_count"`
	Restarts     int `json:"restart_resource_count"`
	Tasks        int `json:"task_count"`
	AnyArguments int `json:"any_arguments_task_count" doc:"The tasks that the run is allowed with any arguments"`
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

	Environment  string       `json:"environment,omitempty" doc:"A JSON object"`
	BecomeUser   string       `json:"become_user,omitempty"`
	Check        string       `json:"check,omitempty" enum:"changed,unchanged,not_evaluated" doc:"What check mode reported. Plans of 0.3.0 lack it"`
	Caveat       string       `json:"caveat,omitempty" doc:"Why the run may do something else than check mode reported"`
	Unknown      List[string] `json:"unknown_arguments,omitempty" doc:"The arguments with values that are known only at apply"`
	AnyArguments bool         `json:"any_arguments" doc:"The run is allowed the task with any arguments"`
	Times        int          `json:"times,omitempty" doc:"How often it occurs on each host, if more than once"`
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
		Summary: PlanSummary{
			s.Hosts, s.FailedHosts, s.ChangedHosts, s.UncertainHosts, s.UnchangedHosts, s.Changes, s.Unevaluated, s.AtApply,
			s.ToAdd, s.ToChange, s.ToRemove, s.MayChange, s.Commands, s.Restarts, s.Tasks, s.AnyArguments,
		},
		Resources: each(r.Resources(), func(r plan.TaskResource) PlanResource {
			return PlanResource{string(r.Action), r.Kind, r.Name, r.Attributes, r.OldVersion, r.NewVersion, r.Notes, r.Details, PlanTask(r.Task), r.Hosts}
		}),
		Entries: each(r.Entries, func(e plan.Entry) PlanEntry {
			return PlanEntry{
				string(e.Class), PlanTask(e.Task), e.Hosts, e.Delegate, e.Item, e.Args, e.Diff, e.FullReason(), e.ReadsOnly,
				e.Environment, e.BecomeUser, string(e.Check), e.Caveat, e.Unknown, e.AllowsAny(), e.Times,
			}
		}),
		Pending:    r.Pending,
		Waves:      each(r.Waves, func(w plan.Wave) PlannedWave { return PlannedWave{w.Name, w.Hosts, w.Team, w.Message} }),
		WavesError: r.WavesError,
		Failures: each(r.Failures, func(f plan.Failure) PlanFailure {
			return PlanFailure{PlanTask(f.Task), f.Hosts, f.Message, f.Unreachable}
		}),
	}
}

func (v *v2) plans() {
	planOperations(v, "/requests/{id}", "request", func(ctx context.Context, in *ByID[int64]) (string, *model.Request, error) {
		q, err := v.Services.Requests.Request(ctx, in.ID)
		return "", q, err
	})
	planOperations(v, "/runs/{run}", "run", func(ctx context.Context, in *RunInput) (string, *model.Request, error) {
		_, s, err := v.History.Summary(ctx, in.Run)
		if err != nil {
			return "", nil, err
		}
		return in.Run, v.requestOfRun(ctx, s.Request, in.Run, s.Begun), nil
	})
}

type markdown struct {
	ContentType string `header:"Content-Type" hidden:"true"`
	Body        []byte
}

// planOperations registers the two formats of the plan of a resource.
func planOperations[I any](v *v2, path, noun string, owner func(context.Context, *I) (run string, _ *model.Request, _ error)) {
	find := func(ctx context.Context, in *I, private bool) (*plan.Report, error) {
		run, q, err := owner(ctx, in)
		if err != nil {
			return nil, err
		}
		r, _, err := v.Services.Reviews.ShownPlan(ctx, run, q, private)
		if err != nil {
			return nil, err
		}

		shown := *r // r is shared
		stages, why := v.Services.Reviews.WavesOfPlan(ctx, q)
		for _, s := range stages {
			shown.Waves = append(shown.Waves, plan.Wave{Name: s.Name, Hosts: s.Hosts, Team: s.Team, Message: s.Message})
		}
		shown.WavesError = why
		return &shown, nil
	}
	respond(v, op("GET "+path+"/plan", "get-"+noun+"-plan", "Get the plan that a "+noun+" is held to or has made"), func(ctx context.Context, in *I) (Plan, error) {
		r, err := find(ctx, in, true)
		if err != nil {
			return Plan{}, err
		}
		return planOf(r), nil
	})
	o := op("GET "+path+"/plan/markdown", "get-"+noun+"-plan-markdown", "Get the plan of a "+noun+" as Markdown")
	o.Responses = binary("text/markdown", "It fits a pull request comment")
	handle(v, o, func(ctx context.Context, in *I) (*markdown, error) {
		var text bytes.Buffer
		r, err := find(ctx, in, false)
		if err == nil {
			err = plan.Markdown(&text, r)
		}
		return &markdown{"text/markdown; charset=utf-8", text.Bytes()}, err
	})
}
