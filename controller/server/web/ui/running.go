package ui

import (
	"context"
	"html/template"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/work/pipeline"
)

// activeRun summarizes a run in progress.
type activeRun struct {
	ID, Title, Who string
	Request        int64
	Begun          time.Time
	Task           string   // that it is at
	Number, Of     int      // of tasks; Of is that of the last run, 0 if not known
	Done, Hosts    int      // that have finished the task, and that run it; 0 if not known
	Waiting        []string // the hosts that are running a task
}

// activeRunOf returns the progress of a run.
func activeRunOf(r *record.Report) *activeRun {
	run := &activeRun{ID: r.ID, Title: runindex.Title(r.Summary), Who: r.User, Request: r.Request, Begun: r.Begun, Number: len(r.Tasks)}
	if _, progress := r.WithProgress(); progress != nil {
		run.Task, run.Waiting = progress.Task.Name, progress.Running
		run.Done, run.Hosts = progress.Done, progress.Total
	} else if run.Number > 0 {
		run.Task = r.Tasks[run.Number-1].Name
	}
	return run
}

// withWaiting adds the hosts that have no result yet because they still run their first task.
func (run *activeRun) withWaiting(recaps []*record.HostRecap) (all []*record.HostRecap, waiting map[string]bool) {
	all = slices.Clone(recaps)
	if run == nil {
		return all, nil
	}
	listed, waiting := map[string]bool{}, map[string]bool{}
	for _, recap := range recaps {
		listed[recap.Host] = true
	}
	for _, host := range run.Waiting {
		waiting[host] = true
		if !listed[host] {
			all = append(all, &record.HostRecap{Host: host})
		}
	}
	return all, waiting
}

// activity is a run in progress, or a pipeline with its current run if it has one.
type activity struct {
	Pipeline *model.Pipeline
	Run      *activeRun
}

// Stage returns the stage that the pipeline is at, or nil.
func (a activity) Stage() *model.Stage {
	if number := pipeline.StageNumber(a.Pipeline); number > 0 {
		return &a.Pipeline.Stages[number-1]
	}
	return nil
}

// Bar draws the hosts of the pipeline.
func (a activity) Bar() template.HTML {
	return bar(progressShares(a.Pipeline.Kind, hostProgress(a.Pipeline))...)
}

// activities returns some pipelines, followed by the runs in progress that are not part of them.
func (p *fleetPages) activities(ctx context.Context, pipelines []*model.Pipeline) (list []activity) {
	places := map[int64]int{} // in list, by the requests of stages
	for i, open := range pipelines {
		list = append(list, activity{Pipeline: open})
		for _, stage := range open.Stages {
			for _, attempt := range stage.Attempts {
				places[attempt.Request] = i
			}
		}
	}
	for _, live := range p.Live.Visible(ctx) {
		var run *activeRun
		live.View(func(r *record.Report, _ uint64) { run = activeRunOf(r) })
		if i, ok := places[run.Request]; ok {
			list[i].Run = run
		} else {
			list = append(list, activity{Run: run})
		}
	}
	return list
}
