package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status"
	"volant/controller/server/status/converge"
	"volant/controller/server/status/remediation"
	"volant/controller/server/status/revision"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/memo"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/scheduler"
)

// policies has what the status.Policy of each host of a job depends on.
type policies struct {
	job       *jobs.Job
	now       time.Time
	open      []*model.Request
	held      map[string]*model.Hold
	enrolled  map[string]model.EnrolledHost
	connected map[string]time.Time
	catchUps  []scheduler.CatchUp
	rejected  bool

	convergence converge.State
	stopped     bool     // convergence, in the whole job
	leftOut     []string // the sorted hosts that get the release of a rollback when they return
	repairs     map[string]model.RemediationStatus
}

// readPolicies reads the policies of a job for some hosts, of which there must be at least one.
func (rc *Service) readPolicies(ctx context.Context, project string, j *jobs.Job, hosts []string) (*policies, error) {
	p := &policies{job: j, now: rc.Now(), connected: rc.connections(), convergence: converge.State{}, repairs: map[string]model.RemediationStatus{}}

	var openErr, enrolledErr error
	p.open, openErr = rc.DB.OpenRequestsOfJob(ctx, project, j.Name)
	p.enrolled, enrolledErr = rc.enrolledHosts(ctx, project, j, hosts)
	holds, holdsErr := rc.DB.Holds(ctx, project, j.Name)
	pauses, pausesErr := rc.DB.SchedulePauses(ctx)
	rows, rowsErr := rc.DB.ConvergencesOf(ctx, project, j.Name, hosts)
	stops, stopsErr := rc.DB.StoppedConvergences(ctx)
	repairs, repairsErr := rc.DB.Remediation(ctx, project+"/"+j.Name)
	history, historyErr := rc.History.RevisionsAmong(ctx, project, j.Name, hosts)
	rejectedBy, rejectedErr := rc.rejectedIn(ctx, project, j.Name, history)

	p.rejected = rejectedBy != 0
	p.stopped = slices.Contains(stops, project+"/"+j.Name)
	p.held = model.HoldsByHost(holds)
	p.catchUps = scheduler.CatchUps(project, j, pauses)
	for _, c := range rows {
		p.convergence[c.Host] = c
	}
	for _, s := range repairs.Statuses(project, j.Name) {
		p.repairs[s.Host] = s
	}
	var leftOutErr error
	if !j.Converge.On {
		p.leftOut, leftOutErr = rc.awaitedReturns(ctx, project, j.Name, history)
	}
	return p, errors.Join(leftOutErr, openErr, enrolledErr, holdsErr, pausesErr, rowsErr, stopsErr, repairsErr, historyErr, rejectedErr)
}

// nextSteps has the results of those hosts of a job that may need a run, and their policies.
type nextSteps struct {
	results  map[string]store.HostResult
	policies *policies // nil without results
}

// resultReader returns some results of the job with an ID in the index.
type resultReader func(ctx context.Context, job int64) (map[string]store.HostResult, error)

// readNextSteps returns the nextSteps of the hosts that read selects, as of now. They have no
// results while last rests.
func (rc *Service) readNextSteps(ctx context.Context, project string, j *jobs.Job, last *memo.Value[nextSteps], read resultReader) (nextSteps, error) {
	rest, err := rc.restIn(ctx, project)
	if err != nil {
		return nextSteps{}, err
	}
	r, err := reuse(ctx, rc, last, rest, func(ctx context.Context) (nextSteps, error) {
		rc.dependOnJob(ctx, project, j.Name, j)
		id, err := rc.DB.JobID(ctx, project+"/"+j.Name)
		if id == 0 {
			return nextSteps{}, err
		}
		earlier, err := read(ctx, id)
		if len(earlier) == 0 || err != nil {
			return nextSteps{}, err
		}

		// The results are read again after the requests, so that they have the runs that have just
		// ended. A host that appears only now has changed its table, and waits for the next pass.
		p, policiesErr := rc.readPolicies(ctx, project, j, slices.Collect(maps.Keys(earlier)))
		results, err := read(ctx, id)
		maps.DeleteFunc(results, func(host string, _ store.HostResult) bool {
			_, hasPolicy := earlier[host]
			return !hasPolicy
		})
		return nextSteps{results, p}, cmp.Or(err, policiesErr)
	})
	if r.Value.policies == nil || r.Rest > 0 || err != nil {
		return nextSteps{}, err
	}

	p := *r.Value.policies
	p.now, p.connected = rc.Now(), rc.connections()
	return nextSteps{r.Value.results, &p}, nil
}

// awaitedReturns returns the hosts that a rollback has left out, and for which no request is open
// or has ended the attempts.
func (rc *Service) awaitedReturns(ctx context.Context, project, job string, history revision.History) ([]string, error) {
	release, hosts, err := rc.leftOutIn(ctx, project, job, history)
	if len(hosts) == 0 || err != nil {
		return nil, err
	}
	return withoutRequested(ctx, rc.DB.Reader, release, hosts, 0)
}

