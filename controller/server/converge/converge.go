// Package converge decides which hosts of a job get its released revision next. All functions are pure.
package converge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/revision"
)

const (
	// CollectFor is how long the first host of a batch waits for others.
	CollectFor = 2 * time.Second
	// MaxBatch bounds the hosts of a run.
	MaxBatch = 500
	// MaxAttempts is how often a release is tried on a host on which it fails.
	MaxAttempts = 3

	retryFailureAfter = 30 * time.Second // doubled for each further failure
	retryMissAfter    = 5 * time.Second  // likewise, up to longestRetry
	longestRetry      = 10 * time.Minute
	// listedWithin is how long an enrolled host may take to appear in the listing.
	listedWithin = 15 * time.Second
	// longAbsence is the time outside the inventory after which a name may belong to another machine.
	longAbsence = 2 * time.Minute
	// keepDeparted is how long a departure is shown.
	keepDeparted = 24 * time.Hour
)

// State has the stored rows of a job by host. The key "" exists while the job is stopped.
type State map[string]model.Convergence

// Listing has the hosts that the plays of the released revision select.
type Listing struct {
	Started time.Time
	Hosts   map[string]bool
}

// Result is how far a convergence request has come.
type Result struct {
	Queued, Running bool
	Run             string
	// Failure says why it has failed on all its hosts, or is "".
	Failure string
	// Canceled is set if a user has canceled it, so that it is not repeated.
	Canceled bool
	// Failed has the hosts on which a task has failed.
	Failed map[string]bool
}

// Facts are what the decision about a job depends on, besides its state.
type Facts struct {
	Now          time.Time
	Project, Job string
	MaxFailures  int
	History      revision.History
	// Wait says why no host can get the released revision, or is "".
	Wait     string
	InWindow bool
	Listing  *Listing // nil until the released revision has been listed
	// Enrolled has the enrolled hosts in the job's inventory, and Connected those that can be reached.
	Enrolled  map[string]model.EnrolledHost
	Connected map[string]time.Time
	Held      map[string]*model.Hold
	Results   map[int64]Result // of the requests of running hosts
}

// Batch is the hosts of a new request.
type Batch struct {
	Hosts []string
	New   bool
}

// Decision is the next state of a job and what to do. The hosts of Batches are still pending in it.
type Decision struct {
	State   State
	Batches []Batch
	// Converged has the hosts on which a convergence run has just succeeded, as they were before.
	Converged []model.Convergence
	// Stopped has the hosts whose failures have just stopped the job.
	Stopped []string
	// Offline has the hosts that wait only for their agents to connect.
	Offline []string
	Next    time.Time // when the decision changes by itself, or zero
}

// decider has the facts and the decision so far.
type decider struct {
	Facts
	Decision
	release int64
}

// Decide returns the next state of a job.
func Decide(before State, f Facts) Decision {
	d := &decider{Facts: f, Decision: Decision{State: maps.Clone(before)}}
	if d.State == nil {
		d.State = State{}
	}
	if f.History.Released != nil {
		d.release = f.History.Released.Request
	}
	if d.State[""].Release != d.release {
		delete(d.State, "")
	}
	d.collectResults()
	d.addArrivals()
	var due []model.Convergence
	for _, host := range slices.Sorted(maps.Keys(d.State)) {
		c := d.State[host]
		if host == "" || c.State == model.ConvergenceRunning || d.departs(c) {
			continue
		}
		isDue := d.advance(&c)
		d.State[host] = c
		if isDue {
			due = append(due, c)
		}
	}
	d.addBatch(due, true)
	d.addBatch(due, false)
	return d.Decision
}

// collectResults gives hosts the results of their closed requests, and stops the job after too many failures.
func (d *decider) collectResults() {
	var failed []string
	for host, c := range d.State {
		r := d.Results[c.Request]
		if c.State != model.ConvergenceRunning {
			continue
		}
		c.Run = r.Run
		applied := d.History.Hosts[host]
		switch {
		case r.Queued || r.Running:
		case applied.Request == c.Request && !applied.Incomplete:
			d.Converged = append(d.Converged, c)
			c.State, c.Finished = model.ConvergenceDone, d.Now
		case r.Canceled:
			c.Failures = MaxAttempts - 1
			d.fail(&c, r.Failure)
		case r.Failure != "" || r.Failed[host]:
			if c.Failures == 0 && c.Release == d.release {
				failed = append(failed, host)
			}
			d.fail(&c, cmp.Or(r.Failure, "The run failed on the host."))
		default:
			c.State, c.RetryAt = model.ConvergencePending, d.Now.Add(min(longestRetry, retryMissAfter<<min(c.Misses, 10)))
			c.Misses++
		}
		d.State[host] = c
	}
	var counted []string
	for host, c := range d.State {
		c.Counted = c.Counted && len(d.Converged) == 0 && c.Release == d.release || slices.Contains(failed, host)
		d.State[host] = c
		if c.Counted {
			counted = append(counted, host)
		}
	}
	if _, stopped := d.State[""]; !stopped && len(counted) > d.MaxFailures {
		d.Stopped = slices.Sorted(slices.Values(counted))
		d.State[""] = model.Convergence{
			Project: d.Project, Job: d.Job, State: model.ConvergenceStopped, Finished: d.Now, Release: d.release,
			Why: fmt.Sprintf("The number of hosts on which the released revision has failed, %d, exceeds max_failures.", len(counted)),
		}
	}
}

