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
		if host == "" || c.State == model.ConvergenceRunning {
			continue
		}
		if d.departs(c) {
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
	var failed []string // the hosts on which this release has just failed for the first time
	for host, c := range d.State {
		if c.State != model.ConvergenceRunning {
			continue
		}

		r := d.Results[c.Request]
		c.Run = r.Run
		applied := d.History.Hosts[host]
		succeeded := applied.Request == c.Request && !applied.Incomplete

		switch {
		case r.Queued || r.Running:
		case succeeded:
			d.Converged = append(d.Converged, c)
			c.State = model.ConvergenceDone
			c.Finished = d.Now
		case r.Canceled:
			c.Failures = MaxAttempts - 1 // fail adds the last attempt, so the run is not repeated
			d.fail(&c, r.Failure)
		case r.Failure != "" || r.Failed[host]:
			if c.Failures == 0 && c.Release == d.release {
				failed = append(failed, host)
			}
			d.fail(&c, cmp.Or(r.Failure, "The run failed on the host."))
		default: // the run missed the host, which says nothing about the release
			c.State = model.ConvergencePending
			c.RetryAt = d.Now.Add(min(longestRetry, retryMissAfter<<min(c.Misses, 10)))
			c.Misses++
		}
		d.State[host] = c
	}

	d.enforceMaxFailures(failed)
}

// enforceMaxFailures stops the job if more than max_failures hosts count as failed. justFailed has
// the hosts that start to count with this decision.
func (d *decider) enforceMaxFailures(justFailed []string) {
	var counted []string
	for host, c := range d.State {
		c.Counted = d.failureStillCounts(c) || slices.Contains(justFailed, host)
		d.State[host] = c
		if c.Counted {
			counted = append(counted, host)
		}
	}

	_, stopped := d.State[""]
	if stopped || len(counted) <= d.MaxFailures {
		return
	}

	d.Stopped = slices.Sorted(slices.Values(counted))
	d.State[""] = model.Convergence{
		Project: d.Project, Job: d.Job, State: model.ConvergenceStopped, Finished: d.Now, Release: d.release,
		Why: fmt.Sprintf("The number of hosts on which the released revision has failed, %d, exceeds max_failures.", len(counted)),
	}
}

// failureStillCounts reports whether an earlier failure of a host counts against max_failures.
func (d *decider) failureStillCounts(c model.Convergence) bool {
	if !c.Counted {
		return false
	}

	// A success on any host shows that the release can work, so the count starts over.
	if len(d.Converged) > 0 {
		return false
	}

	// A failure of another release says nothing about this one.
	return c.Release == d.release
}

func (d *decider) fail(c *model.Convergence, why string) {
	c.State = model.ConvergenceFailed
	c.Why = why
	c.Finished = d.Now
	c.RetryAt = time.Time{}
	c.Failures++
	if c.Failures < MaxAttempts {
		c.RetryAt = d.Now.Add(retryFailureAfter << (c.Failures - 1))
	}
}

// addArrivals adds the hosts that have joined the job, and starts over with rebuilt ones.
func (d *decider) addArrivals() {
	for host, e := range d.Enrolled {
		d.addEnrolled(host, e)
	}

	if d.Listing == nil {
		return
	}
	for host := range d.Listing.Hosts {
		if _, enrolled := d.Enrolled[host]; !enrolled {
			d.addListed(host)
		}
	}
}

// addEnrolled gives an enrolled host a new row if it has joined, returned or been rebuilt.
func (d *decider) addEnrolled(host string, e model.EnrolledHost) {
	if !d.admits(e) && !d.listed(host) {
		return
	}

	c, known := d.State[host]
	if c.State == model.ConvergenceRunning { // its result has to be collected first
		return
	}

	sameMachine := known && c.Arrived.Equal(e.Enrolled)
	if sameMachine && c.State != model.ConvergenceDeparted {
		return
	}

	// Counted and Release carry over, or replacing failed machines would evade max_failures.
	d.State[host] = model.Convergence{
		Project: d.Project, Job: d.Job, Host: host, Version: c.Version,
		Counted: c.Counted, Release: c.Release, Arrived: e.Enrolled, Enrolled: true,
	}
}

// addListed gives a listed host that is not enrolled a new row if it has joined or returned.
func (d *decider) addListed(host string) {
	c, known := d.State[host]
	if known && !d.hasReturned(c) {
		return
	}

	next := model.Convergence{Project: d.Project, Job: d.Job, Host: host, Version: c.Version}
	_, applied := d.History.Hosts[host]
	if known || !applied {
		next.Arrived = d.Now
	}
	if known { // the name may now belong to another machine
		longAbsent := d.Now.Sub(c.Finished) >= longAbsence
		next.Unverified = c.Unverified || c.Enrolled || longAbsent
	}
	d.State[host] = next
}

// hasReturned reports whether a listed host had departed, and the listing is recent enough to show
// that it is back.
func (d *decider) hasReturned(c model.Convergence) bool {
	if c.State != model.ConvergenceDeparted {
		return false
	}

	predatesDeparture := d.Listing.Started.Before(c.Finished)
	mayLagEnrollment := c.Enrolled && d.Listing.Started.Sub(c.Finished) < listedWithin
	return !predatesDeparture && !mayLagEnrollment
}

