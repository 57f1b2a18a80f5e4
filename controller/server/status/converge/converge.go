package converge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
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
	// Valid is the latest time at which it is known to be right: Started, unless the inventory is
	// static.
	Valid time.Time
	Hosts map[string]bool
	// Static says that only a commit or an enrollment changes it.
	Static bool
	// Inventory has all hosts, also those that no play selects, or is nil. Changed says for each
	// which listing first had it in its present groups.
	Inventory Inventory
	Changed   map[string]time.Time
}

// Result is how far a convergence request has come.
type Result struct {
	Queued, Running bool
	Waits           string // what it waits for while it is queued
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
	// Left has the hosts that have announced their departure.
	Left map[string]time.Time
	// Removed has the hosts that have left the inventory after a run, but before any listing had
	// them.
	Removed []string

	// Failed has the hosts with a failed task that no later run or check has passed. A plan without
	// changes gives them its revision, although it may have skipped that task. It is needed only
	// if State.AwaitsFirstRun.
	Failed map[string]bool

	// Drained are the sorted hosts that the job has left out of service.
	Drained []string

	// Unreleased has the hosts that keep a newer revision which differs from the released one.
	Unreleased map[string]bool

	// Checked has the hosts whose last run is a check of the release that has evaluated every task,
	// and has found no difference.
	Checked map[string]bool

	Doubts map[string]Doubt
	// Follow has the inputs that both the job and its release follow.
	Follow []string
	// Rollout is the job's rollout that is running or baking, or 0.
	Rollout int64

	// Others has the converging jobs by PROJECT/JOB, including this one.
	Others map[string]Other
	// Busy names the job that a run would wait for, as the subject of a sentence, by host.
	Busy map[string]string
}

// Batch is the hosts of a new request.
type Batch struct {
	Hosts []string
	New   bool
	// Inputs and Groups are as in model.ConvergenceRun.
	Inputs bool
	Groups []string
	Cause  string // the text of its first host that has one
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
	// Relist has the other jobs whose listings a host waits for.
	Relist []string
	// Next is when the decision may change by itself, or zero. It is not repeated before that
	// unless its state or its facts change, so every rule that compares with Facts.Now must set it.
	Next time.Time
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
		c.Checked = c.Waits() && c.Cause == "" && d.Checked[host]
		d.State[host] = c
		if isDue {
			due = append(due, c)
		}
	}

	due = d.keepToCanary(due)
	d.addBatch(due, true)
	d.addBatch(due, false)
	return d.Decision
}

// advance updates a host that is in the job and has no open request, and reports whether it can be
// in a batch.
func (d *decider) advance(c *model.Convergence) (due bool) {
	c.AwaitsTurn = false
	applied, known := d.applied(*c)
	var doubt Doubt
	if !d.lacks(*c) {
		var doubted bool
		doubt, doubted = d.doubtAbout(*c, applied)
		isIncomplete := applied.Incomplete || d.Failed[c.Host]
		if !doubted && awaitsFirstRun(*c) && isIncomplete {
			d.awaitCompletion(c, applied)
			return false
		}
		if !doubted {
			d.markConverged(c, applied)
			return false
		}
	}

	d.markBehind(c, applied, known, doubt)

	w := d.obstacle(*c)
	if doubt.Stands() {
		w = cmp.Or(d.doubtObstacle(doubt, applied), w)
	}
	if claim := d.Doubts[c.Host]; c.Unverified && claim.Claimed {
		w = cmp.Or(w, waitBecause(claim.Wait))
	}
	if w.kind == forNothing && c.Failures < MaxAttempts {
		w = d.awaitedJob(*c)
	}
	if c.State == model.ConvergencePending {
		c.Why, c.AwaitsTurn = w.why, w.kind == forTurn
		if w.kind != forNothing && doubt.Stands() {
			c.Why = doubt.Text() + " " + w.why
		}
	}
	if w.kind != forNothing || c.Failures >= MaxAttempts {
		c.Since = time.Time{}
		return false
	}

	if d.Now.Before(c.RetryAt) {
		missed := c.State == model.ConvergencePending && c.Misses > 0
		if missed {
			c.Why = "The last run did not reach the host, or did not finish."
		}
		if c.State == model.ConvergencePending && (!c.Enrolled || !missed) {
			c.Since = time.Time{}
		}
		d.wakeAt(c.RetryAt)
		return false
	}

	c.Since = cmp.Or(c.Since, d.Now)
	return d.listed(c.Host)
}