func (d *decider) fail(c *model.Convergence, why string) {
	c.State, c.Why, c.Finished, c.RetryAt = model.ConvergenceFailed, why, d.Now, time.Time{}
	c.Failures++
	if c.Failures < MaxAttempts {
		c.RetryAt = d.Now.Add(retryFailureAfter << (c.Failures - 1))
	}
}

// addArrivals adds the hosts that have joined the job, and starts over with rebuilt ones.
func (d *decider) addArrivals() {
	for host, e := range d.Enrolled {
		c, known := d.State[host]
		member := d.admits(e) || d.Listing != nil && d.Listing.Hosts[host]
		if member && c.State != model.ConvergenceRunning && (!known || !c.Arrived.Equal(e.Enrolled) || c.State == model.ConvergenceDeparted) {
			d.State[host] = model.Convergence{Project: d.Project, Job: d.Job, Host: host, Version: c.Version, Counted: c.Counted, Release: c.Release, Arrived: e.Enrolled, Enrolled: true}
		}
	}
	if d.Listing == nil {
		return
	}
	for host := range d.Listing.Hosts {
		c, known := d.State[host]
		_, enrolled := d.Enrolled[host]
		_, applied := d.History.Hosts[host]
		outdated := d.Listing.Started.Before(c.Finished) || c.Enrolled && d.Listing.Started.Sub(c.Finished) < listedWithin
		if enrolled || known && (c.State != model.ConvergenceDeparted || outdated) {
			continue
		}
		next := model.Convergence{Project: d.Project, Job: d.Job, Host: host, Version: c.Version}
		if known || !applied {
			next.Arrived = d.Now
		}
		next.Unverified = known && (c.Unverified || c.Enrolled || d.Now.Sub(c.Finished) >= longAbsence)
		d.State[host] = next
	}
}

func (d *decider) admits(e model.EnrolledHost) bool {
	return slices.Contains(e.Jobs, d.Project+"/"+d.Job)
}

// departs reports whether a host is no longer in the job, and updates its row if so.
func (d *decider) departs(c model.Convergence) bool {
	e, enrolled := d.Enrolled[c.Host]
	_, applied := d.History.Hosts[c.Host]
	unlisted := d.Listing != nil && !d.Listing.Hosts[c.Host] && !d.Listing.Started.Before(c.Arrived)
	switch {
	case c.State == model.ConvergenceDeparted:
		if d.Now.Sub(c.Finished) > keepDeparted && !applied { // until then, pages would show its last status, and its return would go unnoticed
			delete(d.State, c.Host)
		}
	case c.Enrolled && !enrolled, unlisted && !d.admits(e):
		c.State, c.Finished, c.Why, c.Since, c.RetryAt = model.ConvergenceDeparted, d.Now, "", time.Time{}, time.Time{}
		d.State[c.Host] = c
	default:
		return false
	}
	return true
}

// advance updates a host that is in the job and has no open request, and reports whether it can be in a batch.
func (d *decider) advance(c *model.Convergence) (due bool) {
	applied, known := d.applied(*c)
	if !d.lacks(*c) {
		if c.State != model.ConvergenceDone {
			c.State, c.Finished, c.Request, c.Run = model.ConvergenceDone, applied.Started, applied.Request, applied.Run
		}
		c.Why, c.Since, c.RetryAt, c.Failures, c.Misses, c.Unverified = "", time.Time{}, time.Time{}, 0, 0, false
		if d.History.Released != nil {
			c.Revision = d.History.Released.ID
		}
		return false
	}
	if c.State == model.ConvergenceDone || c.State == "" {
		c.New, c.Finished = !known, time.Time{}
	}
	if c.State == model.ConvergenceDone || c.State == "" || c.Release != d.release {
		c.State, c.Release, c.Failures, c.Misses, c.RetryAt = model.ConvergencePending, d.release, 0, 0, time.Time{}
		if d.History.Released != nil {
			c.Revision = d.History.Released.ID
		}
		if known && applied.Incomplete && applied.Revision == c.Revision && !applied.Repeats { // it does not count against max_failures
			c.Request, c.Run = applied.Request, applied.Run
			d.fail(c, "The run failed on the host, or did not finish.")
		}
	}
	why := d.obstacle(*c)
	if c.State == model.ConvergencePending {
		c.Why = why
	}
	if why != "" || c.Failures >= MaxAttempts {
		c.Since = time.Time{}
		return false
	}
	if d.Now.Before(c.RetryAt) {
		if c.State == model.ConvergencePending {
			c.Why = "The last run did not reach the host, or did not finish."
		}
		if c.State == model.ConvergencePending && !c.Enrolled {
			c.Since = time.Time{}
		}
		d.wakeAt(c.RetryAt)
		return false
	}
	c.Since = cmp.Or(c.Since, d.Now)
	return d.Listing != nil && d.Listing.Hosts[c.Host]
}

