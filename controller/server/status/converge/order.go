package converge

import (
	"fmt"
	"maps"
	"slices"

	"volant/controller/server/model"
)

// Other is the state of another converging job.
type Other struct {
	State State
	// Listing is the one from which State was decided, or nil.
	Listing *Listing
	// Released says that it has a released revision, and Unlisted that listing its hosts has
	// failed.
	Released, Unlisted bool
	// Rejected has the hosts that are on a rejected revision.
	Rejected map[string]bool
	// Former is as in revision.History.
	Former map[string]bool
	// After are the jobs that it comes after, as PROJECT/JOB.
	After []string
	// UnreleasedSecrets are those that it will follow once it has a release. Its hosts may have
	// them already, as after the job was renamed.
	UnreleasedSecrets []string
}

func (d *decider) fullName() string { return d.Project + "/" + d.Job }

// after returns the wait for a job that is about to run on a host.
func after(job string) wait { return wait{forTurn, "The job " + job + " comes first on the host."} }

// ChangesSoon reports whether a first attempt is about to change a host that the job has configured
// before. held says whether the host has a hold now, since its row may be older.
func ChangesSoon(c model.Convergence, held bool) bool {
	isRetry := c.Misses > 0 || c.Failures > 0
	if !c.Waits() || c.New || held || isRetry {
		return false
	}

	isDue := c.State == model.ConvergenceRunning || c.Why == ""
	return isDue || c.AwaitsTurn
}

// awaitedJob says which other job a host has to get first, or returns zero.
func (d *decider) awaitedJob(c model.Convergence) wait {
	required := d.earlierJobs(d.fullName(), nil)
	if doubt := d.Doubts[c.Host]; doubt.OtherMachine && len(required) > 0 { // the host may lack those jobs
		return waitBecause(doubt.Wait)
	}
	for _, name := range required {
		if w := d.awaitRequired(c, name); w.kind != forNothing {
			return w
		}
	}

	// The order of the link only decides among jobs that can run now.
	for _, name := range d.orderOf(d.Enrolled[c.Host]) {
		if name == d.fullName() {
			break
		}
		if d.isAboutToRun(c, name) {
			return after(name)
		}
	}

	if job := d.Busy[c.Host]; job != "" {
		return wait{forTurn, job + " is running on the host."}
	}
	return wait{}
}

// earlierJobs adds to order the jobs that a job comes after, directly or not, the earliest first.
// path has the jobs that led to it: no commit has a cycle, but Others may be from two commits.
func (f *Facts) earlierJobs(name string, order []string, path ...string) []string {
	path = append(path, name)
	for _, earlier := range f.Others[name].After {
		if !slices.Contains(order, earlier) && !slices.Contains(path, earlier) {
			order = append(f.earlierJobs(earlier, order, path...), earlier)
		}
	}
	return order
}

// Pair is two jobs of which one comes after the other, directly or not.
type Pair struct{ Earlier, Later string }

// OrderedPairs returns the pairs that include a job.
func (f *Facts) OrderedPairs(name string) (pairs []Pair) {
	for _, later := range slices.Sorted(maps.Keys(f.Others)) {
		for _, earlier := range f.earlierJobs(later, nil) {
			if name == earlier || name == later {
				pairs = append(pairs, Pair{earlier, later})
			}
		}
	}
	return pairs
}

// orderOf returns the jobs of an enrolled host in the order of its link, as far as after allows.
func (d *decider) orderOf(e model.EnrolledHost) (order []string) {
	for _, name := range e.Jobs {
		if !slices.Contains(order, name) {
			order = append(d.earlierJobs(name, order), name)
		}
	}
	return order
}

// rowIn returns the state of a host in another job, if that job has seen its present machine.
func (d *decider) rowIn(name string, c model.Convergence) (_ model.Convergence, seen bool) {
	row, known := d.Others[name].State[c.Host]
	ofEarlierMachine := c.Enrolled && row.Enrolled && !row.Arrived.Equal(c.Arrived)
	return row, known && !ofEarlierMachine && row.State != model.ConvergenceDeparted
}

// awaitRequired says why a host waits for a job that after names, or returns zero.
func (d *decider) awaitRequired(c model.Convergence, name string) wait {
	row, seen := d.rowIn(name, c)
	if !seen {
		return waitBecause(d.awaitListing(c, name))
	}

	switch {
	case row.State == model.ConvergenceFailed && awaitsFirstRun(row):
		return waitBecause(fmt.Sprintf("The job %s comes first, and has failed on the host.", name))
	case awaitsFirstRun(row) || d.isAboutToRun(c, name):
		return after(name)
	}
	return wait{}
}

// awaitListing is awaitRequired for a job that has not seen the host. It may not select it.
func (d *decider) awaitListing(c model.Convergence, name string) string {
	if !awaitsFirstRun(c) {
		return ""
	}

	other := d.Others[name]
	if other.Listing == nil && !other.Released {
		return fmt.Sprintf("The job %s comes first, and has no released revision yet.", name)
	}

	recent := other.Listing != nil && !other.Listing.Valid.Before(c.Arrived)
	if recent && !other.Listing.Hosts[c.Host] {
		return ""
	}
	if !recent && !slices.Contains(d.Relist, name) {
		d.Relist = append(d.Relist, name)
	}
	return fmt.Sprintf("The job %s comes first, and has yet to list its hosts.", name)
}

// AwaitsFirstRun reports whether the job has yet to configure some host's present machine.
func (s State) AwaitsFirstRun() bool {
	for _, c := range s {
		if awaitsFirstRun(c) {
			return true
		}
	}
	return false
}

// awaitsFirstRun reports whether the job of a row has yet to configure the host's present machine.
func awaitsFirstRun(c model.Convergence) bool {
	lacks := c.Waits() || c.State == model.ConvergenceFailed
	return lacks && (c.New || c.Unverified) && !c.Unselected
}

// isAboutToRun reports whether another job runs on a host, or will without a user's help.
func (d *decider) isAboutToRun(c model.Convergence, name string) bool {
	if _, converges := d.Others[name]; !converges {
		return false
	}

	row, seen := d.rowIn(name, c)
	if !seen {
		justArrived := d.Now.Sub(c.Arrived) < listedWithin
		if justArrived {
			d.wakeAt(c.Arrived.Add(listedWithin))
		}
		return justArrived && slices.Contains(d.Enrolled[c.Host].Jobs, name)
	}
	return row.State == model.ConvergenceRunning || !row.Since.IsZero()
}
