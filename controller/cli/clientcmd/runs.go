package clientcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/server/model"
	"volant/controller/server/web/client"
)

// ServerRuns is a command line of volant runs with --on.
type ServerRuns struct {
	On, Action string
	Run        string     // an ID or "last"; empty for the list
	Earlier    string     // for diff: the run with which Run is compared
	Filters    url.Values // as the API names them
	Limit      int        // of the list; 0 for all
	JSON       bool

	// FromRecord, if set, carries out the action once the ID of the run is known.
	FromRecord func(*cli.Session, *client.Client, string) error

	// These are for rerun and apply.
	RequestOptions
	Failed, Unfinished, Check bool
	PreviewedRevision         bool
	Reason                    string
}

// run is the part of the API's run that the commands show.
type run struct {
	ID, Job, Title, Status, User, Reason, Commit, Limit, Error, Incomplete string

	Check, Truncated bool
	Undo             bool
	NoHosts          bool           `json:"no_hosts_matched"`
	NoTask           bool           `json:"no_task_ran"`
	Unreachable      bool           `json:"only_unreachable"`
	UndoResult       string         `json:"undo_result"`
	Subject          string         `json:"commit_subject"`
	Started          time.Time      `json:"started_at"`
	Duration         *float64       `json:"duration_seconds"`
	Hosts            map[string]int `json:"host_counts"`
	Summary          map[string]int `json:"summary_counts"` // only if it stopped hosts
	Current          *currentTask   `json:"current_task"`

	Health  []client.Result
	Drained []string `json:"drained_hosts"`

	Held      []string `json:"held_hosts"`
	Unmatched []string `json:"unmatched_limit"`
}

// currentTask is the task that a run in progress is at.
type currentTask struct {
	Name    string
	Done    int      `json:"finished_host_count"`
	Total   int      `json:"host_count"`
	Running []string `json:"running_hosts"`
}

func (t *currentTask) addTo(d *details) {
	d.add("Task", t.Name)
	if t.Total > 0 {
		d.add("Hosts", fmt.Sprintf("%d of %d have finished the task", t.Done, t.Total))
	}
	if len(t.Running) > 0 {
		d.add("Waiting for", someHosts(t.Running))
	}
}

const (
	noHostsMatched = "No hosts matched"
	noTaskRan      = "No task ran"
)

func (v *run) status() string {
	if v.NoHosts {
		return noHostsMatched
	}
	if v.NoTask {
		return noTaskRan
	}
	return label(cmp.Or(v.UndoResult, runStatus(v.Status, v.Unreachable)))
}

// runStatus distinguishes unreachable hosts from other failures, as pages do.
func runStatus(status string, onlyUnreachable bool) string {
	if onlyUnreachable {
		return "unreachable"
	}
	return status
}

// statusWithMode marks the status of a check or an undo, neither of which applies the job.
func (v *run) statusWithMode() string {
	return withMode(withUndo(v.status(), v.Undo && v.UndoResult == ""), v.Check && v.Status != "would_change")
}

func (v *run) name() string {
	if v.Job == "" {
		return withMode(v.Title, v.Check)
	}
	return withMode(withUndo(v.Job, v.Undo), v.Check)
}

func (v *run) duration() string {
	if v.Duration == nil {
		return "-"
	}
	return seconds(*v.Duration)
}

func (v *run) hosts() string {
	if v.Status == "running" { // lists have no counts until it ends
		return "-"
	}
	byStatus := v.Summary
	if byStatus == nil {
		byStatus = v.Hosts
	}
	text := counts(byStatus, "failed", "unreachable", "incomplete", "not_run", "changed", "ok")
	if v.Check {
		return strings.Replace(text, "changed", "would change", 1)
	}
	return text
}

func seconds(n float64) string {
	return time.Duration(n * float64(time.Second)).Round(100 * time.Millisecond).String()
}

