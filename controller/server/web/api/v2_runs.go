package api

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"github.com/danielgtaylor/huma/v2/sse"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// RunInput names a run.
type RunInput struct {
	Run string `path:"run" maxLength:"200" doc:"The name of the run"`
}

// RunBody is the input of an operation on a run that takes a body.
type RunBody[B any] struct {
	RunInput
	Body B
}

// Run is a run as lists show it.
type Run struct {
	ID          string              `json:"id"`
	Job         string              `json:"job,omitempty" doc:"PROJECT/JOB. The job of ad hoc commands is adhoc"`
	Reason      string              `json:"reason,omitempty" doc:"Of its request"`
	Title       string              `json:"title"`
	Status      RunStatus           `json:"status"`
	ExitCode    *int                `json:"exit_code,omitempty"`
	StartedAt   time.Time           `json:"started_at"`
	FinishedAt  time.Time           `json:"finished_at,omitzero"`
	Duration    *float64            `json:"duration_seconds,omitempty"`
	User        string              `json:"user"`
	Machine     string              `json:"machine"`
	Directory   string              `json:"directory"`
	ReportedBy  string              `json:"reported_by,omitempty" doc:"The user who uploaded the record from another machine"`
	Commit      string              `json:"commit,omitempty"`
	Subject     string              `json:"commit_subject,omitempty"`
	Author      string              `json:"commit_author,omitempty"`
	CommitURL   string              `json:"commit_url,omitempty" doc:"The page of the commit on its forge"`
	Branch      string              `json:"branch,omitempty"`
	Dirty       bool                `json:"dirty" doc:"The checkout had uncommitted changes"`
	Check       bool                `json:"check"`
	Undo        bool                `json:"undo,omitempty" doc:"It undoes another run"`
	UndoResult  string              `json:"undo_result,omitempty" enum:"partly_undone,left_alone,not_undoable" doc:"Set if an undo or its preview has the status failed only because it is incomplete"`
	Limit       string              `json:"limit,omitempty" doc:"A pattern, or a description if it has several sources, such as h1 within web"`
	Tasks       int                 `json:"task_count"`
	Error       string              `json:"error,omitempty"`
	NoHosts     bool                `json:"no_hosts_matched,omitempty" doc:"Its plays or its limit selected no host"`
	NoTask      bool                `json:"no_task_ran,omitempty" doc:"It had hosts, but no task for them"`
	Unreachable bool                `json:"only_unreachable,omitempty" doc:"It failed only because some of its hosts were unreachable"`
	Hosts       model.SummaryCounts `json:"host_counts" doc:"An incomplete host with changes also counts as changed"`
	Summary     model.SummaryCounts `json:"summary_counts,omitzero" doc:"Like host_counts, but each host counts once. Absent if the run stopped no host"`
	HostOutcome Outcome             `json:"host_outcome,omitempty" doc:"On the host that the filter names"`
}

// RunDetail is all that is known about a run, except its tasks and hosts.
type RunDetail struct {
	Run
	Command    List[string]               `json:"command"`
	Incomplete string                     `json:"incomplete,omitempty" doc:"What is missing from the record, and why"`
	Truncated  bool                       `json:"truncated" doc:"The run is too long: tasks and findings cover only its beginning"`
	Spent      map[string]float64         `json:"spent_seconds" doc:"Summed over hosts: render, connect, network, host and wait"`
	Previous   string                     `json:"previous_run_id,omitempty" doc:"With the same job, inventory and mode"`
	Stats      *record.Stats              `json:"stats,omitempty" doc:"The results of set_stats; secrets are masked"`
	Request    int64                      `json:"request_id,omitempty"`
	Answers    map[string]json.RawMessage `json:"answers,omitempty" doc:"The values of its prompts; secrets are masked"`
	Lock       string                     `json:"lock,omitempty" doc:"The digest of the project's volant.lock"`
	Repository string                     `json:"repository,omitempty" doc:"The address of the git repository, without credentials"`
	Current    *CurrentTask               `json:"current_task,omitempty" doc:"Of a run in progress"`

	Health  List[model.GateResult] `json:"health,omitempty" doc:"The results of drain, baseline, verify and undrain"`
	Drained List[string]           `json:"drained_hosts,omitempty" doc:"The hosts that it has drained, and has not undrained"`

	Held      List[string] `json:"held_hosts,omitempty" doc:"The selected hosts that it has left out, because the job is held on them"`
	Unmatched List[string] `json:"unmatched_limit,omitempty" doc:"The parts of the requested limit that match no host of the job"`
}

