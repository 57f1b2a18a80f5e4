package model

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

const (
	unevaluatedText   = "The check has skipped commands or other tasks, and no complete run shows that the host has had them"
	unevaluatedAdvice = "Run the job, or give its commands the option creates"
)

// reasonTexts has the texts that need no details of their events.
var reasonTexts = map[ReasonKind]string{
	ReasonStopped:      "The run ended before the host's last task",
	ReasonDrained:      "The host is still drained",
	ReasonUndoKilled:   "An undo was killed, and may have changed the host",
	ReasonUndoReversed: "An undo was reversed",
	ReasonRejected:     "The host runs a rejected revision",
	ReasonPartialRun:   "A run with launch options, or one that was killed, may have applied a part of another revision",
	ReasonDelegated:    "A run that did not complete has changed the host on behalf of others",
	ReasonUnevaluated:  unevaluatedText,

	ReasonAdhoc:        "An ad hoc command may have changed the host",
	ReasonOtherMachine: "Another job has found that the host may be another machine",

	ReasonOrderChanged:     "A group has another order, and no check has shown yet whether that matters",
	ReasonSecretExpired:    "A secret from a command may have changed since the last run or check",
	ReasonInputsUnverified: "The last run or check may have had other inputs than the present ones",
	ReasonAgentLost:        "The resident agent is missing or was reinstalled, so the host may be another machine",
	ReasonAgentUnreachable: "The agent is unreachable, so changes of the host are not seen",
	ReasonReconnected:      "The host was unreachable, but has responded since",
	ReasonUncheckedChange:  "A watched resource has changed, but the check has not evaluated its task",
	ReasonReturned:         "The host was out of the inventory, so it may be another machine",
	ReasonRejoined:         "The host was out of the groups that the job selects, so it may have changed",
	ReasonUnselected:       "The host has left the groups that the job selects",
	ReasonUndoing:          "An undo is in progress on the host",
	ReasonConfigured:       "The groups or variables of the host have changed, and have not been compared yet",
	ReasonRestored:         "The server was restored from a backup, so the host may have another revision",
	ReasonWithdrawn:        "The last check was of a change that the project no longer has",
	ReasonPlanAbandoned:    "The last check was the plan of a change that will not be applied",
	ReasonOutdated:         "The host has an unreleased revision, and the job has changed since",
	ReasonUnreleased:       "The host has an unreleased change that the project no longer has",
	ReasonPartOfOther:      "The host may have a part of another revision, whose run or undo is incomplete",

	ReasonDeparted:          "The host has left the job",
	ReasonRebuilt:           "The host was rebuilt",
	ReasonConvergenceFailed: "The host has failed to converge",
	ReasonUnreachable:       "The last run could not reach the host",
	ReasonDrift:             "A check has found that the host has changed",
	ReasonNeverApplied:      "The job has not been applied to the host",
	ReasonChanges:           "The host lacks the revision or the variables of the last check",
	ReasonLacksRelease:      "The host lacks the released revision",
	ReasonDiffers:           "The host differs from the released revision",
	ReasonUnverified:        "Nothing shows yet that the host still has the released revision",
	ReasonInconclusive:      "The last check could not evaluate the host",
	ReasonNoProof:           "No complete run or clean check shows that the host is in sync",
	ReasonApplied:           "The last run applied the job completely",
	ReasonChecked:           "The last check found no difference",
}

// reasonAdvice says what a user can do about the kinds that need more than their status suggests.
var reasonAdvice = map[ReasonKind]string{
	ReasonUnevaluated:     unevaluatedAdvice,
	ReasonUnapplied:       unevaluatedAdvice,
	ReasonDrained:         "Resume or undo its rollout if that has halted, or else run the job",
	ReasonUndoKilled:      "Repeat it, or check the job",
	ReasonUndoReversed:    "Check or run the job",
	ReasonPartialRun:      "Check or run the job",
	ReasonDelegated:       "Run the job",
	ReasonSecretExpired:   "Add watch to the job to have it read every minute",
	ReasonUncheckedChange: "Run the job",
	ReasonOutdated:        "Check or run the job",
	ReasonUnreleased:      "Run the job",
}

