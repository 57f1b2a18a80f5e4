package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"github.com/danielgtaylor/huma/v2/sse"

	"volant/controller/record"
	"volant/controller/server/auth"
	"volant/controller/server/damage"
	"volant/controller/server/live"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
)

// runsInput says which runs are wanted.
type runsInput struct {
	Job    string    `query:"job" doc:"Runs of this job"`
	Host   string    `query:"host" doc:"Runs that this host took part in"`
	Group  string    `query:"group" doc:"Runs that a host of this group took part in"`
	User   string    `query:"who" doc:"Runs that this user started"`
	State  string    `query:"state" doc:"Runs that ended so; bad: all that need a look; changed: those that changed something"`
	Commit string    `query:"commit" pattern:"^[0-9a-f]*$" doc:"Runs of this commit, or of those that begin so"`
	Text   string    `query:"text" doc:"Runs with this in their title"`
	Check  string    `query:"check" enum:"yes,no" doc:"Runs in check mode, or not"`
	Since  time.Time `query:"since" doc:"Runs that began then or later"`
	Until  time.Time `query:"until" doc:"Runs that began earlier"`
	Before string    `query:"before" doc:"Runs older than this one: for the next page"`
	Limit  int       `query:"most" minimum:"1" maximum:"1000" default:"100" doc:"At most so many runs"`
}

// RunInput names a run.
type RunInput struct {
	Run string `path:"run" maxLength:"200" doc:"The name of the run"`
}

// task is one of a run.
type task struct {
	Number       int            `json:"number"`
	Name         string         `json:"task"`
	Action       string         `json:"action"`
	Path         string         `json:"path,omitempty"`
	Milliseconds int64          `json:"milliseconds"`
	Hosts        map[string]int `json:"hosts" doc:"How many hosts ended how"`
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

// runReport is what came of a run.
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
	Incomplete   string              `json:"incomplete,omitempty" doc:"What the record lacks, and why"`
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
	huma.Register(a.huma, operation("list-runs", "/runs", "Runs, the latest first"),
		func(ctx context.Context, in *runsInput) (*answer[[]*model.Run], error) {
			list, err := a.History.Index.Runs(ctx, model.RunQuery(*in))
			if err != nil {
				return nil, a.failed(err)
			}
			return &answer[[]*model.Run]{list}, nil
		})
	huma.Register(a.huma, operation("get-run", "/runs/{run}", "What came of a run"),
		func(ctx context.Context, in *RunInput) (*answer[*runReport], error) {
			if going := a.Live.Find(ctx, in.Run); going != nil {
				var out *runReport
				going.View(func(r *record.Report, _ uint64) { out = reportOf(r) })
				return a.withRequest(ctx, out)
			}
			r, err := a.History.Report(ctx, in.Run)
			if err != nil {
				return nil, a.failed(err)
			}
			return a.withRequest(ctx, reportOf(r))
		})
	a.details()
	a.events()
	download := operation("get-record", "/runs/{run}/record", "The record of a run, as its file")
	download.Responses = binary("application/zstd", "Lines of JSON, compressed by zstd")
	huma.Register(a.huma, download, func(ctx context.Context, in *struct {
		RunInput
		Follow bool `query:"follow" doc:"Go on until the run has ended"`
	},
	) (*huma.StreamResponse, error) {
		dir, _, err := a.History.Summary(ctx, in.Run)
		if err != nil {
			return nil, a.failed(err)
		}
		path := dir.Path(in.Run)
		return &huma.StreamResponse{Body: func(ctx huma.Context) {
			ctx.SetHeader("Content-Type", "application/zstd")
			ctx.SetHeader("Content-Disposition", fmt.Sprintf("attachment; filename=%q", in.Run+record.Suffix))
			a.copyFile(ctx, path, in.Follow)
		}}, nil
	})
	text := operation("get-text", "/runs/{run}/text", "A run as the terminal showed it")
	text.Responses = binary("text/plain", "What the terminal showed, without colours")
	huma.Register(a.huma, text, func(ctx context.Context, in *RunInput) (*huma.StreamResponse, error) {
		dir, _, err := a.History.Summary(ctx, in.Run)
		if err != nil {
			return nil, a.failed(err)
		}
		return &huma.StreamResponse{Body: func(ctx huma.Context) {
			ctx.SetHeader("Content-Type", "text/plain; charset=utf-8")
			if err := dir.WriteText(ctx.Context(), ctx.BodyWriter(), in.Run); err != nil && ctx.Context().Err() == nil {
				a.Log.Warn("The text of a run is not complete", "run", in.Run, "error", err)
				_, _ = fmt.Fprintln(ctx.BodyWriter(), damage.Unreadable(err))
			}
		}}, nil
	})
	remove := operation("remove-run", "/runs/{run}", "Remove the record of a run: for administrators")
	remove.Method, remove.DefaultStatus = http.MethodDelete, http.StatusNoContent
	huma.Register(a.huma, remove, func(ctx context.Context, in *RunInput) (*struct{}, error) {
		if p := auth.From(ctx); p == nil || !p.Role.May(model.Administrator) {
			return nil, huma.Error403Forbidden("This needs the role administrator.")
		}
		if _, _, err := a.History.Summary(ctx, in.Run); err != nil && !record.IsDamaged(err) {
			return nil, a.failed(err)
		}
		err := a.History.Forget(ctx, in.Run)
		if errors.Is(err, record.ErrRunning) {
			return nil, huma.Error409Conflict("This run goes on.")
		}
		if err != nil {
			return nil, a.failed(err)
		}
		a.Access.Log(ctx, "record removed", in.Run, "")
		return nil, nil
	})
}