// CurrentTask is the task that a run is at.
type CurrentTask struct {
	Name    string       `json:"name"`
	Done    int          `json:"finished_host_count"`
	Total   int          `json:"host_count"`
	Running List[string] `json:"running_hosts" doc:"The hosts that the run waits for"`
}

func currentTaskOf(r *record.Report) *CurrentTask {
	_, p := r.WithProgress()
	if p == nil {
		return nil
	}
	return &CurrentTask{Name: p.Task.Name, Done: p.Done, Total: p.Total, Running: p.Running}
}

// Progress is the progress of a run.
type Progress struct {
	Status RunStatus           `json:"status"`
	Task   string              `json:"task,omitempty"`
	Number int                 `json:"task_number"`
	Hosts  model.SummaryCounts `json:"host_counts"`
}

// Finished is the last event of a run.
type Finished struct {
	Run string `json:"run_id"`
}

func runOf(r *model.Run) Run {
	out := Run{
		ID: r.ID, Job: r.JobOrAdhoc(), Title: r.Title, Status: runStatusOf(r.State, r.Check), StartedAt: r.Started, FinishedAt: r.Finished, User: r.User,
		Machine: r.Machine, Directory: r.Directory, ReportedBy: r.Sender, Commit: r.Commit, Branch: r.Branch, Dirty: r.Dirty, Check: r.Check, Undo: r.Undo,
		UndoResult: r.UndoResult, NoHosts: r.MatchedNoHosts(), NoTask: r.RanNoTask(), Unreachable: r.State == record.StateSomeUnreachable,
		Limit: model.LimitText(r.Limit), Tasks: r.Tasks, Error: r.Error, Hosts: r.ExportedCounts(), HostOutcome: outcomes[r.Host],
		Reason: r.Reason, Subject: r.Subject, Author: r.Author, CommitURL: r.CommitURL,
	}
	if r.Stopped != (model.StoppedCounts{}) {
		out.Summary = r.Summary()
	}
	if r.HostStopped {
		out.HostOutcome = outcomes[runindex.StateIncomplete]
	}
	if !r.Finished.IsZero() {
		out.ExitCode, out.Duration = &r.Code, new(seconds(r.Duration().Milliseconds()))
	}
	if out.Branch == "(detached)" {
		out.Branch = ""
	}
	return out
}

type runFilter struct {
	Paging
	OfJob
	Host   string    `query:"host"`
	Group  string    `query:"group" doc:"An inventory group"`
	User   string    `query:"user"`
	Status RunStatus `query:"status"`
	Failed bool      `query:"failed" doc:"Only runs with the status failed, error, interrupted or canceled"`
	Commit string    `query:"commit" pattern:"^[0-9a-f]+$" doc:"A commit or its prefix"`
	Text   string    `query:"q" maxLength:"500" doc:"Text in the title, the reason or the recorded subject of the commit"`
	Check  string    `query:"check" enum:"true,false" doc:"Only runs in check mode, or only others"`
	Drift  string    `query:"drift_check" enum:"true,false" doc:"Only scheduled runs in check mode, or only others"`
	Sort   string    `query:"sort" default:"-started" enum:"started,-started,duration,-duration,title,-title,status,-status,user,-user" doc:"A minus sign sorts in descending order"`
	Since  time.Time `query:"since" doc:"Started at or after this time"`
	Until  time.Time `query:"until" doc:"Started before this time"`
}

func (v *v2) runs() {
	respond(v, op("GET /runs", "list-runs", "List runs, by default the newest first"), v.listRuns)
	respond(v, op("GET /runs/{run}", "get-run", "Get a run"), v.getRun)
	act(v, op("DELETE /runs/{run}", "delete-run", "Delete the record of a run"), v.deleteRun)
	output := op("GET /runs/{run}/output", "get-run-output", "Get the output of a run as text")
	output.Responses = binary("text/plain", "The output, without colors")
	handle(v, output, v.runText)
	download := op("GET /runs/{run}/record", "get-run-record", "Download the record of a run")
	download.Responses = binary("application/zstd", "JSON lines, compressed with zstd")
	handle(v, download, v.runRecord)
	events := op("GET /runs/{run}/events", "follow-run", "Follow a run with server-sent events")
	events.Middlewares = huma.Middlewares{v.requireRun}
	sse.Register(v.ops, events, map[string]any{"progress": Progress{}, "finished": Finished{}}, func(ctx context.Context, in *RunInput, send sse.Sender) {
		if v.follow(ctx, in.Run, send) {
			_ = send.Data(Finished{in.Run}) // the client may have disconnected
		}
	})
}