// markBehind updates a host that lacks the release or, with a doubt, may lack its present inputs.
func (d *decider) markBehind(c *model.Convergence, applied revision.Applied, known bool, doubt Doubt) {
	wasConverged := c.State == model.ConvergenceDone
	convergedAt := c.Finished
	awaitedUpdate := c.State != "" && !c.New && !d.History.Former[c.Host]
	lostItsRevision := !known && (wasConverged || c.Cause != "" || awaitedUpdate)
	newlyBehind := wasConverged || c.State == "" || lostItsRevision
	if newlyBehind {
		// A run of the whole job drops the revisions of the hosts that it leaves out, but those
		// still serve. An enrollment also shows that the machine is the same.
		wasLeftOut := lostItsRevision && d.History.Former[c.Host]
		staysConfigured := wasLeftOut && c.Enrolled
		c.New = !known && !staysConfigured
		c.Replaced = (c.Replaced && !wasConverged) || (lostItsRevision && !wasLeftOut)
		c.Finished = time.Time{}
	}
	c.Cause = doubt.Cause.Kind
	c.Doubtful = doubt.Unchecked
	c.Unverified = c.Unverified && !doubt.Stands()
	c.Unselected = d.unlisted(c.Host) && d.isPast(c.Arrived.Add(listedWithin))

	retries := doubt.Untried && c.State == model.ConvergenceFailed
	if !newlyBehind && c.Release == d.release && !retries {
		return
	}
	d.markPending(c)

	if doubt.Stands() {
		if restEnd := convergedAt.Add(FollowRest); restEnd.After(d.Now) && d.mayRest(doubt) {
			c.RetryAt = restEnd
		}
		return
	}

	// A failed run other than a repair or a convergence run uses up an attempt, but does not
	// count against max_failures.
	leftIncomplete := known && applied.Incomplete && applied.Revision == c.Revision
	if leftIncomplete && !applied.Repeats {
		c.Request = applied.Request
		c.Run = applied.Run
		d.fail(c, "The run failed on the host, or did not finish.")
	}
}

// awaitCompletion keeps a new host pending while a run of a newer revision has yet to complete it.
// Load balancers and later jobs would otherwise take a host that has never worked.
func (d *decider) awaitCompletion(c *model.Convergence, applied revision.Applied) {
	d.markPending(c)
	c.Since = time.Time{}
	c.Why = fmt.Sprintf("Request %d has not completed the host. If it has ended, run the job.", applied.Request)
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
	if d.Unreleased[c.Host] { // users see it as pending
		c.Why = whyOtherRevision
	}
	c.Since = time.Time{}
	c.RetryAt = time.Time{}
	c.Failures = 0
	c.Misses = 0
	c.Unverified = false
	c.Unselected = false
	c.Replaced = false
	c.Cause = ""
	c.Doubtful = false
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
	if d.History.RunsRejected(c.Host) {
		return true
	}
	if released == nil {
		return false
	}

	hasRelease := applied.Revision == released.ID
	mayBeOtherMachine := c.Unverified && applied.Started.Before(c.Arrived)
	neverSucceeded := awaitsFirstRun(c) && d.Failed[c.Host] && !applied.Incomplete
	if hasRelease && (mayBeOtherMachine || neverSucceeded || d.History.MissedRelease(c.Host)) {
		return true
	}

	// A host stays converged even if a later run of the release has failed or was canceled, or if
	// a repair has repeated what a user has applied since.
	converged := c.HasRelease() && c.Revision == released.ID
	repairedSince := applied.Repeats && applied.Request > released.Request
	hasTagsSince := applied.PartOf == released.ID && applied.Request > released.Request
	if converged && (hasRelease || repairedSince || hasTagsSince) {
		return false
	}

	return d.History.Lacks(c.Host)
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
			d.explainWait(due, c.Request)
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
		if c.Cause != "" {
			batch.Inputs = true
			doubt, _ := d.doubtAbout(c, d.History.Hosts[c.Host])
			batch.Cause = cmp.Or(batch.Cause, doubt.Text())
			batch.Groups = append(batch.Groups, d.Doubts[c.Host].Groups...)
		}
	}
	slices.Sort(batch.Hosts)
	slices.Sort(batch.Groups)
	batch.Groups = slices.Compact(batch.Groups)
	d.Batches = append(d.Batches, batch)
}

// explainWait gives hosts the reason why the queued request ahead of them has not started.
func (d *decider) explainWait(hosts []model.Convergence, request int64) {
	waits := d.Results[request].Waits
	for _, c := range hosts {
		if c.State == model.ConvergencePending && waits != "" {
			c.Why = fmt.Sprintf("Request %d comes first, and is queued. %s", request, waits)
			d.State[c.Host] = c
		}
	}
}

// isPast reports whether a time is before Now. If not, the decision changes when it is.
func (d *decider) isPast(t time.Time) bool {
	if d.Now.After(t) {
		return true
	}
	d.wakeAt(t.Add(time.Nanosecond))
	return false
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
		_, left := f.Left[host]
		ranSinceRequest := f.History.Hosts[host].Started.After(q.Requested)
		lacksInputs := c.Cause != "" && !ranSinceRequest

		switch {
		case c.State != model.ConvergenceRunning || c.Request != q.ID:
			return host + ": The host is not part of this request."
		case enrolled != c.Enrolled || replaced || left:
			return host + ": The host has left or was replaced."
		case !d.lacks(c) && !lacksInputs:
			return host + ": Another run has come first."
		}
		if w := d.obstacle(c); w.kind != forNothing {
			return host + ": " + w.why
		}
	}
	return ""
}
