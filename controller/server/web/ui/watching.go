package ui

import (
	"context"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// shownWatchProblems bounds the hosts with a problem on the page of a job.
const shownWatchProblems = 20

// hostWatching says which of the server's jobs watch a host.
type hostWatching struct {
	Jobs []hostWatch
	Off  []string // jobs without the key watch
}

type hostWatch struct {
	model.WatchStatus
	AsRoot bool // the job asks for a root watcher
}

// NeedsRoot reports whether a root watcher would watch more.
func (w hostWatch) NeedsRoot() bool {
	return !w.Root && slices.ContainsFunc(w.Unwatched, func(u model.Unwatched) bool { return u.Denied })
}

func (p *fleetPages) hostWatching(ctx context.Context, h *runindex.Host) (out hostWatching, err error) {
	statuses, err := p.Services.Watch.WatchStatuses(ctx, "", "", h.Name)
	for _, result := range h.Jobs {
		project, name, _ := strings.Cut(result.Job, "/")
		job, missing := p.Services.Projects.VisibleJob(ctx, project, name)
		if missing != nil || result.Removed {
			continue
		}
		if !job.Watch.On {
			out.Off = append(out.Off, result.Job)
			continue
		}
		status := model.WatchStatus{Project: project, Job: name, Problem: "The agent has not reported yet."}
		if i := slices.IndexFunc(statuses, func(s model.WatchStatus) bool { return s.Project == project && s.Job == name }); i >= 0 {
			status = statuses[i]
		}
		out.Jobs = append(out.Jobs, hostWatch{status, job.Watch.Root})
	}
	slices.Sort(out.Off)
	slices.SortFunc(out.Jobs, func(a, b hostWatch) int { return strings.Compare(a.Project+"/"+a.Job, b.Project+"/"+b.Job) })
	return out, err
}

// jobWatching summarizes the hosts of a job.
type jobWatching struct {
	model.WatchCounts
	Shown []model.WatchStatus // the first with a problem
}

// jobWatching returns nil for a job that is not watched.
func (p *jobPages) jobWatching(ctx context.Context, page *jobPage) (out *jobWatching, err error) {
	if !page.Job.Watch.On {
		return nil, nil
	}
	out = &jobWatching{}
	out.WatchCounts, err = p.Services.Watch.WatchCounts(ctx, page.Project, page.Job.Name)
	if out.Problems > 0 {
		out.Shown, err = p.History.Index.WatchPage(ctx, page.Project, page.Job.Name, true, "", shownWatchProblems)
	}
	return out, err
}