// next returns the next step for a host with a result.
func (p *policies) next(host string, r store.HostResult) status.Step {
	return status.Next(r.Result(), p.of(host, r.Missed()))
}

// of returns the policy for a host. missed is as from store.HostResult.Missed.
func (p *policies) of(host string, missed time.Time) status.Policy {
	_, enrolled := p.enrolled[host]
	isOutbound := enrolled || !p.connected[host].IsZero()
	policy := status.Policy{
		Checks:   p.job.Watch.On || p.job.Converge.On,
		CatchUp:  isOutbound && slices.ContainsFunc(p.catchUps, func(s scheduler.CatchUp) bool { return p.catchesUp(host, missed, s) }),
		Offline:  isOutbound && p.connected[host].IsZero(),
		Held:     p.held[host] != nil,
		Rejected: p.rejected,
	}
	if i := slices.IndexFunc(p.open, func(q *model.Request) bool { return visitsSoon(q, host) }); i >= 0 {
		policy.Request = p.open[i].ID
	}

	if c := p.convergence[host]; p.job.Converge.On && (c.Waits() || c.State == model.ConvergenceFailed) {
		policy.Converge = p.convergenceOf(c)
		policy.Unadmitted = c.New
	}
	if _, leftOut := slices.BinarySearch(p.leftOut, host); leftOut {
		policy.Converge = &status.Attempt{}
	}
	if p.job.Remediate.On {
		s := p.repairs[host]
		policy.Remediate = &status.Attempt{Request: s.Request, At: s.Due, Stopped: s.Stopped || p.repairs[remediation.Job].Stopped, Obstacle: s.Reason}
	}
	return policy
}

// catchesUp reports whether a schedule catches up on a host once that is connected. A run that has
// missed a connected host would miss it again.
func (p *policies) catchesUp(host string, missed time.Time, s scheduler.CatchUp) bool {
	since := p.connected[host]
	wasAway := since.IsZero() || since.After(missed)
	hasMissed := !missed.IsZero() && wasAway && p.now.Sub(missed) <= s.Within
	return hasMissed && (s.Run.Check || !p.rejected)
}

// convergenceOf returns how far convergence has come with a host that it has yet to complete.
func (p *policies) convergenceOf(c model.Convergence) *status.Attempt {
	a := &status.Attempt{At: c.RetryAt, Stopped: p.stopped || c.Failures >= converge.MaxAttempts}
	awaitsRetry := c.Misses > 0 && c.RetryAt.After(p.now)
	switch {
	case c.State == model.ConvergenceRunning:
		a.Request = c.Request
	case c.State == model.ConvergencePending && !awaitsRetry:
		a.Obstacle = c.Why
	}
	return a
}

// visitsSoon reports whether an open request may be about to tell the status of a host.
func visitsSoon(q *model.Request, host string) bool {
	o := q.Options
	if o.IsComparison() || (len(o.Hosts) > 0 && !slices.Contains(o.Hosts, host)) {
		return false
	}
	needsNoUser := q.Requester.Kind == model.ByWatch || q.Requester.Kind == model.ByConverge
	return changesSoon(q) || needsNoUser || (o.Check && q.State == model.RequestRunning)
}

// Outlook is what happens next to a host in a job.
type Outlook struct {
	status.Step
	// Sentence also says why the host has its status.
	Sentence string
}

// Outlooks returns those of a host from runindex.History.Host, by job. It leaves out the jobs that
// no longer include the host.
func (rc *Service) Outlooks(ctx context.Context, h *runindex.Host) (map[string]Outlook, error) {
	ctx = model.Unrestricted(ctx) // h has only jobs that the user may view, who may not list agents
	byJob := map[string]Outlook{}
	for _, j := range h.Jobs {
		if j.Removed || len(j.Reasons) == 0 {
			continue
		}
		r := status.Result{Status: j.State, Reasons: j.Reasons}
		step, err := rc.nextStep(ctx, h.Name, j, r)
		if err != nil {
			return nil, fmt.Errorf("finding the next step of %s: %w", j.Job, err)
		}
		byJob[j.Job] = Outlook{step, status.Sentence(r, step)}
	}
	return byJob, nil
}

func (rc *Service) nextStep(ctx context.Context, host string, last *runindex.HostJob, r status.Result) (status.Step, error) {
	project, job, _ := strings.Cut(last.Job, "/")
	j, _ := rc.Projects.Job(project, job)
	if j == nil { // its runs were reported to the server
		return status.Next(r, status.Policy{}), nil
	}
	p, err := rc.readPolicies(ctx, project, j, []string{host})
	if err != nil {
		return status.Step{}, err
	}

	policy := p.of(host, last.Missed)
	if status.Next(r, policy).Action == status.Check {
		_, _, err := rc.checkOf(ctx, project, job, []string{host}, true)
		if policy.CheckRefusal = model.Refusal(err); policy.CheckRefusal == "" && err != nil {
			return status.Step{}, err
		}
	}
	return status.Next(r, policy), nil
}