// applied returns the revision of a host. One that the machine before it had does not count.
func (d *decider) applied(c model.Convergence) (_ revision.Applied, known bool) {
	a, known := d.History.Hosts[c.Host]
	return a, known && (!c.Enrolled || !a.Started.Before(c.Arrived))
}

// lacks reports whether a host needs the released revision.
func (d *decider) lacks(c model.Convergence) bool {
	released := d.History.Released
	applied, known := d.applied(c)
	switch {
	case !known || released == nil:
		return !known
	case c.Unverified && applied.Revision == released.ID && applied.Started.Before(c.Arrived):
		return true
	case c.State != model.ConvergenceDone || c.Revision != released.ID:
	case applied.Revision == released.ID: // even if a later run of it has failed or was canceled
		return false
	case applied.Repeats && applied.Request > released.Request: // a repair of what a user has applied since
		return false
	}
	return d.History.Lacks(c.Host)
}

// obstacle says what a host waits for that lacks the released revision, or returns "".
func (d *decider) obstacle(c model.Convergence) string {
	e := d.Enrolled[c.Host]
	decision := d.History.Decide(revision.Facts{Host: c.Host, Trigger: revision.Converge, Hold: d.Held[c.Host]})
	_, stopped := d.State[""]
	switch {
	case c.Enrolled && !d.admits(e):
		return "The host has not been admitted to the job. Run the job on it, or admit it with volant agent admit."
	case decision.Action == revision.Wait:
		return decision.Why
	case d.Wait != "":
		return d.Wait
	case stopped:
		return "Convergence has stopped after repeated failures."
	case d.Listing != nil && !d.Listing.Hosts[c.Host] && d.Now.Sub(c.Arrived) > listedWithin:
		return "The plays and the limit of the job do not select the host."
	case c.Enrolled && d.Connected[c.Host].IsZero():
		d.Offline = append(d.Offline, c.Host)
		return "The host is offline."
	case !c.New && !d.InWindow:
		return "The job is outside its maintenance windows."
	}
	return ""
}

// addBatch adds a batch of the new hosts that are due, or of the others. While such a request is
// queued, further hosts collect for the next one.
func (d *decider) addBatch(due []model.Convergence, isNew bool) {
	due = slices.DeleteFunc(slices.Clone(due), func(c model.Convergence) bool { return c.New != isNew })
	if len(due) == 0 {
		return
	}
	for _, c := range d.State {
		if c.State == model.ConvergenceRunning && c.New == isNew && d.Results[c.Request].Queued {
			return
		}
	}
	slices.SortStableFunc(due, func(a, b model.Convergence) int {
		return cmp.Or(cmp.Compare(a.Misses, b.Misses), a.Since.Compare(b.Since))
	})
	first := slices.MinFunc(due, func(a, b model.Convergence) int { return a.Since.Compare(b.Since) })
	if at := first.Since.Add(CollectFor); d.Now.Before(at) && len(due) < MaxBatch {
		d.wakeAt(at)
		return
	}
	batch := Batch{New: isNew}
	for _, c := range due[:min(len(due), MaxBatch)] {
		batch.Hosts = append(batch.Hosts, c.Host)
	}
	slices.Sort(batch.Hosts)
	d.Batches = append(d.Batches, batch)
}

func (d *decider) wakeAt(at time.Time) {
	if d.Next.IsZero() || at.Before(d.Next) {
		d.Next = at
	}
}

// Confirm says why a host of a request that is about to start must not get the released revision, or returns "".
func Confirm(state State, f Facts, q *model.Request) string {
	d := &decider{Facts: f, Decision: Decision{State: state}}
	if f.History.Released == nil || f.History.Released.ID != revision.ID(q.RunSpec) {
		return "Another revision has been released."
	}
	for _, host := range q.Options.Hosts {
		c := state[host]
		e, enrolled := f.Enrolled[host]
		switch {
		case c.State != model.ConvergenceRunning || c.Request != q.ID:
			return host + ": The host is not part of this request."
		case enrolled != c.Enrolled || enrolled && !e.Enrolled.Equal(c.Arrived):
			return host + ": The host has left or was replaced."
		case !d.lacks(c):
			return host + ": Another run has come first."
		}
		if why := d.obstacle(c); why != "" {
			return host + ": " + why
		}
	}
	return ""
}
