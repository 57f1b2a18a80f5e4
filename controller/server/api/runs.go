package api

import (
	"context"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/sse"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
	"volant/controller/server/runspec"
)

// runsInput filters the list of runs.
type runsInput struct {
	Job    string    `query:"job" doc:"Filter by job"`
	Host   string    `query:"host" doc:"Filter by host"`
	Group  string    `query:"group" doc:"Filter by inventory group"`
	User   string    `query:"who" doc:"Filter by the user who started the run"`
	State  string    `query:"state" doc:"Filter by outcome; bad selects all unsuccessful runs, and changed selects runs with changes"`
	Commit string    `query:"commit" pattern:"^[0-9a-f]*$" doc:"Filter by commit or commit prefix"`
	Text   string    `query:"text" doc:"Filter by text in the title"`
	Check  string    `query:"check" enum:"yes,no" doc:"Filter by check mode"`
	Since  time.Time `query:"since" doc:"Only runs started at or after this time"`
	Until  time.Time `query:"until" doc:"Only runs started before this time"`
	Before string    `query:"before" doc:"Only runs older than this one, for paging"`
	Limit  int       `query:"most" minimum:"1" maximum:"1000" default:"100" doc:"The maximum number of runs"`
}

// RunInput names a run.
type RunInput struct {
	Run string `path:"run" maxLength:"200" doc:"The name of the run"`
}

// RunBody is the input of an operation on a run that takes a body.
type RunBody[B any] struct {
	RunInput
	Body B
}

// task is a task of a run.
type task struct {
	Number       int            `json:"number"`
	Name         string         `json:"task"`
	Action       string         `json:"action"`
	Path         string         `json:"path,omitempty"`
	Milliseconds int64          `json:"milliseconds"`
	Hosts        map[string]int `json:"hosts" doc:"The number of hosts by outcome"`
}

// finding is something that happened, with its hosts.
type finding struct {
	Number  int      `json:"task_number"`
	Task    string   `json:"task"`
	Path    string   `json:"path,omitempty"`
	State   string   `json:"state"`
	Message string   `json:"message,omitempty"`
	Hosts   []string `json:"hosts"`
}

// runReport is the result of a run.
type runReport struct {
	Run          string              `json:"run"`
	Title        string              `json:"title"`
	State        record.State        `json:"state"`
	Code         *int                `json:"code,omitempty"`
	Begun        time.Time           `json:"begun"`
	Ended        time.Time           `json:"ended,omitzero"`
	Who          string              `json:"who"`
	Machine      string              `json:"machine"`
	Command      []string            `json:"command"`
	Source       *record.Source      `json:"source,omitempty"`
	Check        bool                `json:"check"`
	Limit        string              `json:"limit,omitempty"`
	Error        string              `json:"error,omitempty"`
	Incomplete   string              `json:"incomplete,omitempty" doc:"What is missing from the record, and why"`
	Counts       record.Counts       `json:"counts"`
	Wrong        []finding           `json:"wrong"`
	Changed      []finding           `json:"changed"`
	NotEvaluated []finding           `json:"not_evaluated,omitempty" doc:"Tasks with check_mode: false that strict_check skipped"`
	Tasks        []task              `json:"tasks"`
	Hosts        []*record.HostRecap `json:"hosts"`
	Truncated    bool                `json:"truncated,omitempty" doc:"The run is too long: findings and tasks cover only its beginning"`
	Spent        record.Spent        `json:"spent_milliseconds"`
	Request      int64               `json:"request,omitempty" doc:"The request for which this server started the run"`
	Answers      map[string]string   `json:"answers,omitempty" doc:"The values of its prompts; secrets are masked"`
	Stats        *record.Stats       `json:"stats,omitempty" doc:"The results of set_stats, once the run has ended; secrets are masked"`
}

