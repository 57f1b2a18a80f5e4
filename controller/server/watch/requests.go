package watch

import (
	"cmp"
	"context"
	"reflect"
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/queue"
	"volant/controller/server/revision"
	"volant/controller/server/store"
)

// SubmitCheck implements Jobs. A host is checked with the variables of its revision or else its last run, since
// others would turn drift into pending changes. If the job refuses them now, it gets the job's own.
func (js *JobService) SubmitCheck(ctx context.Context, project, job string, hosts []string) (int64, []string, error) {
	o, err := js.checkOptions(ctx, project, job, hosts)
	if err != nil {
		return 0, nil, err
	}
	s := model.RunSpec{Project: project, Job: job, Options: o, Requester: model.Trigger(model.ByWatch), Reason: "Watched resources may have changed."}
	q, err := js.Requests.NewRequest(s, nil)
	if model.Refusal(err) != "" {
		s.Options = model.Options{Check: true, Hosts: o.Hosts}
		q, err = js.Requests.NewRequest(s, nil)
	}
	blocks := func(other *model.Request) bool { return queue.BlocksHints(other, js.Now()) }
	if err == nil {
		err = js.DB.Update(ctx, func(tx *store.Tx) error {
			open, err := tx.OpenRequestsOfJob(ctx, project, job)
			if i := slices.IndexFunc(open, blocks); i >= 0 { // of a server that had the job a moment ago
				q = open[i]
				return nil
			}
			return cmp.Or(err, tx.AddRequest(ctx, q))
		})
	}
	if err != nil {
		return 0, o.Hosts, err
	}
	js.Changed() // hosts cause these requests, so they are not in the audit log
	return q.ID, slices.DeleteFunc(hosts, func(host string) bool {
		_, found := slices.BinarySearch(q.Options.Hosts, host)
		return !found
	}), nil
}

// checkOptions returns the options that check the first host, and the others whose last run had the same variables.
func (js *JobService) checkOptions(ctx context.Context, project, job string, hosts []string) (first model.Options, err error) {
	history, historyErr := js.History.Revisions(ctx, project, job)
	last, err := js.DB.LastRequests(ctx, project+"/"+job)
	if err = cmp.Or(err, historyErr); err != nil {
		return first, err
	}
	byRequest, taken := map[int64]model.Options{}, []string{}
	for i, host := range hosts {
		id := cmp.Or(history.Decide(revision.Facts{Host: host, Trigger: revision.Hint}).Applied.Request, last[host])
		o, ok := byRequest[id]
		if !ok {
			q, err := js.DB.Request(ctx, id)
			if err != nil {
				return first, err
			}
			if q != nil && q.Project == project && q.Job == job {
				o = model.Options{Answers: q.Options.Answers, Schedule: q.Options.Schedule, Step: q.Options.Step}
			}
			byRequest[id] = o
		}
		if i == 0 {
			first = o
		}
		if reflect.DeepEqual(o, first) {
			taken = append(taken, host)
		}
	}
	slices.Sort(taken)
	first.Check, first.Hosts = true, taken
	return first, nil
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
