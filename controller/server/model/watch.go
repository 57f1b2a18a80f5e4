package model

import "time"

// Watch says that the runs of a job leave their hosts watching what they managed. It is part of a Definition.
type Watch struct {
	Root bool `json:"root,omitempty" doc:"Runs install a watcher that can read what only root can"`
}

// ProblemUnchecked is the problem of a host whose agent still reports a change after a check.
const ProblemUnchecked = "Something has changed, but the checks have not reached the task that manages it. Run or check the job."

// WatchStatus is what is known about the watching of one job on one host.
type WatchStatus struct {
	Project string `json:"project"`
	Job     string `json:"job"`
	Host    string `json:"host"`
	// Problem says why no hint can arrive, such as an unreachable host or an old agent. It is empty otherwise.
	Problem    string      `json:"problem,omitempty"`
	Root       bool        `json:"root,omitempty"`
	Watched    int         `json:"watched"`
	NotWatched int         `json:"not_watched"`
	Unwatched  []Unwatched `json:"unwatched,omitempty" doc:"The first of the resources that are not watched"`
	Updated    time.Time   `json:"updated"`
	// DelayedUntil is set while a hint waits because the host has had many checks.
	DelayedUntil time.Time `json:"delayed_until,omitzero"`

	// Unreachable and Unchecked are the problems that affect the host's status.
	Unreachable bool `json:"unreachable,omitempty"`
	Unchecked   bool `json:"unchecked,omitempty"`

	Registered bool      `json:"registered,omitempty" doc:"The host's agent knew what to watch when it last answered"`
	AgentLost  time.Time `json:"agent_lost,omitzero" doc:"Since when that agent is missing, or replaced by one that does not know"`
}

// WatchCounts counts the hosts of a job.
type WatchCounts struct {
	Watched  int    `json:"watched"`
	Partly   int    `json:"partly_watched" doc:"Watched hosts on which some resources are not watched"`
	Problems int    `json:"with_problem"`
	Outage   string `json:"outage,omitempty" doc:"Why no host is watched"`
}

// Unwatched is a resource whose changes only a scheduled check finds.
type Unwatched struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Reason string `json:"reason"`
	Denied bool   `json:"denied,omitempty" doc:"A root watcher would watch it"`
}

// Remediation makes a request repair drift with the content of an earlier run of its job.
type Remediation struct {
	Run     string   `json:"run"`               // the run that last applied the job to the hosts
	Pending []string `json:"pending,omitempty"` // the hosts that have pending changes too, which are not applied
	// Compares makes the request a comparison: it only checks that content.
	Compares string `json:"compares,omitempty"` // the check whose pending changes may hide drift, if this request only looks for that
}

// RepairsForUser reports whether a user, and not automatic remediation, has requested a repair or
// its check.
func (s RunSpec) RepairsForUser() bool {
	return s.Options.Remediation != nil && s.Requester.Kind == ByUser
}

// ComparisonRef is the ref in the record of a comparison, which thus does not stand for its job.
const ComparisonRef = "applied revision"

// IsComparison reports whether the run checks the applied revision for drift that pending changes hide.
func (o Options) IsComparison() bool { return o.Remediation != nil && o.Remediation.Compares != "" }

// RemediationStatus is what automatic remediation does about the drift of one job on one host.
type RemediationStatus struct {
	Project string `json:"project"`
	Job     string `json:"job"`
	Host    string `json:"host" doc:"Empty if it is about all hosts of the job"`
	// Due is when the grace period ends.
	Due     time.Time `json:"due,omitzero"`
	Request int64     `json:"request,omitempty"`
	// Reason says why nothing is applied, such as an acknowledgment or a pending commit.
	Reason string `json:"reason,omitempty"`
	// Stopped says that a user has to resume remediation.
	Stopped bool `json:"stopped,omitempty"`
}
