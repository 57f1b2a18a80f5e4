package api

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2/sse"

	"volant/controller/server/model"
	"volant/controller/server/status/reconcile"
	"volant/controller/server/status/runindex"
	"volant/controller/server/work/dispatch"
	"volant/internal/wait"
)

// HostCounts counts hosts by status.
type HostCounts struct {
	Hosts       int `json:"total"`
	InSync      int `json:"in_sync"`
	Drifted     int `json:"drifted"`
	Pending     int `json:"pending_changes"`
	New         int `json:"new"`
	Failed      int `json:"failed"`
	Unreachable int `json:"unreachable"`
	Unknown     int `json:"unknown"`
}

// Fleet is the status of all hosts, or of a group.
type Fleet struct {
	Hosts     HostCounts          `json:"hosts"`
	Yesterday *HostCounts         `json:"hosts_yesterday,omitempty"`
	CheckedAt time.Time           `json:"checked_at,omitzero" doc:"When the latest run started"`
	Jobs      List[FleetJob]      `json:"jobs"`
	Failures  List[model.Failure] `json:"failures" doc:"Current failures of projects and jobs"`

	FailedJobs List[FailedJob] `json:"failed_jobs" doc:"Jobs that have failed, although their hosts may be in sync"`

	UnreleasedJobs List[UnreleasedJob] `json:"unreleased_jobs" doc:"Jobs whose newest commit is rejected, or adds hosts that wait for a release"`
}

// UnreleasedJob is a job whose newest commit waits for a user.
type UnreleasedJob struct {
	Job        string       `json:"job"`
	Summary    string       `json:"summary" doc:"A text that says what to do"`
	RejectedBy int64        `json:"rejected_by_request_id,omitempty"`
	Hosts      List[string] `json:"new_hosts" doc:"The hosts that only the newest commit has, in a job with converge"`
}

func unreleasedJobOf(u reconcile.Unreleased) UnreleasedJob {
	return UnreleasedJob{u.Name, u.Sentence(), u.RejectedBy, u.Hosts}
}

// FailedJob is a job with its last request, pipeline or run.
type FailedJob struct {
	Job      string    `json:"job"`
	Request  *Request  `json:"request,omitempty" doc:"It did not start"`
	Pipeline *Pipeline `json:"pipeline,omitempty"`
	Run      *Run      `json:"run,omitempty"`
}

func failedJobs(ctx context.Context, v *v2, known []model.Failure) (List[FailedJob], error) {
	jobs, err := v.Services.FailedJobs(ctx, known)
	return each(jobs, func(j dispatch.FailedJob) FailedJob {
		switch {
		case j.Request != nil:
			return FailedJob{Job: j.Name, Request: new(v.listedRequest(ctx, j.Request))}
		case j.Run != nil:
			return FailedJob{Job: j.Name, Run: new(runOf(j.Run))}
		}
		return FailedJob{Job: j.Name, Pipeline: new(pipelineOf(j.Pipeline))}
	}), err
}

// FleetJob is the status of a job's hosts.
type FleetJob struct {
	Job       string     `json:"job"`
	Run       string     `json:"run_id"`
	StartedAt time.Time  `json:"started_at"`
	Hosts     HostCounts `json:"hosts"`
}

// Change is a task that changed hosts, summed over runs.
type Change struct {
	Task   string    `json:"task"`
	Job    string    `json:"job,omitempty"`
	Run    string    `json:"run_id" doc:"The latest of the runs"`
	Number int       `json:"task_number"`
	At     time.Time `json:"changed_at"`
	Hosts  int       `json:"host_count" doc:"In the latest of the runs"`
	Runs   int       `json:"run_count"`
}

// Group is an inventory group.
type Group struct {
	Name string `json:"name"`
}

// SearchResults are the first matches of each kind.
type SearchResults struct {
	Jobs      List[string]             `json:"jobs" doc:"As PROJECT/JOB"`
	Hosts     List[string]             `json:"hosts"`
	Runs      List[Run]                `json:"runs"`
	Findings  List[FindingMatch]       `json:"findings"`
	Tasks     List[TaskMatch]          `json:"tasks"`
	Packages  List[model.FoundPackage] `json:"packages"`
	Truncated List[string]             `json:"truncated" doc:"The lists that have further matches"`
}

