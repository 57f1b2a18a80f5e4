package api

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"volant/controller/project/yamlfile"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/work/runspec"
)

// Job is a job of volant.yml. The ad hoc commands of a project are its job adhoc.
type Job struct {
	Project      string                  `json:"project"`
	Name         string                  `json:"name"`
	Description  string                  `json:"description,omitempty"`
	Playbooks    List[string]            `json:"playbooks"`
	Inventories  List[string]            `json:"inventories"`
	Limit        string                  `json:"limit,omitempty"`
	Tags         List[string]            `json:"tags"`
	SkipTags     List[string]            `json:"skip_tags"`
	Diff         bool                    `json:"diff"`
	Forks        int                     `json:"forks,omitempty"`
	Vars         any                     `json:"vars,omitempty" doc:"Values whose names suggest a secret are masked"`
	SSHKey       string                  `json:"ssh_key,omitempty" doc:"The name of a secret"`
	Vault        List[string]            `json:"vault" doc:"Names of secrets"`
	Secrets      map[string]string       `json:"secrets,omitempty" doc:"Names of secrets, by variable"`
	Env          map[string]model.EnvVar `json:"env,omitempty" doc:"Environment variables"`
	Push         string                  `json:"push,omitempty" doc:"The branch whose pushes run the job"`
	Notify       List[string]            `json:"notify"`
	AdhocModules List[string]            `json:"adhoc_modules" doc:"The modules that ad hoc commands may use"`
	Prompts      List[Prompt]            `json:"prompts" doc:"In file order"`
	Plan         bool                    `json:"plan" doc:"A run that changes hosts is held to a plan"`
	Rollout      *model.Rollout          `json:"rollout,omitempty"`
	Steps        []model.Step            `json:"steps,omitempty"`
	OnFailure    string                  `json:"on_failure,omitempty" doc:"The job that runs after a step has failed"`
	Slices       int                     `json:"slices,omitempty"`
	SliceSize    int                     `json:"slice_size,omitempty" doc:"The most hosts that a slice has"`
	Watch        *model.Watch            `json:"watch,omitempty" doc:"Absent if the job is not watched"`
	Updates      bool                    `json:"updates" doc:"Its runs ask their hosts about updates"`
	Remediate    *RemediateOptions       `json:"remediate,omitempty"`
	Converge     *ConvergeOptions        `json:"converge,omitempty"`
	Alerts       *AlertOptions           `json:"alerts,omitempty"`
	Launch       AllowedOptions          `json:"launch" doc:"What a requester may choose"`
	Rules        Rules                   `json:"rules"`
	Schedules    List[Schedule]          `json:"schedules"`
	Rights       List[string]            `json:"rights" doc:"The caller's rights: view, run, approve, adhoc"`
	InWindow     bool                    `json:"in_window" doc:"Whether a maintenance window allows changes now"`
	NextRunAt    time.Time               `json:"next_run_at,omitzero"`
	LastRun      *Run                    `json:"last_run,omitempty"`
	Pipeline     *Pipeline               `json:"pipeline,omitempty" doc:"The latest pipeline, unless a run has started since it ended. Its status is that of the job"`
	Check        bool                    `json:"pipeline_check,omitempty" doc:"That pipeline is in check mode"`
	Failures     List[model.Failure]     `json:"failures" doc:"Current failures of the job and its project"`

	model.HealthPlaybooks

	job *jobs.Job
}

// Prompt is a variable that a requester chooses.
type Prompt struct {
	Name     string       `json:"name"`
	Text     string       `json:"text,omitempty"`
	Type     jobs.Kind    `json:"type" enum:"text,textarea,number,bool,choice,multiselect,secret"`
	Required bool         `json:"required"`
	Default  any          `json:"default,omitempty"`
	Choices  List[string] `json:"choices"`
	Min      *float64     `json:"min,omitempty" doc:"The lowest number, or the fewest characters or selections"`
	Max      *float64     `json:"max,omitempty"`
}

// AllowedOptions are the launch options of a job.
type AllowedOptions struct {
	Ref         bool         `json:"ref"`
	Tags        bool         `json:"tags"`
	SkipTags    bool         `json:"skip_tags"`
	Verbosity   bool         `json:"verbosity"`
	Inventories List[string] `json:"inventories"`
}

