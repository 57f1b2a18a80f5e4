// Package remediation implements the rules of automatic remediation as pure functions. Decide
// derives the next State of a job, and what to request or cancel, from its stored State and the
// Facts.
//
// [Decide] does not modify its arguments. Its caller must store the new [State] in the transaction
// that carries out the rest of the [Decision], so that a repair is requested once.
//
// Package reconcile is that caller, and also finds the run that a repair repeats. The [Rules] come
// from package jobs, the findings from runindex, and revision says whether a host must wait.
package remediation

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
)

// Job is the key of a State's entry about the whole job. It has only Stopped.
const Job = ""

// State is the stored progress of one job, by host name.
type State map[string]Host

// Host is the progress on one host. Its JSON is stored.
type Host struct {
	Drift   Drift    `json:"drift,omitzero"`
	Request int64    `json:"request,omitempty"` // that repairs it, until its result is known
	Check   int64    `json:"check,omitempty"`   // the request that verifies the last repair
	Repairs []Repair `json:"repairs,omitempty"` // within repeatWindow, the oldest first
	Stopped string   `json:"stopped,omitempty"` // why a user has to resume remediation
}

// Drift lasts from its first finding until the host is repaired or a check finds no drift.
type Drift struct {
	// First is when the host became drifted. Since is the same for its present status, and is zero
	// while the host is unreachable, failed or unknown.
	First time.Time `json:"first,omitzero"`
	Since time.Time `json:"since,omitzero"`
	Tasks []string  `json:"tasks,omitempty"`
	Due   time.Time `json:"due,omitzero"`

	Suspended string `json:"suspended,omitempty"`
	Declined  string `json:"declined,omitempty"` // why it is not requested again
	// Blocked says why it could not be requested. It holds until Retry, or a check other than BlockedRun.
	Blocked    string    `json:"blocked,omitempty"`
	BlockedRun string    `json:"blocked_run,omitempty"`
	Retry      time.Time `json:"retry,omitzero"`
	// Accepted means that a user resumed remediation during this drift, so it does not count as many.
	Accepted bool `json:"accepted,omitempty"`
}

// Repair is a remediation that has run.
type Repair struct {
	At    time.Time `json:"at"`
	Tasks []string  `json:"tasks,omitempty"`
}

// retryAfter is how long a host is blocked if no check comes first.
const retryAfter = 10 * time.Minute

// Block notes why a host that is due cannot be requested. run is the check that found its drift.
func (h *Host) Block(reason, run string, now time.Time) {
	h.Drift.Blocked, h.Drift.BlockedRun, h.Drift.Retry = reason, run, now.Add(retryAfter)
}

// Resume ends the stop of a host or, for Job, all stops. It reports whether there was one.
func (s State) Resume(host string) (resumed bool) {
	for name, h := range s {
		if host != Job && name != host {
			continue
		}
		if h.Stopped != "" {
			resumed, h.Stopped, h.Repairs = true, "", nil
		}
		h.Drift.Accepted = !h.Drift.First.IsZero()
		s[name] = h
	}
	return resumed
}

// Statuses describes the job's stop and the hosts that are drifted or stopped, sorted by name.
func (s State) Statuses(project, job string) (list []model.RemediationStatus) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		h := s[name]
		status := model.RemediationStatus{
			Project: project, Job: job, Host: name, Request: h.Request, Stopped: h.Stopped != "",
			Reason: cmp.Or(h.Stopped, h.Drift.Suspended, h.Drift.Declined, h.Drift.Blocked),
		}
		switch {
		case h.Stopped == "" && h.Request == 0 && h.Drift.Since.IsZero():
			continue
		case status.Reason != "":
		case s[Job].Stopped != "" && h.Request == 0:
			status.Reason = "Remediation is stopped for the whole job."
		default:
			status.Due = h.Drift.Due
		}
		list = append(list, status)
	}
	return list
}
