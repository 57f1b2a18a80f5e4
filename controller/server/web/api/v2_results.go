package api

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// Task is a task of a run.
type Task struct {
	Number   int             `json:"number"`
	Name     string          `json:"name"`
	Action   string          `json:"action"`
	Path     string          `json:"path,omitempty" doc:"FILE:LINE"`
	Handler  bool            `json:"handler"`
	Duration float64         `json:"duration_seconds"`
	Hosts    map[Outcome]int `json:"host_counts" doc:"By outcome"`
}

// RunHost is a host's line of the recap.
type RunHost struct {
	Name        string  `json:"name"`
	Outcome     Outcome `json:"outcome"`
	OK          int     `json:"ok"`
	Changed     int     `json:"changed"`
	Unreachable int     `json:"unreachable"`
	Failed      int     `json:"failed"`
	Skipped     int     `json:"skipped"`
	Rescued     int     `json:"rescued"`
	Ignored     int     `json:"ignored"`
}

// Result is what a task did on the hosts where it did the same.
type Result struct {
	Number   int             `json:"task_number"`
	Task     string          `json:"task"`
	Path     string          `json:"path,omitempty" doc:"FILE:LINE"`
	Item     string          `json:"item,omitempty" doc:"The label of a loop item"`
	Outcome  Outcome         `json:"outcome"`
	Message  string          `json:"message,omitempty"`
	Diff     string          `json:"diff,omitempty"`
	Warnings List[string]    `json:"warnings"`
	Result   json.RawMessage `json:"result,omitempty" doc:"The whole recorded result; only in the results of a host"`
	Hosts    List[string]    `json:"hosts"`
	Rescued  List[string]    `json:"rescued_hosts,omitempty" doc:"The hosts on which a rescue section has handled the failure; only in the results of a run"`
}

// Difference is a task whose outcome differs between two runs.
type Difference struct {
	Task         string       `json:"task"`
	Path         string       `json:"path,omitempty"`
	Outcome      Outcome      `json:"outcome,omitempty" doc:"Absent if the task did not run"`
	OtherOutcome Outcome      `json:"other_outcome,omitempty"`
	Hosts        List[string] `json:"hosts"`
}

// RunPage names a page of a list that belongs to a run.
type RunPage struct {
	RunInput
	Paging
}

// RunFilter also filters that list.
type RunFilter struct {
	RunPage
	Outcome Outcome `query:"outcome"`
}

func (v *v2) results() {
	listByKey(v, op("GET /runs/{run}/tasks", "list-run-tasks", "List the tasks of a run"), func(t Task) int { return t.Number },
		func(ctx context.Context, in *RunFilter) ([]Task, error) {
			var list []Task
			err := v.report(ctx, in.Run, func(r *record.Report) { list = each(r.Tasks, taskOf) })
			return slices.DeleteFunc(list, func(t Task) bool { return in.Outcome != "" && t.Hosts[in.Outcome] == 0 }), err
		})
	listByKey(v, op("GET /runs/{run}/hosts", "list-run-hosts", "List the hosts of a run"), func(h RunHost) string { return h.Name },
		func(ctx context.Context, in *RunFilter) ([]RunHost, error) {
			var list []RunHost
			err := v.report(ctx, in.Run, func(r *record.Report) { list = runHostsOf(r) })
			return slices.DeleteFunc(list, func(h RunHost) bool { return !h.matches(in.Outcome) }), err
		})
	listInOrder(v, op("GET /runs/{run}/results", "list-run-results", "List what failed, changed or was not evaluated in a run"), func(ctx context.Context, in *RunFilter) ([]Result, error) {
		var list []Result
		err := v.report(ctx, in.Run, func(r *record.Report) {
			list = each(slices.Concat(r.Wrong, r.Changed, r.NotEvaluated), func(f *record.Finding) Result {
				return Result{
					Number: f.Number, Task: f.Task, Path: f.Path, Outcome: outcomes[f.State], Message: f.Message, Diff: f.Diff,
					Hosts: slices.Clone(f.Hosts), Rescued: slices.Sorted(maps.Keys(f.Rescued)),
				}
			})
		})
		return in.filter(list), err
	})
	listInOrder(v, op("GET /runs/{run}/tasks/{number}/results", "list-task-results", "List the results of a task"), v.taskResults)
	listInOrder(v, op("GET /runs/{run}/hosts/{host}/results", "list-host-results", "List the results of a host in a run"), v.hostResults)
	respond(v, op("GET /runs/{run}/compare/{other}", "compare-runs", "List the tasks whose outcome differs from another run"), v.compare)
}

func (in RunFilter) filter(list []Result) []Result {
	return slices.DeleteFunc(list, func(r Result) bool { return differs(in.Outcome, r.Outcome) })
}

