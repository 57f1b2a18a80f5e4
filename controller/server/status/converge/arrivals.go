package converge

import (
	"slices"
	"time"

	"volant/controller/server/model"
)

// addArrivals adds the hosts that have joined the job, and starts over with rebuilt ones.
func (d *decider) addArrivals() {
	for host, e := range d.Enrolled {
		d.addEnrolled(host, e)
	}

	for _, host := range d.Removed {
		if _, known := d.State[host]; !known {
			d.State[host] = model.Convergence{Project: d.Project, Job: d.Job, Host: host, State: model.ConvergenceDeparted, Finished: d.Now}
		}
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
		Counted: c.Counted, Release: c.Release, Arrived: e.Enrolled, Enrolled: true, Replaced: known,
	}
}

// addListed gives a listed host that is not enrolled a new row if it has joined or returned.
func (d *decider) addListed(host string) {
	c, known := d.State[host]
	if _, left := d.Left[host]; left {
		return
	}
	if known && !d.hasReturned(c) {
		return
	}

	// Counted and Release carry over, as in addEnrolled.
	next := model.Convergence{Project: d.Project, Job: d.Job, Host: host, Version: c.Version, Counted: c.Counted, Release: c.Release}
	_, applied := d.History.Hosts[host]
	if known || !applied {
		next.Arrived = d.Now
	}
	if known { // the name may now belong to another machine
		longAbsent := d.Now.Sub(c.Finished) >= longAbsence
		next.Unverified = c.Unverified || c.Enrolled || longAbsent
		next.Replaced = true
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
	return slices.Contains(e.Jobs, d.fullName())
}

// departs reports whether a host is no longer in the job, and updates its row if so.
func (d *decider) departs(c model.Convergence) bool {
	if c.State == model.ConvergenceDeparted {
		// The row stays while the host has a revision. Without it, pages would show the host's
		// last status, and its return would go unnoticed.
		applied, hasRevision := d.History.Hosts[c.Host]
		isForgotten := !hasRevision && d.isPast(c.Finished.Add(keepDeparted))

		// A later commit has added the host again, which the listing of the release cannot show.
		isBack := applied.Started.After(c.Finished) && d.History.HasNewerInventory(c.Host) && !c.Enrolled && d.unlisted(c.Host)
		if isForgotten || isBack {
			delete(d.State, c.Host)
		}
		return true
	}

	e, enrolled := d.Enrolled[c.Host]
	enrollmentEnded := c.Enrolled && !enrolled
	missingSinceArrival := d.unlisted(c.Host) && !d.Listing.Started.Before(c.Arrived)
	keepsRejected := d.Held[c.Host] != nil && d.Held[c.Host].ByRollback()
	leftInventory := missingSinceArrival && !d.admits(e) && !keepsRejected
	_, announced := d.Left[c.Host]
	if !enrollmentEnded && !leftInventory && !announced {
		return false
	}

	// An undo may release an inventory file from before the commit that has added the host.
	_, hasRevision := d.History.Hosts[c.Host]
	firstRunUndone := !hasRevision && d.Held[c.Host] != nil
	if !c.Enrolled && !announced && d.Listing.Static && (firstRunUndone || d.History.HasNewerInventory(c.Host)) {
		delete(d.State, c.Host)
		return true
	}

	c.State = model.ConvergenceDeparted
	c.Unverified = c.Unverified || announced // if it returns, it is not trusted to be as it was
	c.Cause = ""
	c.Doubtful = false
	c.Finished = d.Now
	c.Why = ""
	c.Since = time.Time{}
	c.RetryAt = time.Time{}
	d.State[c.Host] = c
	return true
}
