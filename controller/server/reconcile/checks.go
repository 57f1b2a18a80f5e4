package reconcile

import (
	"context"
	"maps"
	"slices"
	"time"

	"volant/controller/server/converge"
	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/store"
	"volant/controller/server/watch"
)

// repeatCheckAfter is the pause before a check that has not reached a host is repeated.
const repeatCheckAfter = time.Minute

// hostChecks limits the checks that assessments request for a host.
type hostChecks struct {
	watch.HostLimit
	requested time.Time
	lastRun   string // on the host at that time
}

// mayCheck reports whether the limits of a host allow a check.
func (h *hostChecks) mayCheck(r store.HostResult, now time.Time) bool {
	if h == nil {
		return true
	}

	pause := converge.FollowRest
	if r.Run == h.lastRun || r.Status == model.HostUnreachable {
		pause = repeatCheckAfter
	}
	return !h.Limited(now) && now.Sub(h.requested).Abs() >= pause
}

// requestChecks requests one check of hosts whose assessments want one, if the job has converge or
// watch. It reports whether any host wants one, now or later.
func (rc *Service) requestChecks(ctx context.Context, e *evidence, assessments map[string]assessment, f converge.Facts) (wanted bool, _ error) {
	if !e.job.Converge.On && !e.job.Watch.On {
		return false, nil
	}

	now := rc.Now()
	checks := e.memory.checks
	maps.DeleteFunc(checks, func(_ string, h *hostChecks) bool { return now.Sub(h.requested).Abs() > time.Hour })

	var hosts []string
	for host, a := range assessments {
		if !a.check {
			continue
		}
		wanted = true
		if e.canCheck(host, a, f) && checks[host].mayCheck(e.results[host], now) {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	hosts = hosts[:min(len(hosts), rc.CheckLimit.Room(now))]
	if len(hosts) == 0 {
		return wanted, nil
	}

	open, err := rc.DB.OpenRequestsOfJob(ctx, e.project, e.job.Name)
	if err != nil || slices.ContainsFunc(open, delaysChecks) {
		return true, err
	}

	hosts, err = rc.submitCheck(ctx, e, hosts)
	if err != nil && model.Refusal(err) == "" {
		return true, err
	}

	rc.CheckLimit.Take(now, len(hosts))
	for _, host := range hosts {
		if checks[host] == nil {
			checks[host] = &hostChecks{}
		}
		checks[host].Take(now)
		checks[host].requested = now
		checks[host].lastRun = e.results[host].Run
	}
	return true, nil
}

// canCheck reports whether a check would reach a host before a run does, and be of use.
func (e *evidence) canCheck(host string, a assessment, f converge.Facts) bool {
	_, enrolled := f.Enrolled[host]
	if enrolled && f.Connected[host].IsZero() {
		return false
	}
	if !e.job.Converge.On {
		return true
	}
	if a.afterUndo && f.Held[host] != nil { // the undo explains its status while the hold lasts
		return false
	}

	row := e.rows[host]
	surveyed := e.history.Released == nil || !e.survey.ended.IsZero()
	getsRun := row.State == model.ConvergenceRunning || (e.history.Lacks(host) && !a.doubt.Unchecked)
	return surveyed && !getsRun
}

// delaysChecks reports whether an open request may give the hosts their inputs, or is such a check.
func delaysChecks(q *model.Request) bool {
	if q.Requester.Kind == model.ByWatch {
		return true
	}
	return q.Options.Converge == nil && changesSoon(q)
}

// submitCheck requests a check of some of the hosts, and returns those. It has the released
// revision where that is what they should have: a newer commit would hide whether the inputs
// matter.
func (rc *Service) submitCheck(ctx context.Context, e *evidence, hosts []string) (taken []string, _ error) {
	s := e.survey
	taken = slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return !e.history.Hosts[host].Of(s.revision) })
	if s.listing == nil || len(taken) == 0 {
		_, taken, err := rc.SubmitCheck(ctx, e.project, e.job.Name, hosts)
		return taken, err
	}

	spec := batchOf(s.spec, converge.Batch{Hosts: taken, Inputs: true})
	spec.Options.Check = true
	spec.Requester = model.Trigger(model.ByWatch)
	spec.Reason = "The hosts may differ from what the released revision would write now."
	q, err := rc.Requests.NewRequest(spec, nil)
	if err != nil {
		return taken, err
	}

	defer rc.Changed()
	return taken, rc.DB.Update(ctx, func(tx *store.Tx) error { return tx.AddRequest(ctx, q) })
}

// confirmCheck returns a refusal if a host has got another revision while a check of submitCheck
// was queued. The check would show the way back as pending changes.
func (rc *Service) confirmCheck(ctx context.Context, q *model.Request) error {
	history, err := rc.History.Revisions(ctx, q.Project, q.Job)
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