// binary describes an answer that is no JSON.
func binary(kind, what string) map[string]*huma.Response {
	return map[string]*huma.Response{"200": {Description: what, Content: map[string]*huma.MediaType{kind: {Schema: &huma.Schema{Type: "string"}}}}}
}

// copyFile sends a record. follow sends what is added, too, until the run has ended.
func (a *API) copyFile(ctx huma.Context, path string, follow bool) {
	f, err := os.Open(path)
	if err != nil {
		ctx.SetStatus(http.StatusNotFound)
		return
	}
	out := http.NewResponseController(writerOf(ctx))
	_ = out.SetWriteDeadline(time.Time{}) // a long run takes its time
	for follow {
		going := record.Going(path) // before the rest is read: it is complete then
		if _, err := f.WriteTo(ctx.BodyWriter()); err != nil || out.Flush() != nil {
			break // a client that left
		}
		if !going {
			break
		}
		select {
		case <-time.After(followEvery):
		case <-ctx.Context().Done():
			follow = false
		}
	}
	defer f.Close()                    //nolint:errcheck // only read
	_, _ = f.WriteTo(ctx.BodyWriter()) // a client that left
}

// followEvery is how often a record is looked at that grows.
const followEvery = 100 * time.Millisecond

func writerOf(ctx huma.Context) http.ResponseWriter {
	_, w := humago.Unwrap(ctx)
	return w
}

func reportOf(r *record.Report) *runReport {
	out := &runReport{
		Run: r.ID, Title: runindex.Title(r.Summary), State: r.State, Begun: r.Begun, Who: r.User, Machine: r.Machine, Command: r.Args, Source: r.Source,
		Wrong: findings(r.Wrong), Changed: findings(r.Changed), NotEvaluated: findings(r.NotEvaluated), Tasks: []task{}, Hosts: r.Recaps(), Spent: r.Spent, Truncated: r.Cut, Request: r.Request,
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

func findings(list []*record.Finding) []finding {
	out := []finding{}
	for _, f := range list {
		out = append(out, finding{f.Number, f.Task, f.Path, string(f.State), f.Message, append([]string(nil), f.Hosts...)})
	}
	return out
}

// progress is how far a run is.
type progress struct {
	State  record.State  `json:"state"`
	Task   string        `json:"task,omitempty"`
	Number int           `json:"task_number"`
	Counts record.Counts `json:"counts"`
}

// ended says that a run does not go on.
type ended struct {
	Run string `json:"run"`
}

// eventsEvery is how often a client is told of progress at most.
const eventsEvery = 500 * time.Millisecond

func (a *API) events() {
	sse.Register(a.huma, operation("follow-run", "/runs/{run}/events", "Follow a run that goes on, by server-sent events"),
		map[string]any{"progress": progress{}, "ended": ended{}},
		func(ctx context.Context, in *RunInput, send sse.Sender) {
			run := a.Live.Find(ctx, in.Run)
			for known := uint64(0); run != nil; {
				version, over, err := run.Wait(ctx, known)
				if err != nil || send.Data(progressOf(run)) != nil {
					return
				}
				if known = version; over {
					break
				}
				select {
				case <-time.After(eventsEvery):
				case <-ctx.Done():
					return
				}
			}
			_ = send.Data(ended{in.Run}) // a client that left
		})
}

func progressOf(run *live.Run) progress {
	var p progress
	run.View(func(r *record.Report, _ uint64) {
		p = progress{State: r.State, Number: len(r.Tasks), Counts: record.Count(r.Recaps())}
		if p.Number > 0 {
			p.Task = r.Tasks[p.Number-1].Name
		}
	})
	return p
}