// Rules determine whether, when and for how long a job may run.
type Rules struct {
	CheckOnly        bool         `json:"check_only"`
	StrictCheck      bool         `json:"strict_check"`
	Approve          string       `json:"approve,omitempty" doc:"The team that approves runs"`
	Windows          List[string] `json:"maintenance_windows"`
	AdhocTeams       List[string] `json:"adhoc_teams"`
	Parallel         bool         `json:"parallel"`
	Concurrent       bool         `json:"concurrent" doc:"Whether runs of the job can overlap if they have no host in common"`
	ApprovalTimeout  float64      `json:"approval_timeout_seconds,omitempty" doc:"Default: 7 days"`
	Retry            bool         `json:"retry"`
	Timeout          float64      `json:"timeout_seconds,omitempty"`
	StopAboveHosts   int          `json:"stop_above_hosts,omitempty"`
	StopAbovePercent float64      `json:"stop_above_percent,omitempty"`
}

// Scan lists what check mode cannot keep from changing hosts.
type Scan struct {
	Tasks List[Remark] `json:"tasks" doc:"Tasks with check_mode: false that may do more than read"`
	Gaps  List[Remark] `json:"gaps" doc:"Parts of the playbooks that could not be scanned"`
}

// Remark is a text about a place in a playbook.
type Remark struct {
	File   string `json:"file,omitempty"`
	Line   int    `json:"line,omitempty"`
	Column int    `json:"column,omitempty"`
	Text   string `json:"text"`
}

// JobInput names a job.
type JobInput struct {
	Project string `path:"project"`
	Job     string `path:"job"`
}

// JobBody is the input of an operation on a job that takes a body.
type JobBody[B any] struct {
	JobInput
	Body B
}

// JobPage names a page of a list that belongs to a job.
type JobPage struct {
	JobInput
	Paging
}

func (in JobInput) fullName() string { return in.Project + "/" + in.Job }

func (v *v2) jobs() {
	respond(v, op("GET /jobs", "list-jobs", "List jobs"), v.listJobs)
	respond(v, op("GET /jobs/{project}/{job}/inventory", "list-job-inventory", "List the hosts of a job with their groups"), v.jobInventory)
	respond(v, op("GET /jobs/{project}/{job}", "get-job", "Get a job"), func(ctx context.Context, in *JobInput) (*Job, error) {
		j, err := v.job(ctx, *in)
		if err != nil {
			return nil, err
		}
		list := []Job{definitionOf(in.Project, j)}
		return &list[0], v.addJobState(ctx, list)
	})
	respond(v, op("GET /jobs/{project}/{job}/findings", "list-job-findings", "List what the last run of a job found on each host"), v.jobFindings)
	respond(v, op("GET /jobs/{project}/{job}/scan", "scan-job", "Find the tasks of a job whose check_mode: false has no effect"), func(ctx context.Context, in *JobInput) (*Scan, error) {
		j, err := v.job(ctx, *in)
		if err != nil || len(j.Playbook) == 0 {
			return nil, cmp.Or[error](err, model.Conflict("Only jobs with playbooks are scanned."))
		}
		scan, remark := v.Services.Projects.Scan(ctx, in.Project, j), func(r jobs.Remark) Remark { return Remark{r.File, r.Line, r.Column, r.Text} }
		return &Scan{each(scan.Tasks, remark), each(scan.Gaps, remark)}, nil
	})
	v.schedules()
}

// job returns a job that the caller may view.
func (v *v2) job(ctx context.Context, in JobInput) (*jobs.Job, error) {
	return v.Services.Projects.VisibleJob(ctx, in.Project, in.Job)
}

func (v *v2) jobFindings(ctx context.Context, in *JobPage) (Page[Finding], error) {
	if _, err := v.job(ctx, in.JobInput); err != nil {
		return Page[Finding]{}, err
	}
	list, _, err := v.History.JobFindings(ctx, in.fullName(), []string{""})
	if err != nil {
		return Page[Finding]{}, err
	}
	page, err := pageInOrder(in.Paging, list)
	return convertPage(page, v.findingOf(ctx)), err
}

// addJobState completes the results of definitionOf.
func (v *v2) addJobState(ctx context.Context, list []Job) error {
	latest, runsErr := v.History.Index.LatestRuns(ctx)
	failures, failuresErr := v.Services.Projects.Failures(ctx)
	next, nextErr := v.Scheduler.NextTimes(ctx)
	pipelines, pipelinesErr := v.Services.DB.LatestPipelines(ctx)
	for i := range list {
		j := &list[i]
		name := j.Project + "/" + j.Name
		j.InWindow, j.NextRunAt = runspec.RulesOf(j.job).InWindow(v.Services.Now()), next[name]
		j.Failures = model.FailuresOf(failures, j.Project, j.Name)
		j.Rights = rightNames(func(r model.Rights) bool { return model.PermissionsFrom(ctx).May(r, j.Project, j.Name) })
		if last := latest[name]; last != nil {
			v.Services.Projects.DescribeRuns(ctx, last)
			j.LastRun = new(runOf(last))
		}
		if p := model.LeadingPipeline(pipelines[name], latest[name]); p != nil {
			q, err := v.Services.DB.Request(ctx, p.ID)
			if err != nil {
				return err
			}
			j.Pipeline, j.Check = new(pipelineOf(p)), q != nil && q.Options.Check
		}
		schedules, err := v.Scheduler.Schedules(ctx, j.Project, j.job, upcomingTimes)
		if err != nil {
			return err
		}
		j.Schedules = each(schedules, scheduleOf)
	}
	return errors.Join(runsErr, failuresErr, nextErr, pipelinesErr)
}

