package status

import (
	"slices"
	"time"

	"volant/controller/server/model"
)

// Action is what the server does next about a host in a job.
type Action string

// The actions. The values are part of the API.
const (
	Nothing Action = "nothing"
	Check   Action = "check"
	Apply   Action = "apply"
	Wait    Action = "wait"
)

// StepKind is the reason for an Action.
type StepKind string

// The reasons. The values are part of the API.
const (
	StepDone      StepKind = "in_sync"
	StepNotInJob  StepKind = "not_in_job"
	StepUser      StepKind = "user"     // no policy covers the status
	StepRejected  StepKind = "rejected" // a run would apply a rejected change
	StepDoubt     StepKind = "doubt"
	StepConverge  StepKind = "converge"
	StepRemediate StepKind = "remediate"
	StepCatchUp   StepKind = "catch_up"
	StepRequest   StepKind = "request"
	StepOffline   StepKind = "offline"
	StepHeld      StepKind = "held"
	StepStopped   StepKind = "stopped"
	StepBlocked   StepKind = "blocked"
)

// Step is the result of Next.
type Step struct {
	Action Action
	Kind   StepKind
	// Attempt is that of the policy, for StepConverge, StepRemediate, StepStopped and StepBlocked.
	// StepRequest has its Request.
	Attempt
}

// Attempt is how far a policy has come with a host that it wants to change.
type Attempt struct {
	Request int64     // that is open for it
	At      time.Time // the earliest start; zero for now
	// Stopped says that it has used up its attempts, on the host or in the job, so that a user has
	// to resume it.
	Stopped bool
	// Obstacle describes what else it waits for, or is "". It is only shown.
	Obstacle string
}

// Policy is what a job lets the server do by itself on a host, and what stands in the way.
type Policy struct {
	// Checks says that the job has watch or converge.
	Checks bool
	// CheckRefusal describes why the job admits no check, such as a secret prompt, or is "".
	CheckRefusal string
	// Converge is set if the host lacks the release or its inputs, and the job has converge or a
	// rollback has left the host out.
	Converge *Attempt
	// Remediate is set if the job has remediate.
	Remediate *Attempt
	// CatchUp says that the host has missed the last run, and a schedule repeats that for it.
	CatchUp bool

	// Unadmitted says that a converging job has yet to configure the machine, which a check would
	// give the job's secrets.
	Unadmitted bool
	Offline    bool  // its outbound agent is not connected
	Held       bool  // after an undo, a rollback, a lockout or a failed gate
	Rejected   bool  // the project's newest commit has a rejected change
	Request    int64 // an open request of the job that may be about to tell more; 0 for none
}

// Next returns what the server does next about a host. The first case that applies decides. An
// apply that is due comes before a check, since it settles all that the check could.
func Next(r Result, p Policy) Step {
	convergesNow := p.Converge != nil && !p.Converge.Stopped && p.Converge.Obstacle == ""
	catchesUp := p.CatchUp && !p.Held
	checks := p.Checks && !p.Unadmitted && owesCheck(r, p)
	isAway := p.Offline || r.Has(model.ReasonAgentUnreachable)

	switch {
	case r.Has(model.ReasonDeparted) || r.Has(model.ReasonUnselected):
		return Step{Action: Nothing, Kind: StepNotInJob}
	case p.Request != 0:
		return Step{Wait, StepRequest, Attempt{Request: p.Request}}
	case convergesNow:
		return p.Converge.step(StepConverge)
	case (catchesUp && p.Offline) || (checks && isAway):
		return Step{Action: Wait, Kind: StepOffline}
	case catchesUp:
		return Step{Action: Apply, Kind: StepCatchUp}
	case checks && p.CheckRefusal != "":
		return Step{Wait, StepBlocked, Attempt{Obstacle: p.CheckRefusal}}
	case checks:
		return Step{Action: Check, Kind: StepDoubt}
	case r.Status == model.HostDrifted && p.Remediate != nil:
		return p.Remediate.step(StepRemediate)
	case p.Converge != nil:
		return p.Converge.step(StepConverge)
	case p.Checks && isAway && r.Status != model.HostInSync: // its return is an event
		return Step{Action: Wait, Kind: StepOffline}
	case p.Rejected && r.Status != model.HostUnreachable:
		return Step{Action: Nothing, Kind: StepRejected}
	case p.Held:
		return Step{Action: Wait, Kind: StepHeld}
	case r.Status == model.HostInSync:
		return Step{Action: Nothing, Kind: StepDone}
	}
	return Step{Action: Nothing, Kind: StepUser}
}

// owesCheck reports whether an event awaits its check. That of an undo waits for the end of the
// hold, because it would show the undone changes as pending, and no longer name the undo.
func owesCheck(r Result, p Policy) bool {
	return slices.ContainsFunc(r.Reasons, func(reason model.Reason) bool {
		return reason.Check && (!p.Held || reason.Kind != model.ReasonUndone)
	})
}

// step returns the step of a policy that wants to change a host.
func (a Attempt) step(kind StepKind) Step {
	switch {
	case a.Request != 0:
		return Step{Wait, StepRequest, Attempt{Request: a.Request}}
	case a.Stopped:
		return Step{Wait, StepStopped, a}
	case a.Obstacle != "":
		return Step{Wait, StepBlocked, a}
	}
	return Step{Apply, kind, a}
}
