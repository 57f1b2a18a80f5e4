package reconcile

import (
	"slices"
	"time"

	"volant/controller/server/converge"
	"volant/controller/server/inputs"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
	"volant/controller/server/runspec"
)

// addUnverified adds to an assessment that the host may have changed since its last run; see
// runindex.SplitUnverified. A host of the job gets no doubt, so it still follows its inputs.
func (e *evidence) addUnverified(host string, a assessment) assessment {
	r := e.results[host]
	if e.hasLeftGroups(host) {
		a.cause = runindex.Cause{Text: runindex.CauseUnselected, Status: model.HostUnknown}
		a.doubt = converge.Doubt{Cause: runindex.CauseUnselected + ".", Unchecked: true, Wait: "The job no longer runs on it."}
		a.check = false
		return a
	}

	unverified, _ := runindex.SplitUnverified(r.Cause)
	if unverified == "" || r.Found() != model.HostInSync {
		return a
	}
	if unverified == runindex.CauseUnselected {
		unverified = runindex.CauseRejoined
	}
	a.cause = a.cause.WithUnverified(unverified)
	a.check = true
	return a
}

// hasLeftGroups reports whether the plays no longer select a host whose groups have changed. A
// listing alone does not tell, since it lacks the hosts that tasks add.
func (e *evidence) hasLeftGroups(host string) bool {
	if _, selected := slices.BinarySearch(e.survey.selected, host); selected {
		return false
	}

	r := e.results[host]
	hadLeft := r.Cause == runindex.CauseUnselected
	if e.now.Inventory == nil || !e.now.Inventory.Has(host) {
		return hadLeft
	}
	changes := e.changesSince(r.Run, e.sharesInventory(e.history.Hosts[host])).Changes(host)
	return slices.ContainsFunc(changes, inputs.Change.IsOfOwnGroups)
}

// configuredOf returns runindex.CauseConfigured until a listing has the change, and then zero.
func (e *evidence) configuredOf(host string) runindex.Cause {
	r, s := e.results[host], e.survey
	if r.Cause != runindex.CauseConfigured || !slices.Contains(runspec.Values(e.job.Inventory), jobs.Enrolled) {
		return runindex.Cause{}
	}

	listedSince := !s.listed.Before(r.Since) && !s.valid.Before(r.Since)
	longAgo := s.valid.Sub(r.Since) >= surveyInterval // the clock that dated the change may be ahead
	if s.inventory != nil && (listedSince || longAgo) {
		return runindex.Cause{}
	}
	return runindex.Cause{Text: r.Cause, Status: model.HostUnknown}
}

// lastConfigured returns when the last host with runindex.CauseConfigured got it, or zero.
func (e *evidence) lastConfigured() (last time.Time) {
	for _, r := range e.results {
		if r.Cause == runindex.CauseConfigured && r.Since.After(last) {
			last = r.Since
		}
	}
	return last
}
