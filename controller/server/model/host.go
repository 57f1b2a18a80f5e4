package model

import (
	"cmp"
	"slices"
	"time"
)

// HostStatus is the status of a host according to the last run of a job on it.
type HostStatus string

// The statuses. Their values are stored.
const (
	HostInSync      HostStatus = "ok"
	HostUnknown     HostStatus = "unknown"  // check mode could not evaluate it
	HostPending     HostStatus = "intended" // the project has changes that were not applied
	HostNew         HostStatus = "new"      // the job was never applied
	HostUnreachable HostStatus = "silent"
	HostDrifted     HostStatus = "drifted" // the host changed after the job was applied
	HostFailed      HostStatus = "failing"
)

// HostStatuses lists the statuses by ascending severity.
var HostStatuses = []HostStatus{HostInSync, HostUnknown, HostPending, HostNew, HostUnreachable, HostDrifted, HostFailed}

// Severity orders statuses by how urgently they need attention.
func (s HostStatus) Severity() int { return slices.Index(HostStatuses, s) }

// Differs reports whether check mode found something to change.
func (s HostStatus) Differs() bool { return s == HostDrifted || s == HostPending || s == HostNew }

// Label returns the status as the pages and the manual name it.
func (s HostStatus) Label() string {
	return cmp.Or(map[HostStatus]string{
		HostInSync: "In sync", HostPending: "Pending changes", HostNew: "New", HostUnreachable: "Unreachable", HostDrifted: "Drifted", HostFailed: "Failed",
	}[s], "Unknown")
}

// States counts hosts by their most severe status.
type States struct {
	Hosts       int
	InSync      int
	Drifted     int
	Pending     int
	New         int
	Failed      int
	Unreachable int
	Unknown     int
}

// Of returns the counter of a status.
func (s *States) Of(status HostStatus) *int {
	return [...]*int{&s.InSync, &s.Unknown, &s.Pending, &s.New, &s.Unreachable, &s.Drifted, &s.Failed}[max(0, status.Severity())]
}

// ByState returns the counts by the values of the statuses.
func (s *States) ByState() map[string]int {
	counts := map[string]int{}
	for _, status := range HostStatuses {
		counts[string(status)] = *s.Of(status)
	}
	return counts
}

// Package is an installed package.
type Package struct {
	Name    string `json:"name"`
	Version string `json:"version"`
}

// FoundPackage is a version of a package with the hosts that have it.
type FoundPackage struct {
	Package
	Hosts []string `json:"hosts"`
}

// FindingKey identifies a finding and some of its hosts.
type FindingKey struct {
	State HostStatus // the status of the hosts
	Job   string     // the job that found it; none for unreachable hosts
	Task  string     // the task that found it; none for unreachable hosts
	Hosts []string   // the hosts that were shown with it
}

// String names the finding in one line.
func (k FindingKey) String() string {
	if k.State == HostUnreachable {
		return "unreachable hosts"
	}
	return k.Job + ": " + k.Task
}

// Matches reports whether the key identifies a finding. Unreachable hosts are one finding for
// all jobs.
func (k FindingKey) Matches(status HostStatus, job, task string) bool {
	return k.State == status && (status == HostUnreachable || k.Job == job && k.Task == task)
}

// Mark acknowledges a finding or silences it, for the hosts that it had at that time.
type Mark struct {
	ID     int64
	User   string
	Reason string
	At     time.Time
	Until  time.Time // the end of a silence; zero for an acknowledgment
	Key    FindingKey
}

// Entry returns the audit log's entry for the mark.
func (m *Mark) Entry() (action, detail string) {
	detail = "on " + HostList(m.Key.Hosts)
	if m.Reason != "" {
		detail += ": " + m.Reason
	}
	if m.Until.IsZero() {
		return "finding taken", detail
	}
	return "finding silenced", "until " + m.Until.Format("2 January 2006 15:04") + ", " + detail
}