func taskOf(t *record.TaskReport) Task {
	hosts := map[Outcome]int{}
	for _, letter := range t.ByHost {
		hosts[outcomeOf(letter)]++
	}
	return Task{t.Number, t.Name, t.Action, t.Path, t.Handler, seconds(t.Wall), hosts}
}

func runHostsOf(r *record.Report) []RunHost {
	stopped := runindex.StoppedHostsOf(r)
	return each(stopped.AddTo(r.Recaps()), func(h *record.HostRecap) RunHost {
		return RunHost{h.Host, outcomes[stopped.State(h)], h.OK, h.Changed, h.Unreachable, h.Failed, h.Skipped, h.Rescued, h.Ignored}
	})
}

// matches reports whether a filter selects the host. As in host_counts, an incomplete host with
// changes also counts as changed.
func (h RunHost) matches(filter Outcome) bool {
	if filter == outcomes[record.StateChanged] && h.Outcome == outcomes[runindex.StateIncomplete] {
		return h.Changed > 0
	}
	return !differs(filter, h.Outcome)
}

// resultsOf returns the recorded details of some tasks, and a plain result for the hosts that have
// only an outcome. An empty host selects all.
func resultsOf(tasks []*record.TaskReport, details []*record.Detail, host string) []Result {
	type place struct {
		task int
		host string
	}
	detailed := map[place]bool{}
	list := each(details, func(d *record.Detail) Result {
		for _, h := range d.Hosts {
			detailed[place{d.Task.Number, h}] = true
		}
		return Result{d.Task.Number, d.Task.Name, d.Task.Path, d.Item, outcomeOf(d.Outcome), d.Message, d.Diff, d.Warnings, d.Result, d.Hosts, nil}
	})
	for _, t := range tasks {
		index := map[byte]int{}
		for h, letter := range t.ByHost {
			if differs(host, h) || detailed[place{t.Number, h}] {
				continue
			}
			if _, ok := index[letter]; !ok {
				index[letter], list = len(list), append(list, Result{Number: t.Number, Task: t.Name, Path: t.Path, Outcome: outcomeOf(letter)})
			}
			list[index[letter]].Hosts = append(list[index[letter]].Hosts, h)
		}
	}
	slices.SortStableFunc(list, func(a, b Result) int { return a.Number - b.Number })
	return list
}

func (v *v2) taskResults(ctx context.Context, in *struct {
	RunFilter
	Number int `path:"number" minimum:"1"`
},
) ([]Result, error) {
	r, details, err := v.taskDetails(ctx, in.Run, in.Number)
	if err != nil {
		return nil, err
	}
	return in.filter(resultsOf(r.Tasks[in.Number-1:in.Number], details, "")), nil
}

func (v *v2) hostResults(ctx context.Context, in *struct {
	RunFilter
	HostInput
},
) ([]Result, error) {
	r, details, err := v.hostDetails(ctx, in.Run, in.Host)
	if err != nil {
		return nil, err
	}
	return in.filter(resultsOf(r.Tasks, details, in.Host)), nil
}

func (v *v2) compare(ctx context.Context, in *struct {
	RunPage
	Other string `path:"other" maxLength:"200" doc:"The ID of the other run"`
},
) (page Page[Difference], err error) {
	var both [2]*record.Report
	for i, id := range []string{in.Other, in.Run} {
		if both[i], err = v.History.SharedReport(ctx, id); err != nil {
			return page, err
		}
	}
	return pageInOrder(in.Paging, each(record.Compare(both[0], both[1]), func(d *record.Difference) Difference {
		return Difference{d.Task, d.Path, outcomes[record.State(d.Now)], outcomes[record.State(d.Then)], d.Hosts}
	}))
}

func (v *v2) taskDetails(ctx context.Context, run string, number int) (*record.Report, []*record.Detail, error) {
	dir, err := v.History.Record(ctx, run)
	if err != nil {
		return nil, nil, err
	}
	r, list, err := dir.TaskDetails(run, number)
	if err == nil && number > len(r.Tasks) {
		err = model.NotFoundError("The run has no such task.")
	}
	return r, list, err
}

func (v *v2) hostDetails(ctx context.Context, run, host string) (*record.Report, []*record.Detail, error) {
	dir, err := v.History.Record(ctx, run)
	if err != nil {
		return nil, nil, err
	}
	r, details, err := dir.HostDetails(run, host)
	if err != nil || len(details) > 0 {
		return r, details, err
	}
	if !slices.ContainsFunc(runindex.StoppedHostsOf(r).AddTo(r.Recaps()), func(h *record.HostRecap) bool { return h.Host == host }) {
		err = model.NotFoundError("The run has no such host.")
	}
	return r, details, err
}