// Do carries out the action.
func (s *ServerRuns) Do(ctx context.Context, p *cli.Process) error {
	server := serverOptions{On: &s.On, JSON: s.JSON}
	r, err := server.connect(p)
	if err != nil {
		return err
	}
	if s.Action == "list" {
		if s.Filters.Has("status") {
			s.Filters.Set("status", statusOf(s.Filters.Get("status")))
		}
		if s.Filters.Get("status") == "unreachable" {
			return cli.UsageError("use --status failed, which includes the runs with unreachable hosts")
		}
		items, err := r.newest(ctx, "runs", s.Filters, s.Limit)
		if err != nil {
			return err
		}
		return printList(r, items, "RUN\tJOB\tSTATUS\tSTARTED\tDURATION\tUSER\tHOSTS", func(v run) []string {
			return []string{v.ID, v.name(), v.status(), localTime(v.Started), v.duration(), v.User, v.hosts()}
		})
	}

	id, err := s.resolve(ctx, r, s.Run)
	if err != nil {
		return err
	}
	if s.FromRecord != nil {
		return s.FromRecord(r.Session, r.Client, id)
	}
	path := "runs/" + url.PathEscape(id)
	switch s.Action {
	case "log":
		return r.Copy(ctx, path+"/output", r.Stdout)
	case "changes":
		return r.listChanges(ctx, path+"/changes", s.Filters)
	case "cancel":
		return r.act(ctx, http.MethodPost, path+"/cancel", nil, "Run "+id+" is being canceled.")
	case "rerun":
		return s.rerun(ctx, r, path)
	case "apply":
		in := input{Reason: s.Reason, Hosts: s.Filters["host"], PreviewedRevision: s.PreviewedRevision}
		if err := s.addTo(ctx, r, path, &in); err != nil {
			return err
		}
		return r.submit(ctx, path+"/apply", in)
	case "diff":
		return s.diff(ctx, r, path)
	}
	return printResult(ctx, r, http.MethodGet, path, nil, func(v run) error { return r.showRun(ctx, path, &v) })
}

func (s *ServerRuns) rerun(ctx context.Context, r *remote, path string) error {
	in := input{Check: s.Check, Reason: s.Reason, Hosts: s.Filters["host"]}
	if err := s.addTo(ctx, r, path, &in); err != nil {
		return err
	}
	switch {
	case s.Unfinished:
		in.On = "unfinished"
	case s.Failed:
		in.On = "failed_or_unreachable"
		var earlier run
		if err := r.Get(ctx, path, &earlier); err != nil {
			return err
		}
		if earlier.Summary != nil {
			fmt.Fprintf(r.Stderr, "--failed leaves out the hosts that the run stopped (%s). --unfinished includes them.\n", counts(earlier.Summary, "incomplete", "not_run"))
		}
	}
	return r.submit(ctx, path+"/rerun", in)
}

// difference is a task whose outcome differs between two runs.
type difference struct {
	Task   string
	First  string `json:"other_outcome"`
	Second string `json:"outcome"`
	Hosts  []string
}

func (s *ServerRuns) diff(ctx context.Context, r *remote, path string) error {
	earlier, err := s.resolve(ctx, r, s.Earlier)
	if err != nil {
		return err
	}
	items, _, err := r.List(ctx, path+"/compare/"+url.PathEscape(earlier), nil, 0)
	if err != nil {
		return err
	}
	if len(items) == 0 && !r.json {
		return r.printLines("All tasks had the same result on every host.")
	}
	return printList(r, items, "TASK\tFIRST\tSECOND\tHOSTS", func(d difference) []string {
		return []string{d.Task, cmp.Or(d.First, "did not run"), cmp.Or(d.Second, "did not run"), someHosts(d.Hosts)}
	})
}

// resolve returns the ID of a run.
func (s *ServerRuns) resolve(ctx context.Context, r *remote, name string) (string, error) {
	switch {
	case !cli.IsSegment(name):
		return "", cli.UsageError("specify the ID of a run")
	case name != "last":
		return name, nil
	case s.Action == "cancel" || s.Action == "rerun" || s.Action == "apply":
		return "", cli.UsageError("%s requires the ID of the run, because the last one on a server can be anyone's", s.Action)
	}
	var page struct{ Items []run }
	if err := r.Get(ctx, "runs?limit=1", &page); err != nil {
		return "", err
	}
	if len(page.Items) == 0 {
		return "", errors.New("the server has no runs")
	}
	return page.Items[0].ID, nil
}

