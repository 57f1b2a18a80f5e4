package compare

import (
	"cmp"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/inspect/compare/evidence"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// stages are in the order in which an item passes them.
var stages = []string{evidence.Loop, evidence.Condition, evidence.Keywords, evidence.Arguments, evidence.Action, evidence.Result}

func earlierStage(a, b string) string {
	if slices.Index(stages, b) < slices.Index(stages, a) {
		return b
	}
	return a
}

// The reasons why an item did not do its work.
const (
	skipCondition = "skipped by a condition"
	skipEmptyLoop = "skipped by an empty loop"
	skipCheckMode = "skipped by check mode"
	skipCreates   = "skipped by creates or removes"
	skipGuard     = "skipped by the guard"
	skipVerbosity = "skipped by its verbosity"
)

// ending says how an item has ended, and why.
type ending struct {
	status string
	stage  string
	// skip is one of the skip constants, or "". A command that check mode skips may say ok or
	// changed.
	skip      string
	condition string // the one that was false
	// failure is the stage of a failure, with the keyword in place of evidence.Result.
	failure string
	message string // of a failure
	rc      any
	until   string // true, false or error; "" if it was not evaluated
	async   bool
	// incomplete says that the engine has not reported all keywords.
	incomplete bool
	call       *value.Dict
}

func (r *record) ending(result, call *value.Dict) ending {
	e := ending{status: r.status(result), stage: evidence.Result, until: text(call, "until"), call: call}
	e.async = value.Truth(dict(call.Lookup("keywords")).Lookup("async"))
	switch {
	case e.status == "failed" || e.status == "unreachable":
		e.stage, e.failure = failureStage(result, call)
		e.message, e.rc = failureMessage(result, e.failure), result.Lookup("rc")
	case e.status == "skipped" && !call.Has("arguments") && result.Has("false_condition"):
		e.stage, e.skip, e.condition = evidence.Condition, skipCondition, value.Str(result.Lookup("false_condition"))
	case e.status == "skipped" && !call.Has("arguments"):
		e.stage, e.skip = evidence.Loop, skipEmptyLoop
	case e.status == "skipped" && call.Bool("not_evaluated"):
		e.skip = skipGuard
	case e.status == "skipped" && r.action == "debug":
		e.skip = skipVerbosity
	case r.isCommand() && alreadyDone.MatchString(text(result, "msg")):
		e.skip = skipCreates
	case e.status == "skipped", r.isCommand() && !call.Bool("for_real"):
		e.skip = skipCheckMode
	}
	return e
}

// alreadyDone matches the message of a command or script that creates or removes has skipped.
var alreadyDone = lazyregexp.New(`^(Would|Did) not run command since |, matching (creates|removes) option$`)

func failureStage(result, call *value.Dict) (stage, failure string) {
	_, changedWhenFailed := result.Lookup("changed_when_result").(string)
	switch reached := text(call, "stage"); {
	case changedWhenFailed:
		return evidence.Result, "changed_when"
	case value.Truth(result.Lookup("failed_when_result")):
		return evidence.Result, "failed_when"
	case reached == evidence.Result:
		return evidence.Action, evidence.Action
	default:
		reached = cmp.Or(reached, evidence.Loop) // no item has begun
		return reached, reached
	}
}

func failureMessage(result *value.Dict, failure string) string {
	if message, ok := result.Lookup(failure + "_result").(string); ok {
		return message
	}
	return value.Str(asText(result.Lookup("msg")))
}

// reason returns what the reports say about the ending, or "" if the status says it all.
func (e ending) reason() string {
	if e.status == "failed" {
		return "failed in " + stageNames[e.failure]
	}
	return e.skip
}

var stageNames = map[string]string{
	evidence.Loop: "its loop", evidence.Condition: "its condition", evidence.Keywords: "a keyword", evidence.Arguments: "its arguments",
	evidence.Action: "its action", "changed_when": "changed_when", "failed_when": "failed_when",
}

// passedOver reports whether the playbook itself has skipped the item, as it would in a real run.
func (e ending) passedOver() bool {
	return e.skip == skipCondition || e.skip == skipEmptyLoop || e.skip == skipVerbosity
}

// gap returns why equal endings do not show that a real run does the same, or noGap if they do.
func (e ending) gap() gapReason {
	skippedHere := e.skip == skipGuard || e.skip == skipCheckMode
	switch {
	case e.status == "unreachable":
		return reasonUnreachable
	case e.status == "failed":
		return reasonFailed
	case skippedHere && e.call.Bool("needs_option") && !e.call.Bool("always_check"):
		return reasonReadOnly
	case e.skip == skipGuard && e.call.Bool("writes"):
		return reasonWrites
	case e.skip == skipGuard:
		return reasonStrict
	case e.skip == skipCheckMode, e.call.Bool("for_real") && e.call.Bool("always_check"): // a real run skips that one
		return reasonCheckMode
	case e.async:
		return reasonAsync
	case e.until != "" && e.until != "true":
		return reasonRetries
	case e.incomplete:
		return reasonIncomplete
	}
	return noGap
}

// undefinedName matches the name in the message about an undefined variable or attribute, in all
// versions.
var undefinedName = lazyregexp.New(`'([^']+)' is undefined|has no (?:attribute|element) '?([^'\s]+)`)

// sameCause reports whether two failures evidently have the same cause. The versions of
// ansible-core put different texts around it.
func sameCause(a, b ending) bool {
	nameA, nameB := undefinedName.FindStringSubmatch(a.message), undefinedName.FindStringSubmatch(b.message)
	if nameA != nil && nameB != nil {
		return slices.Equal(nameA[1:], nameB[1:])
	}
	short, long := temporary.ReplaceAllString(a.message, ""), temporary.ReplaceAllString(b.message, "")
	if len(short) > len(long) {
		short, long = long, short
	}
	sameText := short == long || (short != "" && strings.Contains(long, short))
	return sameText && equal(a.rc, b.rc)
}

func (r *record) isCommand() bool { return slices.Contains(commandActions, r.action) }

func (r *record) isInclude() bool { return r.action == "include_tasks" || r.action == "include_role" }

// onController reports whether the task learns nothing from a host.
func (r *record) onController() bool {
	spec, _ := actions.Lookup(r.action)
	return spec.Controller || r.isInclude() || r.action == "meta"
}
