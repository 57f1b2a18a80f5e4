// Package queue defines the lifecycle of a request as pure functions: Next is its state machine,
// Admit decides whether it may run, and SameRun whether two requests are equivalent.
//
// [Admit] is called when a request is made and again before it starts. Both the rules in its spec
// and the job's current rules must allow it, so a rule that was tightened during the wait applies.
// Everything else that it depends on, including the time, is in [Conditions].
//
// Two services stand beside these rules: requests gathers the conditions and stores each
// transition, and dispatch starts the requests that are admitted.
package queue

import (
	"slices"

	"volant/controller/server/model"
)

// Event is something that happens to a request.
type Event string

// The events.
const (
	Bind      Event = "bind"      // the server completes its spec, as with a plan
	Approve   Event = "approve"   // by an approver
	Reject    Event = "reject"    // by an approver
	Expire    Event = "expire"    // nobody has approved it in time
	List      Event = "list"      // its hosts have been listed
	Cancel    Event = "cancel"    // before the start; also when it is superseded
	Refuse    Event = "refuse"    // it is not admitted, or its command cannot be built
	Start     Event = "start"     // a server claims it
	Spawn     Event = "spawn"     // its process exists
	Requeue   Event = "requeue"   // its server stopped between Start and Spawn
	Link      Event = "link"      // its record is found
	Interrupt Event = "interrupt" // an interrupt is requested or sent
	Finish    Event = "finish"    // its run has ended
	Fail      Event = "fail"      // it has ended without a record
	Abort     Event = "abort"     // its pipeline was canceled
	Reopen    Event = "reopen"    // its pipeline is resumed or undone after its end

	FailPlan  Event = "fail plan"  // its plan could not be made
	EmptyPlan Event = "empty plan" // its plan has no changes
	Replan    Event = "replan"     // its plan is discarded, and the next one needs an approval
)

// Next returns the state that follows an event. ok is false if the event cannot happen in the state.
//
//	AwaitingApproval --Approve--> Queued --Start--> Running --Finish--> Finished
//	       |                       |  ^--Requeue-----| | ^
//	       | Reject, Expire, Cancel|              Fail v | Link
//	       +----> Canceled <-Cancel+-----Refuse----> Failed
func Next(s model.RequestState, e Event) (next model.RequestState, ok bool) {
	switch running := s == model.RequestRunning; {
	case s.Pending() && (e == Bind || e == List), running && slices.Contains([]Event{Spawn, Link, Interrupt}, e):
		return s, true
	case s == model.RequestAwaitingApproval && e == Approve, running && e == Requeue:
		return model.RequestQueued, true
	case s == model.RequestAwaitingApproval && (e == Reject || e == Expire), s.Pending() && e == Cancel, running && e == Abort:
		return model.RequestCanceled, true
	case s == model.RequestQueued && e == Start, s == model.RequestFailed && e == Link: // a record may arrive late
		return model.RequestRunning, true
	case e == Reopen && slices.Contains([]model.RequestState{model.RequestFinished, model.RequestCanceled, model.RequestFailed}, s):
		return model.RequestRunning, true
	case s == model.RequestQueued && e == Refuse, running && e == Fail:
		return model.RequestFailed, true
	case running && e == Finish, s.Pending() && e == EmptyPlan:
		return model.RequestFinished, true
	case s.Pending() && e == Replan:
		return model.RequestAwaitingApproval, true
	case s.Pending() && e == FailPlan:
		return model.RequestFailed, true
	}
	return s, false
}