// Text is Cause followed by Advice, without a final period. No decision may depend on these texts.
func (e Event) Text() string {
	if advice := e.Advice(); advice != "" {
		return e.Cause() + ". " + advice
	}
	return e.Cause()
}

// Advice says what a user can do about an event or a reason, without a final period, or is "".
func (e Event) Advice() string {
	switch {
	case e.awaitsOnlyHandlers():
		return "Apply it by hand, acknowledge this finding, and run the job"
	case e.Undo.State == "left_alone":
		return "Roll the job back, or undo the rollout with an override"
	}
	return reasonAdvice[e.Kind]
}

// Cause describes an event or a reason in one sentence, without a final period.
func (e Event) Cause() string {
	switch e.Kind {
	case ReasonTaskFailed:
		if len(e.Names) == 0 {
			return "The last run failed on the host"
		}
		return fmt.Sprintf("The task %q failed", e.Names[0])
	case ReasonHandlersDue:
		return "These handlers are due until a user runs the job: " + strings.Join(e.Names, ", ")
	case ReasonUnapplied:
		if len(e.Names) == 0 {
			return unevaluatedText
		}
		return fmt.Sprintf("The check has skipped commands or other tasks, such as %q, and no complete run shows that the host has had them", e.Names[0])
	case ReasonGateFailed:
		return fmt.Sprintf("Rollout %d failed a gate", e.Request)
	case ReasonUndone, ReasonUndoFailed, ReasonLockout:
		return e.undoText()
	case ReasonOtherRun:
		return fmt.Sprintf("Run %s has changed what this job manages: %s", e.Run, strings.Join(e.Names, ", "))
	case ReasonUndoReverted:
		return "Run " + e.Undo.Target + " was undone, and the project no longer has its change"
	case ReasonStoreExpired:
		return "A secret that the lookup " + strings.Join(e.Names, ", ") + " reads may have changed, since no run or check has read it for a day"
	case ReasonInputChanged:
		return e.inputsText()
	case ReasonInputUnreadable:
		if len(e.Names) == 0 {
			return "The inventory cannot be listed, so it may have changed"
		}
		return "A secret cannot be read, so it may have changed: " + strings.Join(e.Names, ", ")
	default:
		return cmp.Or(reasonTexts[e.Kind], "Something has happened to the host since its last run")
	}
}

// AwaitsHandler reports whether an input has changed that only a handler or a conditional task
// reads. A successful run is then no evidence that the host has it.
func (e Event) AwaitsHandler() bool {
	return slices.ContainsFunc(e.Inputs, func(c InputChange) bool { return c.Unread })
}

func (e Event) awaitsOnlyHandlers() bool {
	return len(e.Inputs) > 0 && !slices.ContainsFunc(e.Inputs, func(c InputChange) bool { return !c.Unread })
}

func (e Event) inputsText() string {
	if len(e.Inputs) == 0 {
		return "An input of the job has changed"
	}
	text := DescribeInputs(e.Inputs)
	if e.awaitsOnlyHandlers() {
		text += ", and a handler or task that reads it has not succeeded since"
	}
	return text
}

// undoTexts has the texts for the values of Reversal.State.
var undoTexts = map[string]string{
	"undone":          "was undone",
	"partly_undone":   "was partly undone",
	"conflict":        "was undone with conflicts",
	"armed":           "did not disarm its lockout timer",
	"unconfirmed":     "was not confirmed by a new login",
	"reverted":        "was reverted after a lockout",
	"access_restored": "was reverted only as far as access after a lockout",
}

func (e Event) undoText() string {
	u := e.Undo
	switch u.State {
	case "":
		return "An undo did not finish"
	case "left_alone":
		return fmt.Sprintf("Rollout %d failed, and its undo left the host alone", e.Request)
	}

	var details []string
	if u.UnknownEffects && u.State == "undone" {
		details = append(details, "the effects of its commands stay, and verify has passed")
	} else if u.UnknownEffects {
		details = append(details, "it ran commands whose effects are unknown")
	}
	if u.ChangesRemain {
		details = append(details, "some changes remain")
	}

	text := "Run " + u.Target + " " + cmp.Or(undoTexts[u.State], "could not be undone")
	if len(details) == 0 {
		return text
	}
	return text + ": " + strings.Join(details, ", and ")
}
