package reconcile

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
)

// repeatCheckAfter is the pause before a check that has not reached a host is repeated.
const repeatCheckAfter = time.Minute

// checkDoubts requests the checks that events await, one for all hosts of a job that can share it.
func (rc *Service) checkDoubts(ctx context.Context) (failures error) {
	for project, j := range rc.AllJobs {
		if j.Watch.On || j.Converge.On {
			err := attempt("requesting a check of "+project+"/"+j.Name, func() error { return rc.checkDoubtsOf(ctx, project, j) })
			failures = errors.Join(failures, err)
		}
	}
	return failures
}

func (rc *Service) checkDoubtsOf(ctx context.Context, project string, j *jobs.Job) error {
	name := project + "/" + j.Name
	if decides, err := rc.assesses(ctx, project); !decides { // each server has a budget of its own
		return err
	}
	steps, err := rc.readNextSteps(ctx, project, j, &rc.memoryOf(name).parts.doubted, rc.DB.HostsAwaitingCheck)
	if len(steps.results) == 0 {
		return err
	}
	p := steps.policies
	if slices.ContainsFunc(p.open, func(q *model.Request) bool { return queue.BlocksHints(q, p.now) }) { // see comesFirst
		return nil
	}

	var hosts []string
	for host, r := range steps.results {
		if p.next(host, r).Action == status.Check && !rc.awaitsRepetition(name, host, r) {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	if hosts = rc.affordable(name, hosts); len(hosts) == 0 {
		return nil
	}

	if _, _, err = rc.check(ctx, project, j.Name, hosts, true); model.Refusal(err) != "" {
		return nil // the host's page shows it
	}
	return err
}

// awaitsRepetition reports whether the last check that was requested for the events of a host has
// not reached it, and was a short time ago.
func (rc *Service) awaitsRepetition(job, host string, r store.HostResult) bool {
	requested := rc.Budget.LastSpent(job, host)
	isNewer := func(reason model.Reason) bool { return reason.Check && reason.At.After(requested) }
	return rc.Now().Sub(requested).Abs() < repeatCheckAfter && !slices.ContainsFunc(r.Reasons, isNewer)
}

// CheckHints requests a check of the first host and of those others that can share it, and returns
// them. It returns none while another check comes first. If the check is refused, the error is a
// model.UserError.
func (rc *Service) CheckHints(ctx context.Context, project, job string, hosts []string) (request int64, taken []string, _ error) {
	return rc.check(ctx, project, job, hosts, false)
}

// check is CheckHints, or the same for hosts that are in doubt.
func (rc *Service) check(ctx context.Context, project, job string, hosts []string, inDoubt bool) (request int64, taken []string, err error) {
	q, taken, err := rc.checkOf(ctx, project, job, hosts, inDoubt)
	if model.Refusal(err) != "" {
		rc.Budget.Spend(project+"/"+job, taken) // otherwise each pass would try again
	}
	if err != nil {
		return 0, taken, err
	}
	if err := rc.request(ctx, []*model.Request{q}, nil); err != nil {
		return 0, nil, core.Ignore(err, errWaits)
	}
	return q.ID, q.Options.Hosts, nil
}

// checkOf returns the request that check adds. After a refusal, it still returns the hosts that
// would have shared it.
func (rc *Service) checkOf(ctx context.Context, project, job string, hosts []string, inDoubt bool) (q *model.Request, shared []string, err error) {
	s := model.RunSpec{Project: project, Job: job, Requester: model.Trigger(model.ByWatch), Reason: "Watched resources may have changed, or are not watched yet."}
	if inDoubt {
		s.Reason = "The hosts may differ from what the job would write now."
	}
	if s.Options, err = rc.sharedOptions(ctx, project, job, hosts); err != nil {
		return nil, nil, err
	}
	q, err = rc.newCheck(ctx, s, inDoubt)
	return q, s.Options.Hosts, err
}

// sharedOptions returns the first host with the variables of its revision or else of its last run,
// and the other hosts that have the same. Other variables would turn drift into pending changes.
func (rc *Service) sharedOptions(ctx context.Context, project, job string, hosts []string) (first model.Options, _ error) {
	history, historyErr := rc.History.RevisionsAmong(ctx, project, job, hosts)
	last, err := rc.DB.LastRequestsOf(ctx, project+"/"+job, hosts)
	if err = cmp.Or(err, historyErr); err != nil {
		return first, err
	}

	byRequest := map[int64]model.Options{}
	var taken []string
	for i, host := range hosts {
		id := cmp.Or(history.Hosts[host].Request, last[host])
		o, known := byRequest[id]
		if !known {
			q, err := rc.DB.Request(ctx, id)
			if err != nil {
				return first, err
			}
			if requests.IsOfJob(q, project, job) {
				o = variablesOf(q)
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
	first.Hosts = taken
	return first, nil
}

// variablesOf returns the options that give another run the variables of a request.
func variablesOf(q *model.Request) model.Options {
	return model.Options{Answers: q.Options.Answers, Schedule: q.Options.Schedule, Step: q.Options.Step}
}

// newCheck returns the request that checks the hosts of a spec, or some of them. It has the newest
// commit unless checkOfRelease applies. Variables that the job refuses now are replaced by its own.
func (rc *Service) newCheck(ctx context.Context, s model.RunSpec, inDoubt bool) (*model.Request, error) {
	s.Options.Check = true
	if q, err := rc.checkOfRelease(ctx, s, inDoubt); q != nil || err != nil {
		return q, err
	}

	q, err := rc.Requests.NewRequest(s, nil)
	if model.Refusal(err) != "" && s.Options.Schedule != "" { // the schedule may be gone
		s.Options.Schedule = ""
		q, err = rc.Requests.NewRequest(s, nil)
	}
	if model.Refusal(err) != "" { // the prompts may have changed
		s.Options = model.Options{Check: true, Hosts: s.Options.Hosts}
		q, err = rc.Requests.NewRequest(s, nil)
	}
	return q, err
}

// checkOfRelease returns a check of the released revision on those hosts of a spec that have it,
// where the newest commit is not what they should have. That is so while it has a rejected change,
// and for a doubt in a job with converge. Otherwise, or if the release cannot run, it returns nil.
func (rc *Service) checkOfRelease(ctx context.Context, s model.RunSpec, inDoubt bool) (*model.Request, error) {
	j, _ := rc.Projects.Job(s.Project, s.Job) // the check of a missing job is refused
	history, historyErr := rc.History.RevisionsAmong(ctx, s.Project, s.Job, s.Options.Hosts)
	rejectedBy, err := rc.rejectedIn(ctx, s.Project, s.Job, history)
	released := history.Released
	if err = cmp.Or(err, historyErr); err != nil || j == nil || released == nil {
		return nil, err
	}

	asConvergence := inDoubt && j.Converge.On
	avoidsRejected := rejectedBy != 0 && released.Status == revision.Released
	hosts := slices.DeleteFunc(slices.Clone(s.Options.Hosts), func(host string) bool { return !history.Hosts[host].Of(released.ID) })
	if len(hosts) == 0 || (!asConvergence && !avoidsRejected) {
		return nil, nil
	}

	var q *model.Request
	was, err := rc.Requests.RollbackRelease(ctx, s.Project, s.Job, released.Request)
	if err == nil {
		spec := requests.ConvergenceSpec(was)
		spec.Requester, spec.Reason = s.Requester, s.Reason
		spec.Options.Check = true
		spec.Options.Hosts = hosts
		spec.Options.Converge.Inputs = asConvergence
		q, err = rc.Requests.NewRequest(spec, nil)
	}
	if model.Refusal(err) != "" {
		return nil, nil
	}
	return q, err
}

// confirmCheck returns a refusal if a host has got another revision while a check of the release
// was queued. The check would show the way back as pending changes.
func (rc *Service) confirmCheck(ctx context.Context, q *model.Request) error {
	history, err := rc.History.RevisionsAmong(ctx, q.Project, q.Job, q.Options.Hosts)
	if err != nil {
		return err
	}

	id := revision.ID(q.RunSpec)
	for _, host := range q.Options.Hosts {
		if applied, known := history.Hosts[host]; known && !applied.Of(id) {
			return model.Errorf("%s: Another run has come first.", host)
		}
	}
	return nil
}
