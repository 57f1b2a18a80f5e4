package status

import "volant/controller/server/model"

// ending is the least that ends an event. A complete run ends all but those with byOwner.
type ending int

const (
	byApply     ending = iota // no check can evaluate it
	byFullCheck               // a check; the doubt stays about the tasks that it skips
	byTasks                   // a check that evaluates the tasks in the event's Names
	byCheck                   // a check that comes to its end
	byContact                 // any run that reaches the host
	byOwner                   // only the code that stores it
)

// kind says what an event means.
type kind struct {
	status model.HostStatus
	ending ending
	check  bool // a check would decide
	undone bool // it is about a run of the job, so it also ends with a complete undo
}

var kinds = map[model.ReasonKind]kind{
	model.ReasonTaskFailed:  {status: model.HostFailed, ending: byTasks, undone: true},
	model.ReasonHandlersDue: {status: model.HostFailed, ending: byCheck, undone: true}, // each check stores it again
	model.ReasonDrained:     {status: model.HostFailed, ending: byOwner},
	model.ReasonGateFailed:  {status: model.HostFailed, ending: byApply, undone: true},
	model.ReasonUndoFailed:  {status: model.HostFailed, ending: byCheck, undone: true},
	model.ReasonLockout:     {status: model.HostFailed, ending: byCheck, undone: true},
	model.ReasonPartOfOther: {status: model.HostFailed, ending: byApply, undone: true},

	model.ReasonAgentUnreachable: {status: model.HostUnreachable, ending: byContact},

	model.ReasonRejected:     {status: model.HostPending, ending: byApply},
	model.ReasonUndone:       {status: model.HostPending, ending: byCheck, check: true, undone: true},
	model.ReasonInputChanged: {status: model.HostPending, ending: byApply, check: true},
	model.ReasonUnreleased:   {status: model.HostPending, ending: byCheck},

	model.ReasonStopped:      {status: model.HostUnknown, ending: byFullCheck, undone: true},
	model.ReasonPartialRun:   {status: model.HostUnknown, ending: byFullCheck, check: true, undone: true},
	model.ReasonRestored:     {status: model.HostUnknown, ending: byFullCheck, check: true},
	model.ReasonUnevaluated:  {status: model.HostUnknown, ending: byFullCheck},
	model.ReasonUnapplied:    {status: model.HostUnknown, ending: byCheck}, // each check stores it again
	model.ReasonUndoKilled:   {status: model.HostUnknown, ending: byCheck, undone: true},
	model.ReasonUndoReversed: {status: model.HostUnknown, ending: byCheck, check: true, undone: true},
	model.ReasonUndoing:      {status: model.HostUnknown, ending: byApply, undone: true},
	model.ReasonDelegated:    {status: model.HostUnknown, ending: byApply, undone: true},

	model.ReasonAdhoc:            {status: model.HostUnknown, ending: byCheck, check: true},
	model.ReasonOtherRun:         {status: model.HostUnknown, ending: byCheck, check: true},
	model.ReasonOtherMachine:     {status: model.HostUnknown, ending: byContact, check: true},
	model.ReasonAgentLost:        {status: model.HostUnknown, ending: byContact, check: true},
	model.ReasonReconnected:      {status: model.HostUnknown, ending: byContact, check: true},
	model.ReasonReturned:         {status: model.HostUnknown, ending: byCheck, check: true},
	model.ReasonRejoined:         {status: model.HostUnknown, ending: byCheck, check: true},
	model.ReasonOrderChanged:     {status: model.HostUnknown, ending: byCheck, check: true},
	model.ReasonWithdrawn:        {status: model.HostUnknown, ending: byCheck, check: true},
	model.ReasonPlanAbandoned:    {status: model.HostUnknown, ending: byCheck, check: true},
	model.ReasonStoreExpired:     {status: model.HostUnknown, ending: byCheck, check: true},
	model.ReasonInputsUnverified: {status: model.HostUnknown, ending: byCheck, check: true},
	model.ReasonUndoReverted:     {status: model.HostUnknown, ending: byCheck, check: true, undone: true},
	model.ReasonOutdated:         {status: model.HostUnknown, ending: byCheck, check: true},

	model.ReasonInputUnreadable: {status: model.HostUnknown, ending: byCheck},
	model.ReasonSecretExpired:   {status: model.HostUnknown, ending: byCheck},
	model.ReasonConfigured:      {status: model.HostUnknown, ending: byApply},
	model.ReasonUncheckedChange: {status: model.HostUnknown, ending: byApply},
	model.ReasonUnselected:      {status: model.HostUnknown, ending: byOwner},
}

// kindOf returns what an event means. Only a complete run ends one that it does not know.
func kindOf(e model.Event) kind {
	k, known := kinds[e.Kind]
	if !known {
		return kind{status: model.HostUnknown, ending: byApply}
	}
	return k
}