// requireRun answers for an unknown run before a stream starts.
func (v *v2) requireRun(ctx huma.Context, next func(huma.Context)) {
	if v.Live.Find(ctx.Context(), ctx.Param("run")) == nil {
		if _, _, err := v.History.Summary(ctx.Context(), ctx.Param("run")); err != nil {
			_, w := humago.Unwrap(ctx)
			problem := v.failed(err)
			auth.Problem(w, problem.GetStatus(), problem.Error())
			return
		}
	}
	next(ctx)
}

func (v *v2) listRuns(ctx context.Context, in *runFilter) (Page[Run], error) {
	q, yesNo := in.runQuery(), map[string]string{"true": "yes", "false": "no"}
	q.Host, q.Group, q.User, q.Commit, q.Search, q.Since, q.Until = in.Host, in.Group, in.User, in.Commit, in.Text, in.Since, in.Until
	q.Check, q.Drift, q.States = yesNo[in.Check], yesNo[in.Drift], keysOf(runStatuses, in.Status)
	q.Order, q.Ascending = sortOrder(in.Sort)
	if in.Failed {
		q.State = "bad"
	}
	if check, ok := map[RunStatus]string{runChanged: "no", runWouldChange: "yes"}[in.Status]; ok {
		if differs(q.Check, check) {
			return Page[Run]{}, nil
		}
		q.Check, q.States = check, []record.State{record.StateChanged}
	}
	return pageFrom(in.Paging, func(r Run) string { return r.ID }, func(after string, n int) ([]Run, error) {
		q.After, q.Limit = after, n
		list, err := v.History.Index.Runs(ctx, q)
		v.Services.Projects.DescribeRuns(ctx, list...)
		return each(list, runOf), err
	})
}

func (v *v2) getRun(ctx context.Context, in *RunInput) (*RunDetail, error) {
	var out *RunDetail
	if err := v.report(ctx, in.Run, func(r *record.Report) { out = runDetailOf(r) }); err != nil {
		return nil, err
	}
	out.Previous, _ = v.History.Index.PreviousRun(ctx, in.Run) // a run is also shown without the database
	if indexed, _ := v.History.Index.RunsByIDPrefix(ctx, in.Run, 1); len(indexed) > 0 && indexed[0].ID == in.Run {
		r := indexed[0]
		v.Services.Projects.DescribeRuns(ctx, r)
		out.Job, out.Subject, out.Author, out.CommitURL = r.JobOrAdhoc(), r.Subject, r.Author, r.CommitURL
	}
	q := v.requestOfRun(ctx, out.Request, out.ID, out.StartedAt)
	out.Request = 0
	if q != nil {
		out.Request, out.Reason, out.Answers = q.ID, q.Reason, answersOf(q.RunSpec)
		if q.Cause == model.CauseCanceled && out.Status == runStatuses[record.StateInterrupted] { // the record does not know the cause
			out.Status = runStatuses[record.StateCancelled]
		}
	}
	return out, nil
}

func runDetailOf(r *record.Report) *RunDetail {
	s, asked := r.Spent, cmp.Or(r.Hosts, &record.Hosts{})
	return &RunDetail{
		Held: asked.Held, Unmatched: asked.Unmatched,
		Run: runOf(runindex.RunOf(r)), Command: r.Args, Incomplete: r.End.Incomplete(), Truncated: r.Cut, Request: r.Request,
		Stats: cmp.Or(r.End, &record.End{}).Stats, Lock: asked.Lock, Current: currentTaskOf(r),
		Health: runindex.HealthOf(r).Health, Drained: record.StillDrained(r.Health),
		Repository: cmp.Or(r.Source, &record.Source{}).Repository,
		Spent:      map[string]float64{"render": seconds(s.Render), "connect": seconds(s.Connect), "network": seconds(s.Wire), "host": seconds(s.Host), "wait": seconds(s.Wait)},
	}
}

func progressOf(r *record.Report) Progress {
	p := Progress{Status: runStatusOf(r.State, r.Hosts != nil && r.Check), Number: len(r.Tasks)}
	if p.Number > 0 {
		p.Task = r.Tasks[p.Number-1].Name
	}
	if r.State == record.StateRunning {
		p.Hosts.Counts = record.Count(r.Recaps())
	} else {
		p.Hosts = runindex.RunOf(r).ExportedCounts()
	}
	return p
}