// listed reports whether the plays are known to select a host.
func (d *decider) listed(host string) bool {
	return d.Listing != nil && d.Listing.Hosts[host]
}

// unlisted reports whether the plays are known not to select a host.
func (d *decider) unlisted(host string) bool {
	return d.Listing != nil && !d.Listing.Hosts[host]
}

func (d *decider) admits(e model.EnrolledHost) bool {
	return slices.Contains(e.Jobs, d.Project+"/"+d.Job)
}

// departs reports whether a host is no longer in the job, and updates its row if so.
func (d *decider) departs(c model.Convergence) bool {
	if c.State == model.ConvergenceDeparted {
		// The row stays while the host has a revision. Without it, pages would show the host's
		// last status, and its return would go unnoticed.
		_, applied := d.History.Hosts[c.Host]
		if d.Now.Sub(c.Finished) > keepDeparted && !applied {
			delete(d.State, c.Host)
		}
		return true
	}

	e, enrolled := d.Enrolled[c.Host]
	enrollmentEnded := c.Enrolled && !enrolled
	missingSinceArrival := d.unlisted(c.Host) && !d.Listing.Started.Before(c.Arrived)
	leftInventory := missingSinceArrival && !d.admits(e)
	if !enrollmentEnded && !leftInventory {
		return false
	}

	c.State = model.ConvergenceDeparted
	c.Finished = d.Now
	c.Why = ""
	c.Since = time.Time{}
	c.RetryAt = time.Time{}
	d.State[c.Host] = c
	return true
}

// advance updates a host that is in the job and has no open request, and reports whether it can be in a batch.
func (d *decider) advance(c *model.Convergence) (due bool) {
	applied, known := d.applied(*c)
	if !d.lacks(*c) {
		d.markConverged(c, applied)
		return false
	}

	newlyBehind := c.State == model.ConvergenceDone || c.State == ""
	if newlyBehind {
		c.New = !known
		c.Finished = time.Time{}
	}
	if newlyBehind || c.Release != d.release {
		d.markPending(c)

		// A failed run other than a repair or a convergence run uses up an attempt, but does not
		// count against max_failures.
		leftIncomplete := known && applied.Incomplete && applied.Revision == c.Revision
		if leftIncomplete && !applied.Repeats {
			c.Request = applied.Request
			c.Run = applied.Run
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
	return d.listed(c.Host)
}

// markConverged records that a host needs no run, whichever request has given it its revision.
func (d *decider) markConverged(c *model.Convergence, applied revision.Applied) {
	if c.State != model.ConvergenceDone {
		c.State = model.ConvergenceDone
		c.Finished = applied.Started
		c.Request = applied.Request
		c.Run = applied.Run
	}

	c.Why = ""
	c.Since = time.Time{}
	c.RetryAt = time.Time{}
	c.Failures = 0
	c.Misses = 0
	c.Unverified = false
	if d.History.Released != nil {
		c.Revision = d.History.Released.ID
	}
}

// markPending makes a host wait for the current release, with all its attempts left.
func (d *decider) markPending(c *model.Convergence) {
	c.State = model.ConvergencePending
	c.Release = d.release
	c.Failures = 0
	c.Misses = 0
	c.RetryAt = time.Time{}
	if d.History.Released != nil {
		c.Revision = d.History.Released.ID
	}
}

// applied returns the revision of a host. One that the machine before it had does not count.
func (d *decider) applied(c model.Convergence) (_ revision.Applied, known bool) {
	a, known := d.History.Hosts[c.Host]
	ofEarlierMachine := c.Enrolled && a.Started.Before(c.Arrived)
	return a, known && !ofEarlierMachine
}

// lacks reports whether a host needs the released revision.
func (d *decider) lacks(c model.Convergence) bool {
	released := d.History.Released
	applied, known := d.applied(c)
	if !known {
		return true
	}
	if released == nil {
		return false
	}

	hasRelease := applied.Revision == released.ID
	mayBeOtherMachine := c.Unverified && applied.Started.Before(c.Arrived)
	if hasRelease && mayBeOtherMachine {
		return true
	}

	// A host stays converged even if a later run of the release has failed or was canceled, or if
	// a repair has repeated what a user has applied since.
	converged := c.State == model.ConvergenceDone && c.Revision == released.ID
	repairedSince := applied.Repeats && applied.Request > released.Request
	if converged && (hasRelease || repairedSince) {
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
	case d.unlisted(c.Host) && d.Now.Sub(c.Arrived) > listedWithin:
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
		sameKind := c.State == model.ConvergenceRunning && c.New == isNew
		if sameKind && d.Results[c.Request].Queued {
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
		replaced := enrolled && !e.Enrolled.Equal(c.Arrived)

		switch {
		case c.State != model.ConvergenceRunning || c.Request != q.ID:
			return host + ": The host is not part of this request."
		case enrolled != c.Enrolled || replaced:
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
