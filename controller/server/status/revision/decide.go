package revision

import (
	"cmp"
	"fmt"

	"volant/controller/server/model"
)

// Trigger is a reason to act on a host that no user has given.
type Trigger int

// The triggers.
const (
	Drift     Trigger = iota // a check has found drift, and the job has remediate
	Changes                  // a check has found pending changes, which may hide drift
	CatchUp                  // the host has missed a scheduled run
	Automatic                // a schedule, an alert or a push runs the job
	Converge                 // the job has converge, and the host lacks the released revision
)

// Facts are what a decision about one host depends on, besides the history of its job.
type Facts struct {
	Host    string
	Trigger Trigger
	// Newest is the revision of the latest check or, for CatchUp and Automatic, of the requested run.
	Newest string
	Hold   *model.Hold
	// Unchanged is a rollout that has failed a gate, if Newest still has its change.
	Unchanged int64
}

// Action is what the server does next on a host.
type Action int

// The actions.
const (
	Nothing Action = iota
	Check
	Apply
	Wait
)

// Decision is the next action on a host.
type Decision struct {
	Action Action
	// Applied is what the host has. Check and Apply repeat it, except after CatchUp, Automatic and Converge.
	// It is zero if that is unknown.
	Applied Applied
	Why     string // for Wait
}

// Decide returns the next action on a host.
func (h History) Decide(f Facts) Decision {
	d := Decision{Applied: h.Hosts[f.Host]}
	applied := h.ByID(d.Applied.Revision)
	newest := h.ByID(f.Newest)

	switch f.Trigger {
	case Changes:
		hasOtherRevision := applied != nil && applied != newest
		if hasOtherRevision && !d.Applied.Incomplete {
			d.Action = Check
		}
	case Drift, CatchUp, Automatic, Converge:
		d.Action = Apply
		d.Why = h.obstacle(f, d.Applied, applied, newest)
		if d.Why != "" {
			d.Action = Wait
		}
	}
	return d
}

// FailedGate returns the rollout whose failed gate still concerns a host after a run, or 0. found
// is what that run has found, and before is the status until then.
func (h History) FailedGate(host string, hold *model.Hold, found, before model.HostStatus) int64 {
	applied := h.ByID(h.Hosts[host].Revision)
	wasFailed := before == model.HostFailed

	switch {
	case hold != nil && hold.ByGate():
		return hold.Request
	case !applied.failedGate():
		return 0
	case h.Hosts[host].Incomplete && wasFailed: // also in a new rollout of it
		return applied.Request
	case h.RunsRejected(host) && (wasFailed || found == model.HostInSync):
		return applied.Request
	}
	return 0
}

// WhyHeld is the reason of a host with a hold, other than that of a rollback.
const WhyHeld = "The job is held on this host after an undo, a lockout or a failed gate. Release the hold on the job's page, or commit a correction."

// obstacle says why nothing may be applied, or returns "".
func (h History) obstacle(f Facts, a Applied, applied, newest *Revision) string {
	const remedy = " Run the job on this host to make remediation possible."
	releasedSinceGate := h.Released != nil && h.Released.Request >= f.Unchanged
	repairsWave := f.Trigger == Drift && a.Rollout != 0
	hasRejected := applied.rejected() || (a.PartOf != "" && len(h.EarlierRejected(f.Host)) > 0)
	leftByRollback := h.ReleaseUnfinished && (hasRejected || (a.Incomplete && !a.Repeats))

	switch {
	case f.Hold != nil && f.Hold.ByRollback():
		return fmt.Sprintf("Rollback %d did not select the host, so it still has the rejected revision.", f.Hold.Request)
	case f.Hold != nil:
		return WhyHeld
	case f.Unchanged != 0 && !releasedSinceGate:
		return fmt.Sprintf("The revision was rejected: rollout %d failed a gate, and no commit has corrected it since. Only a user can request it again.", f.Unchanged)
	case f.Trigger == Automatic && !newest.failedGate() && !newest.rolledBack(): // an undo holds its hosts instead
		return ""
	case f.Trigger == Drift && applied.rejected():
		return "The revision here was rejected: " + applied.Cause() + remedy
	case repairsWave && applied.Status == Candidate: // a repair passes no gates
		return fmt.Sprintf("The revision here is of rollout %d, which has not succeeded.", a.Rollout) + remedy
	case f.Trigger != Drift && newest.rejected():
		return "The revision was rejected: " + newest.Cause() + " Only a user can request it again."
	case f.Trigger == Converge && h.Released == nil:
		return "The job has no released revision yet. Run it on all its hosts, even if it has none."
	case h.Released.rolledBack():
		return "The released revision was rejected: " + h.Released.Cause() + " If that request has ended, roll back or run the job to release another one."
	case h.Released.rejected():
		return "The released revision was rejected: " + h.Released.Cause() + " Run the job to release another one."
	case f.Trigger == Converge && leftByRollback: // it would finish it without waves or gates
		return fmt.Sprintf("The rollback of request %d is incomplete or was undone. Resume or repeat it, or run the job.", h.Released.Request)
	}
	return ""
}

// RunsRejected reports whether a host has a rejected revision, unless a user has requested that
// again and its rollout is in progress.
func (h History) RunsRejected(host string) bool {
	a := h.Hosts[host]
	r := h.ByID(a.Revision)
	if !r.rejected() {
		return false
	}
	requestedAgain := a.Open && a.Rollout > r.Request
	return !requestedAgain
}

// Lacks reports whether a host has neither the latest release nor a newer revision. A rejected
// revision is older than every other.
func (h History) Lacks(host string) bool {
	a, known := h.Hosts[host]
	switch {
	case !known || h.RunsRejected(host):
		return true
	case h.Released == nil:
		return false
	case a.Revision == h.Released.ID:
		return a.Incomplete || h.MissedRelease(host)
	case a.PartOf == h.Released.ID && a.Request > h.Released.Request: // some of its tasks are not enough
		untagged, known := h.lastWithoutTags(host)
		h.Hosts = map[string]Applied{host: untagged}
		return !known || h.Lacks(host)
	case a.Repeats: // its request does not say how old the revision is
		r := h.ByID(a.Revision)
		return r.Status == Superseded || r.Request < h.Released.Request
	}
	return a.Request < h.Released.Request
}

// IsAhead reports whether a host has a newer revision than the released one, or any while none is
// released.
func (h History) IsAhead(host string) bool {
	hasRelease := h.Released != nil && h.Hosts[host].Of(h.Released.ID)
	return !hasRelease && !h.Lacks(host)
}

// HasNewerInventory reports whether a host's revision may list hosts that the release lacks. A
// rejected revision counts, because a failed gate does not take a new canary out of its job.
func (h History) HasNewerInventory(host string) bool {
	return h.IsAhead(host) || (h.RunsRejected(host) && h.Hosts[host].Started.After(h.ReleasedAt))
}

// MissedRelease reports whether the last run on a host started before the latest release, which
// did not reach it. That release may have had other secrets or inventory variables.
func (h History) MissedRelease(host string) bool {
	a, known := h.Hosts[host]
	if !known || len(h.Releases) == 0 {
		return false
	}
	latest := h.Releases[0]
	return cmp.Or(a.Started.Compare(latest.Started), cmp.Compare(a.Request, latest.Request)) < 0
}

func (r *Revision) rolledBack() bool { return r.rejected() && r.RolledBack }

func (r *Revision) rejected() bool { return r != nil && r.Status == Rejected }

func (r *Revision) failedGate() bool { return r.rejected() && r.Gate }