func (a *API) runs() {
	respond(a, operation("list-runs", "/runs", "List runs, newest first"),
		func(ctx context.Context, in *runsInput) ([]*model.Run, error) {
			return a.History.Index.Runs(ctx, model.RunQuery{
				Job: in.Job, Host: in.Host, Group: in.Group, User: in.User, State: in.State, Commit: in.Commit, Text: in.Text, Check: in.Check,
				Since: in.Since, Until: in.Until, Before: in.Before, Limit: in.Limit,
			})
		})
	respond(a, operation("get-run", "/runs/{run}", "Get a run"),
		func(ctx context.Context, in *RunInput) (*runReport, error) {
			var out *runReport
			if err := a.report(ctx, in.Run, func(r *record.Report) { out = reportOf(r) }); err != nil {
				return nil, err
			}
			q := a.requestOfRun(ctx, out.Request, out.Run, out.Begun)
			out.Request = 0
			if q != nil {
				out.Request, out.Answers = q.ID, runspec.PromptValues(q.RunSpec)
			}
			return out, nil
		})
	a.details()
	a.events()
	download := operation("get-record", "/runs/{run}/record", "Download the record of a run")
	download.Responses = binary("application/zstd", "JSON lines, compressed with zstd")
	handle(a, download, a.runRecord)
	text := operation("get-text", "/runs/{run}/text", "Get the output of a run as text")
	text.Responses = binary("text/plain", "The output, without colors")
	handle(a, text, a.runText)
	act(a, change(http.MethodDelete, "remove-run", "/runs/{run}", "Delete the record of a run (administrators only)", http.StatusNoContent), a.deleteRun)
}

func reportOf(r *record.Report) *runReport {
	out := &runReport{
		Run: r.ID, Title: runindex.Title(r.Summary), State: r.State, Begun: r.Begun, Who: r.User, Machine: r.Machine, Command: r.Args, Source: r.Source,
		Wrong: each(r.Wrong, findingOf), Changed: each(r.Changed, findingOf), NotEvaluated: each(r.NotEvaluated, findingOf), Tasks: []task{}, Hosts: r.Recaps(), Spent: r.Spent, Truncated: r.Cut, Request: r.Request,
	}
	out.Counts, out.Incomplete = record.Count(out.Hosts), r.End.Incomplete()
	if r.Hosts != nil {
		out.Check, out.Limit = r.Check, r.Limit
	}
	if r.End != nil {
		out.Code, out.Ended, out.Error, out.Stats = &r.End.Code, r.End.Ended, r.Cause(), r.End.Stats
	}
	for _, t := range r.Tasks {
		hosts := map[string]int{}
		for _, c := range t.ByHost {
			hosts[record.Word(c)]++
		}
		out.Tasks = append(out.Tasks, task{t.Number, t.Name, t.Action, t.Path, t.Wall, hosts})
	}
	return out
}

func findingOf(f *record.Finding) finding {
	return finding{f.Number, f.Task, f.Path, string(f.State), f.Message, append([]string(nil), f.Hosts...)}
}

// progress is the progress of a run.
type progress struct {
	State  record.State  `json:"state"`
	Task   string        `json:"task,omitempty"`
	Number int           `json:"task_number"`
	Counts record.Counts `json:"counts"`
}

// ended reports that a run has ended.
type ended struct {
	Run string `json:"run"`
}

func (a *API) events() {
	events := operation("follow-run", "/runs/{run}/events", "Follow a run with server-sent events")
	events.Middlewares = huma.Middlewares{a.requireRun}
	sse.Register(a.huma, events,
		map[string]any{"progress": progress{}, "ended": ended{}},
		func(ctx context.Context, in *RunInput, send sse.Sender) {
			if a.follow(ctx, in.Run, send, func(r *record.Report) any { return progressOf(r) }) {
				_ = send.Data(ended{in.Run}) // the client disconnected
			}
		})
}

func progressOf(r *record.Report) progress {
	p := progress{State: r.State, Number: len(r.Tasks), Counts: record.Count(r.Recaps())}
	if p.Number > 0 {
		p.Task = r.Tasks[p.Number-1].Name
	}
	return p
}
