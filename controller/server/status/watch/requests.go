package watch

import (
	"context"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// SubmitCheck implements Jobs.
func (js *JobService) SubmitCheck(ctx context.Context, project, job string, hosts []string) (int64, []string, error) {
	return js.Reconciler.CheckHints(ctx, project, job, hosts)
}

// HostsOfRun implements Jobs.
func (js *JobService) HostsOfRun(q *model.Request) (hosts map[string]bool) {
	add := func(names []string) {
		for _, name := range names {
			if hosts == nil {
				hosts = map[string]bool{}
			}
			hosts[name] = true
		}
	}
	add(q.Options.Hosts)
	if run := js.Live.Get(q.Run); run != nil && hosts == nil && q.Options.Limit != "" {
		run.View(func(report *record.Report, _ uint64) {
			for i, t := range report.Tasks {
				if i == 0 || t.Play != report.Tasks[i-1].Play {
					add(t.Play.Hosts)
				}
			}
		})
	}
	return hosts
}