func definitionOf(project string, j *jobs.Job) Job {
	out := Job{
		job: j, Project: project, Name: j.Name, Description: j.Description, Playbooks: runspec.Values(j.Playbook), Inventories: runspec.Values(j.Inventory), Limit: j.Limit,
		Tags: j.Tags, SkipTags: j.SkipTags, Diff: j.Diff, Forks: j.Forks, Vars: runspec.Masked("", j.Vars), SSHKey: j.SSHKey, Vault: j.Vault,
		Secrets: j.Secrets, Env: runspec.EnvOf(j), Push: j.Push, Notify: j.Notify, Rules: rulesOf(runspec.RulesOf(j)),
		Launch: AllowedOptions{j.Launch.Ref, j.Launch.Tags, j.Launch.SkipTags, j.Launch.Verbosity, runspec.Values(j.Launch.Inventories)},
		Plan:   j.Plan, Rollout: j.Rollout.Model(), OnFailure: j.OnFailure.Value, Slices: j.Slices, SliceSize: j.SliceSize, Watch: j.Watch.Model(), Updates: j.CollectsUpdates(),
		Steps: each(j.Steps, func(at yamlfile.At[jobs.Step]) model.Step { return model.Step(at.Value) }),
	}
	out.HealthPlaybooks = j.Health()
	out.setTriggers(j)
	if j.Adhoc != nil {
		out.AdhocModules = slices.Concat(j.Adhoc.Modules, jobs.OnHosts())
	}
	for _, name := range j.PromptNames() {
		p := j.Prompts[name]
		prompt := Prompt{name, p.Text, cmp.Or(p.Type, jobs.Text), p.Needed, nil, p.Choices, p.Min, p.Max}
		if value, err := p.Value(p.DefaultText()); p.Default != nil && err == nil {
			prompt.Default = runspec.Masked(name, value)
		}
		out.Prompts = append(out.Prompts, prompt)
	}
	return out
}

func rulesOf(r model.Rules) Rules {
	return Rules{
		CheckOnly: r.CheckOnly, StrictCheck: r.StrictCheck, Approve: r.Approve, Windows: each(r.Windows, model.Window.String), AdhocTeams: r.AdhocGroups,
		Parallel: r.Parallel, Retry: r.Retry, Timeout: r.Timeout.Seconds(), StopAboveHosts: r.StopAboveHosts, StopAbovePercent: r.StopAbovePercent,
		Concurrent: r.Concurrent, ApprovalTimeout: r.ApprovalTimeout.Seconds(),
	}
}

// JobInventory is a page of the hosts of a job's inventory that are within its limit.
type JobInventory struct {
	Page[InventoryHost]
	Pending  bool      `json:"pending" doc:"The server is listing the hosts or checking for changes. Ask again for the current ones"`
	ListedAt time.Time `json:"listed_at,omitzero" doc:"Absent until the first listing has finished"`
	Error    string    `json:"error,omitempty" doc:"Why the hosts are unknown"`
}

// InventoryHost is a host of a job's inventory.
type InventoryHost struct {
	Name   string       `json:"name"`
	Groups List[string] `json:"groups" doc:"Including parent groups"`
}

func (v *v2) jobInventory(ctx context.Context, in *struct {
	JobInput
	Paging
	InGroup
	Text string `query:"q" maxLength:"500" doc:"Text in the name"`
},
) (*JobInventory, error) {
	inventory, err := v.Services.Remote.VisibleInventory(ctx, in.Project, in.Job)
	if err != nil {
		return nil, err
	}
	hosts := each(inventory.Hosts, func(h model.InventoryHost) InventoryHost { return InventoryHost{h.Name, h.Groups} })
	page, err := pageByKey(in.Paging, slices.DeleteFunc(hosts, func(h InventoryHost) bool {
		return in.Group != "" && !slices.Contains(h.Groups, in.Group) || lacks(h.Name, in.Text)
	}), func(h InventoryHost) string { return h.Name })
	return &JobInventory{page, inventory.Pending, inventory.Listed, inventory.Error}, err
}

// lacks reports whether a filter excludes a text, ignoring case.
func lacks(text, filter string) bool {
	return !strings.Contains(strings.ToLower(text), strings.ToLower(filter))
}