// FindingMatch is a result whose task name or message matches a search.
type FindingMatch struct {
	Outcome Outcome   `json:"outcome"`
	Task    string    `json:"task"`
	Message string    `json:"message,omitempty"`
	Run     string    `json:"run_id"`
	Number  int       `json:"task_number"`
	At      time.Time `json:"found_at"`
	Hosts   int       `json:"host_count"`
	Check   bool      `json:"check" doc:"The run was in check mode"`
}

// TaskMatch is a task whose name matches a search.
type TaskMatch struct {
	Task string `json:"task"`
	Job  string `json:"job"`
	Run  string `json:"run_id"`
}

// Update tells a client to read again what it shows.
type Update struct {
	Version uint64 `json:"version"`
}

// InGroup filters by inventory group.
type InGroup struct {
	Group string `query:"group" doc:"Only hosts of this inventory group"`
}

func (v *v2) fleet() {
	respond(v, op("GET /fleet", "get-fleet", "Get the status of all hosts"), func(ctx context.Context, in *InGroup) (*Fleet, error) {
		f, err := v.History.Fleet(ctx, in.Group)
		if err != nil {
			return nil, err
		}
		failures, err := v.Services.Projects.Failures(ctx)
		if err != nil {
			return nil, err
		}
		jobs := each(f.Jobs, func(j *runindex.JobLine) FleetJob { return FleetJob{j.Name, j.Run, j.At, HostCounts(j.Counts)} })
		unreleased, err := v.Services.Reconciler.UnreleasedJobs(ctx)
		if err != nil {
			return nil, err
		}
		failed, err := failedJobs(ctx, v, failures)
		return &Fleet{HostCounts(f.States), (*HostCounts)(f.Yesterday), f.Checked, jobs, failures, failed, each(unreleased, unreleasedJobOf)}, err
	})
	listByKey(v, op("GET /groups", "list-groups", "List inventory groups"), func(g Group) string { return g.Name },
		func(ctx context.Context, _ *Paging) ([]Group, error) {
			names, err := v.History.Index.GroupNames(ctx)
			return each(names, func(name string) Group { return Group{name} }), err
		})
	listInOrder(v, op("GET /changes", "list-changes", "List what runs have changed, newest first"), func(ctx context.Context, in *struct {
		Paging
		InGroup
		Since time.Time `query:"since" doc:"Default: 24 hours ago"`
	},
	) ([]Change, error) {
		if in.Since.IsZero() {
			in.Since = time.Now().Add(-24 * time.Hour)
		}
		list, _, err := v.History.Index.RecentChanges(ctx, in.Since, in.Group, math.MaxInt32)
		return each(list, func(c model.Change) Change { return Change(c) }), err
	})
	respond(v, op("GET /search", "search", "Search jobs, hosts, runs, tasks, messages, packages and commits"), v.search)
	sse.Register(v.ops, op("GET /events", "follow-updates", "Receive a server-sent event whenever runs, hosts or requests change"),
		map[string]any{"update": Update{}}, v.updates)
}

func (v *v2) search(ctx context.Context, in *struct {
	Text string `query:"q" required:"true" maxLength:"500"`
},
) (*SearchResults, error) {
	f, err := v.History.Search(ctx, in.Text)
	if err != nil {
		return nil, err
	}
	return &SearchResults{
		Jobs:  v.matchingJobs(ctx, in.Text),
		Hosts: f.Hosts, Runs: each(f.Runs, runOf), Packages: f.Packages, Truncated: slices.Sorted(maps.Keys(f.Truncated)),
		Tasks: each(f.Tasks, func(t model.FoundTask) TaskMatch { return TaskMatch(t) }),
		Findings: each(f.Findings, func(f model.FoundFinding) FindingMatch {
			return FindingMatch{outcomes[f.State], f.Task, f.Message, f.Run, f.Number, f.At, f.Hosts, f.Check}
		}),
	}, nil
}

func (v *v2) updates(ctx context.Context, _ *struct{}, send sse.Sender) {
	for {
		version, next := v.History.Changes.Value()
		if send.Data(Update{version}) != nil || !wait.Sleep(ctx, eventInterval) {
			return
		}
		select {
		case <-next:
		case <-ctx.Done():
			return
		}
	}
}
