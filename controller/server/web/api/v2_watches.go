package api

import (
	"cmp"
	"context"
	"time"

	"volant/controller/server/model"
)

// HostWatch is the watching of one job on one host.
type HostWatch struct {
	Project    string                `json:"project"`
	Job        string                `json:"job"`
	Host       string                `json:"host"`
	Problem    string                `json:"problem,omitempty" doc:"Why the host is not watched"`
	Root       bool                  `json:"root" doc:"A root watcher takes part"`
	Watched    int                   `json:"watched_count"`
	NotWatched int                   `json:"unwatched_count"`
	Unwatched  List[model.Unwatched] `json:"unwatched" doc:"The first of the resources that are not watched"`
	UpdatedAt  time.Time             `json:"updated_at"`

	DelayedUntil time.Time `json:"delayed_until,omitzero" doc:"Something has changed, but the host has had many checks, so the next one waits until then"`
}

// JobWatches is a page of the hosts of a job, with the counts of all its hosts.
type JobWatches struct {
	Page[HostWatch]
	Counts model.WatchCounts `json:"host_counts"`
}

func watchOf(s model.WatchStatus) HostWatch {
	return HostWatch{s.Project, s.Job, s.Host, s.Problem, s.Root, s.Watched, s.NotWatched, s.Unwatched, s.Updated, s.DelayedUntil}
}

func (v *v2) watches() {
	listByKey(v, op("GET /hosts/{host}/watches", "list-host-watches", "List what each job watches on a host, and what it does not"), func(w HostWatch) string { return w.Project + "/" + w.Job },
		func(ctx context.Context, in *HostPage) ([]HostWatch, error) {
			list, err := v.Services.Watch.WatchStatuses(ctx, "", "", in.Host)
			if err == nil && len(list) == 0 {
				_, err = v.host(ctx, in.Host)
			}
			return each(list, watchOf), err
		})
	respond(v, op("GET /jobs/{project}/{job}/watches", "list-job-watches", "List the hosts that a job watches"), func(ctx context.Context, in *struct {
		JobInput
		Paging
		Problems bool `query:"problems" doc:"Only hosts with a problem"`
	},
	) (out JobWatches, err error) {
		j, err := v.job(ctx, in.JobInput)
		if err == nil && j.Watch.On {
			out.Counts, err = v.Services.Watch.WatchCounts(ctx, in.Project, in.Job)
		}
		if err != nil {
			return out, err
		}
		out.Page, err = pageFrom(in.Paging, func(w HostWatch) string { return w.Host }, func(after string, n int) ([]HostWatch, error) {
			if !j.Watch.On {
				return nil, nil
			}
			list, err := v.History.Index.WatchPage(ctx, in.Project, in.Job, in.Problems && out.Counts.Outage == "", after, n)
			for i := range list {
				list[i].Problem = cmp.Or(out.Counts.Outage, list[i].Problem)
			}
			return each(list, watchOf), err
		})
		return out, err
	})
}
