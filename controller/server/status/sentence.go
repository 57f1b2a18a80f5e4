package status

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"volant/controller/server/model"
)

// stepTexts has the steps that need no details.
var stepTexts = map[StepKind]string{
	StepDone:      "nothing needs to be done",
	StepNotInJob:  "the job no longer runs on it",
	StepRejected:  "a run of the job would apply a rejected change, so correct or revert that commit",
	StepDoubt:     "the server will check the host",
	StepConverge:  "the server will apply the released revision",
	StepRemediate: "the server will repair the drift after the grace period",
	StepCatchUp:   "the server will repeat the scheduled run that the host has missed",
	StepOffline:   "the server waits for the host to return",
	StepHeld:      "runs of the job leave the host out until its hold ends",
	StepStopped:   "automatic runs have stopped until a user resumes them",
}

// adviceByStatus says what a user can do if the reason has no advice of its own.
var adviceByStatus = map[model.HostStatus]string{
	model.HostDrifted:     "remediate or acknowledge the drift",
	model.HostPending:     "run the job to apply what the host lacks",
	model.HostFailed:      "correct the cause and run the job",
	model.HostUnreachable: "check or run the job when the host is back",
	model.HostNew:         "run the job to configure the host",
	model.HostUnknown:     "check or run the job to find out its state",
}

// Sentence says why a host has its status, and what happens next. r must have a reason.
func Sentence(r Result, s Step) string {
	reason := r.Reasons[0]
	next := stepTexts[s.Kind]
	switch s.Kind {
	case StepRequest:
		next = fmt.Sprintf("the server waits for request %d of the job", s.Request)
	case StepBlocked:
		// Convergence starts the text of its obstacle with the reason.
		obstacle := strings.TrimPrefix(s.Obstacle, reason.Text()+". ")
		next = "no automatic run starts now: " + clause(obstacle)
	case StepConverge:
		if r.Status == model.HostUnreachable {
			next += " when the host returns"
		}
	case StepRejected:
		if r.Has(model.ReasonRejected) || r.Has(model.ReasonGateFailed) { // the host has that change
			next += ", or roll the job back"
		}
	case StepUser:
		if next = clause(reason.Advice()); next == "" {
			next = adviceByStatus[r.Status]
		}
	default:
	}
	return reason.Cause() + "; " + next + "."
}

// clause turns the start and the end of a text into those of a part of a sentence. The text may
// start with a name such as DB1, which keeps its case.
func clause(text string) string {
	text = strings.TrimSuffix(text, ".")
	first, size := utf8.DecodeRuneInString(text)
	word, _, _ := strings.Cut(text[size:], " ")
	if !unicode.IsUpper(first) || strings.ContainsFunc(word, func(r rune) bool { return !unicode.IsLower(r) }) {
		return text
	}
	return string(unicode.ToLower(first)) + text[size:]
}