// result is what a task did on the hosts where it did the same.
type result struct {
	Task, Outcome, Message string
	Hosts                  []string
	Rescued                []string `json:"rescued_hosts"`
}

// results returns those of a run, the most severe last. Rescued failures have their own outcome.
func (r *remote) results(ctx context.Context, path string) ([]result, error) {
	items, _, err := r.List(ctx, path+"/results", nil, 0)
	if err != nil {
		return nil, err
	}
	results, err := decodeAll[result](items)
	if err != nil {
		return nil, err
	}
	for i, t := range results {
		results[i].Hosts = without(t.Hosts, t.Rescued)
		results = append(results, result{Task: t.Task, Outcome: "rescued", Message: t.Message, Hosts: t.Rescued})
	}
	results = slices.DeleteFunc(results, func(t result) bool { return len(t.Hosts) == 0 })

	order := []string{"changed", "not_evaluated", "rescued", "unreachable", "failed"}
	slices.SortStableFunc(results, func(a, b result) int { return slices.Index(order, a.Outcome) - slices.Index(order, b.Outcome) })
	return results, nil
}

// showRun ends with the failures and the summary, so that a long list does not hide them.
func (r *remote) showRun(ctx context.Context, path string, v *run) error {
	results, err := r.results(ctx, path)
	if err != nil {
		return err
	}
	if len(results) > 0 {
		err := printTable(r, results, "RESULT\tTASK\tHOSTS\tMESSAGE", func(t result) []string {
			if t.Outcome == "changed" && v.Check {
				t.Outcome = "would_change"
			}
			return []string{label(t.Outcome), t.Task, someHosts(t.Hosts), errorLine(t.Message)}
		})
		if err != nil {
			return err
		}
		fmt.Fprintln(r.Stdout)
	}

	var d details
	d.add("Run", r.URL+"/"+path)
	d.add("Job", v.name())
	d.add("Commit", strings.TrimSpace(model.ShortCommit(v.Commit)+" "+v.Subject))
	d.add("Limit", model.LimitText(v.Limit))
	d.add("Matches no host", v.Unmatched...)
	d.add("Held, left out", v.Held...)
	d.add("User", v.User)
	d.add("Reason", v.Reason)
	d.add("Started", localTime(v.Started))
	d.add("Duration", v.duration())
	if v.Current != nil {
		v.Current.addTo(&d)
	} else {
		d.add("Hosts", v.hosts())
	}
	for _, result := range v.Health {
		d.add(result.Label(), result.Summary())
	}
	d.add("Left drained", v.Drained...)
	d.add("Status", v.status())
	d.add("Error", v.Error)
	d.add("Incomplete", v.Incomplete)
	if v.Truncated {
		d.add("Note", "The run is too long, so the results cover only its beginning.")
	}
	return d.write(r.Stdout)
}

type change struct {
	Task, Kind, Name, Reversal, Note string
	Before, After                    string
	Varied                           bool
	Hosts                            []string
}

// subject returns the name of what has changed, with the versions of a package.
func (c change) subject() string {
	if c.Kind != "package" || c.Before == c.After {
		return cmp.Or(c.Name, "-")
	}
	text := fmt.Sprintf("%s: %s -> %s", c.Name, cmp.Or(c.Before, "unknown"), cmp.Or(c.After, "unknown"))
	if c.Varied {
		text += " (varies by host; use --host)"
	}
	return text
}

func (r *remote) listChanges(ctx context.Context, path string, query url.Values) error {
	var first struct {
		Recorded   bool
		Incomplete string
	}
	if err := r.Get(ctx, path+"?limit=1", &first); err != nil {
		return err
	}
	if !first.Recorded {
		return errors.New("the run did not record its changes")
	}
	if first.Incomplete != "" {
		r.Display.Note("%s", first.Incomplete)
	}
	return listAll(ctx, r, path, query, "TASK\tKIND\tNAME\tHOSTS\tUNDO\tNOTE", func(c change) []string {
		return []string{c.Task, cmp.Or(c.Kind, "-"), c.subject(), someHosts(c.Hosts), label(c.Reversal), c.Note}
	})
}
