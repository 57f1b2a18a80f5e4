package converge

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"volant/controller/server/model"
)

// collectResults gives hosts the results of their closed requests, and stops the job after too many
// failures.
func (d *decider) collectResults() {
	var failed []string // the hosts on which this release has just failed for the first time
	for host, c := range d.State {
		if c.State != model.ConvergenceRunning {
			continue
		}

		r := d.Results[c.Request]
		c.Run = r.Run
		c.Why = r.Waits
		applied := d.History.Hosts[host]
		succeeded := applied.Request == c.Request && !applied.Incomplete

		switch {
		case r.Queued || r.Running:
		case succeeded:
			d.Converged = append(d.Converged, c)
			c.State = model.ConvergenceDone
			c.Finished = d.Now
			c.Since = time.Time{}
		case r.Canceled:
			c.Failures = MaxAttempts - 1 // fail adds the last attempt, so the run is not repeated
			d.fail(&c, r.Failure)
		case r.Failure != "" || r.Failed[host]:
			if c.Failures == 0 && c.Release == d.release {
				failed = append(failed, host)
			}
			d.fail(&c, cmp.Or(r.Failure, "The run failed on the host."))
			d.stopAfterCanary(c)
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

	d.stop(counted, fmt.Sprintf("The number of hosts on which the released revision has failed, %d, exceeds max_failures.", len(counted)))
}

// stop stops the job because of failures on some hosts.
func (d *decider) stop(hosts []string, why string) {
	d.Stopped = slices.Sorted(slices.Values(hosts))
	d.State[""] = model.Convergence{
		Project: d.Project, Job: d.Job, State: model.ConvergenceStopped, Finished: d.Now, Release: d.release, Why: why,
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
