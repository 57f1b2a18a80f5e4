// Package grouped prints a run by result instead of by host: the callback volant.grouped, and the
// summary at the end of a run. docs/reference/output.md describes both.
package grouped

import (
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// status is how a task or a run ended on a host. Counts are listed in this order, and hosts in
// the reverse order, which puts problems first.
type status int

const (
	ok status = iota
	changed
	wouldChange
	skipped
	ignored
	rescued
	notRun
	incomplete
	unreachable
	failed
	statusCount
)

// statuses has the word of each status, and its color as a key of Display.Colors.
var statuses = [statusCount]struct{ word, color string }{
	ok:          {"ok", "ok"},
	changed:     {"changed", "changed"},
	wouldChange: {"would change", "changed"},
	skipped:     {"skipped", "skip"},
	ignored:     {"ignored", "warn"},
	rescued:     {"rescued", "warn"},
	notRun:      {"not run", "warn"},
	incomplete:  {"incomplete", "warn"},
	unreachable: {"unreachable", "unreachable"},
	failed:      {"failed", "error"},
}

func statusOf(e events.Result) status {
	switch {
	case e.Status == events.Skipped:
		return skipped
	case e.Status == events.Failed && e.IgnoreErrors, e.Status == events.Unreachable && e.Task.IgnoreUnreachable:
		return ignored
	case e.Status == events.Unreachable:
		return unreachable
	case e.Rescued:
		return rescued
	case e.Status == events.Failed:
		return failed
	case !isTrue(e.Outcome, "changed"):
		return ok
	case e.Task.Check:
		return wouldChange
	}
	return changed
}

// Fails reports whether a result makes its host failed or unreachable.
func Fails(e events.Result) bool {
	s := statusOf(e)
	return s == failed || s == unreachable
}

func isError(o *events.Outcome) bool {
	return o.Status == events.Failed || o.Status == events.Unreachable
}

func isTrue(o *events.Outcome, key string) bool {
	return o.Value != nil && value.Truth(o.Value.Lookup(key))
}
