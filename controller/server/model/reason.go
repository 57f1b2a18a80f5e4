package model

import "time"

// ReasonKind is the type of an Event or a Reason. The values are stored.
type ReasonKind string

// The events that follow from the runs of a job.
const (
	ReasonTaskFailed   ReasonKind = "task_failed"   // Names are the tasks
	ReasonStopped      ReasonKind = "stopped"       // a run ended before the host's last task
	ReasonHandlersDue  ReasonKind = "handlers_due"  // Names are the handlers
	ReasonDrained      ReasonKind = "drained"       // a run has left the host out of service
	ReasonGateFailed   ReasonKind = "gate_failed"   // Request is the rollout
	ReasonUndone       ReasonKind = "undone"        // Undo says how
	ReasonUndoFailed   ReasonKind = "undo_failed"   // likewise
	ReasonUndoKilled   ReasonKind = "undo_killed"   // its record lacks the host's result
	ReasonUndoReversed ReasonKind = "undo_reversed" // an undo was undone
	ReasonLockout      ReasonKind = "lockout"       // Undo has the verdict of the timer
	ReasonRejected     ReasonKind = "rejected"      // the host runs a rejected revision
	ReasonPartialRun   ReasonKind = "partial_run"   // with tags, of another ref, or killed
	ReasonDelegated    ReasonKind = "delegated"     // a failed run has changed the host for others
	ReasonUnevaluated  ReasonKind = "unevaluated"   // a check has skipped tasks that were in doubt
	ReasonUnapplied    ReasonKind = "unapplied"     // it has skipped tasks that no run has applied
)

// The events that follow from other runs.
const (
	ReasonAdhoc        ReasonKind = "adhoc"
	ReasonOtherRun     ReasonKind = "other_run" // Names are the resources that it has changed
	ReasonOtherMachine ReasonKind = "other_machine"
)

// The events that the server sees between runs.
const (
	ReasonInputChanged     ReasonKind = "input_changed" // Inputs are the changes
	ReasonOrderChanged     ReasonKind = "order_changed"
	ReasonInputUnreadable  ReasonKind = "input_unreadable" // Names has a secret, unless it is the inventory
	ReasonSecretExpired    ReasonKind = "secret_expired"
	ReasonStoreExpired     ReasonKind = "store_expired" // Names has a lookup
	ReasonInputsUnverified ReasonKind = "inputs_unverified"
	ReasonUndoReverted     ReasonKind = "undo_reverted" // as ReasonUndone, once a commit has reverted the change
	ReasonAgentLost        ReasonKind = "agent_lost"
	ReasonAgentUnreachable ReasonKind = "agent_unreachable"
	ReasonReconnected      ReasonKind = "reconnected"
	ReasonUncheckedChange  ReasonKind = "unchecked_change"
	ReasonReturned         ReasonKind = "returned"
	ReasonRejoined         ReasonKind = "rejoined"
	ReasonUnselected       ReasonKind = "unselected"
	ReasonUndoing          ReasonKind = "undoing"
	ReasonConfigured       ReasonKind = "configured"
	ReasonRestored         ReasonKind = "restored"
	ReasonWithdrawn        ReasonKind = "withdrawn"      // Run is a check of an outdated commit
	ReasonPlanAbandoned    ReasonKind = "plan_abandoned" // Run is a plan that will not be applied
	ReasonOutdated         ReasonKind = "outdated"
	ReasonUnreleased       ReasonKind = "unreleased"
	ReasonPartOfOther      ReasonKind = "part_of_other"
)

// The reasons that are no events, because they follow from the last run or from what is desired.
const (
	ReasonDeparted          ReasonKind = "departed"
	ReasonRebuilt           ReasonKind = "rebuilt"
	ReasonConvergenceFailed ReasonKind = "convergence_failed"
	ReasonUnreachable       ReasonKind = "unreachable"
	ReasonDrift             ReasonKind = "drift"
	ReasonNeverApplied      ReasonKind = "never_applied"
	ReasonChanges           ReasonKind = "changes"
	ReasonLacksRelease      ReasonKind = "lacks_release"
	ReasonDiffers           ReasonKind = "differs" // only in Convergence.Cause
	ReasonUnverified        ReasonKind = "unverified"
	ReasonInconclusive      ReasonKind = "inconclusive"
	ReasonNoProof           ReasonKind = "no_proof"
	ReasonApplied           ReasonKind = "applied"
	ReasonChecked           ReasonKind = "checked"
)

// Event is something that has happened to a host in a job. Its JSON is stored.
type Event struct {
	Kind ReasonKind `json:"kind"`
	// At is when it happened. Only a run that has started since can end it. For an event of the
	// job's own run, it is the start of that run.
	At      time.Time `json:"at,omitzero"`
	Run     string    `json:"run,omitempty"`
	Request int64     `json:"request,omitempty"`
	Finding int64     `json:"finding,omitempty"` // of Run, with the details

	Names  []string      `json:"names,omitempty"`
	Inputs []InputChange `json:"inputs,omitempty"`
	Undo   UndoOutcome   `json:"undo,omitzero"`

	// Visited says that a later run has reached the host, and has not ended the event.
	Visited bool `json:"visited,omitempty"`
	// SkippedByPlan says that a plan has skipped one of the tasks in Names.
	SkippedByPlan bool `json:"skipped_by_plan,omitempty"`
}

// UndoOutcome is what an undo or a lockout timer has done on a host. Its JSON is stored.
type UndoOutcome struct {
	Target         string `json:"target,omitempty"` // the run to reverse
	State          string `json:"state,omitempty"`  // as in Reversal; "" if the undo did not finish
	ChangesRemain  bool   `json:"changes_remain,omitempty"`
	UnknownEffects bool   `json:"unknown_effects,omitempty"`
}

// Reason is why a host has a status in a job. Its JSON is stored.
type Reason struct {
	Event
	// Status is the one that the host would have for this reason alone.
	Status HostStatus `json:"status"`
	// Check says that a check would decide, and that no run has reached the host since the event.
	Check bool `json:"check,omitempty"`
}
