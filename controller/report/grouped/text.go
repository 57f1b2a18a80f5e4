package grouped

import (
	"strings"

	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// hiddenText replaces the message of a failure with no_log.
const hiddenText = "(hidden by no_log)"

func isHidden(t *events.Task, o *events.Outcome) bool {
	return t.NoLog || isTrue(o, "_ansible_no_log")
}

// textOf is resultText for a host. A delegated task's error also names where the task ran.
func textOf(host string, t *events.Task, o *events.Outcome, output bool) string {
	text := resultText(t, o, output)
	if isDelegatedError(host, t, o) {
		return "(delegated to " + t.DelegateTo + ") " + text
	}
	return text
}

// isDelegatedError reports whether an outcome shows an error that occurred on another host.
func isDelegatedError(host string, t *events.Task, o *events.Outcome) bool {
	return t.DelegateTo != "" && t.DelegateTo != host && isError(o) && !isHidden(t, o)
}

// resultText returns what is shown of a result or an item: its error, or what a task such as debug
// prints. With output, it is everything that the module returned.
func resultText(t *events.Task, o *events.Outcome, output bool) string {
	switch {
	case isHidden(t, o) && isError(o):
		return hiddenText
	case isHidden(t, o), o.Status == events.Skipped:
		return ""
	case isTrue(o, "_ansible_verbose_always") && !isError(o):
		return events.DebugText(events.Shown(t, o))
	case output:
		return outputOf(t, o)
	case isError(o):
		return errorOf(t, o)
	}
	return ""
}

func errorOf(t *events.Task, o *events.Outcome) string {
	shown := events.Shown(t, o)
	for _, key := range []string{"msg", "reason"} {
		if v := shown.Lookup(key); value.Truth(v) {
			return record.ErrorMessage(value.Str(v), shown)
		}
	}
	if o.Err != nil {
		return record.ErrorMessage(usererr.Brief(o.Err), shown)
	}
	return record.ErrorMessage("", shown)
}

// outputOf returns the output of a command, or another module's result as JSON.
func outputOf(t *events.Task, o *events.Outcome) string {
	shown, _ := events.StripInternal(events.Shown(t, o)).(*value.Dict)
	if shown.Has("rc") && shown.Has("stdout") {
		var parts []string
		for _, key := range []string{"stdout", "stderr", "msg"} {
			if text, _ := shown.Str(key); text != "" {
				parts = append(parts, strings.TrimRight(text, "\r\n"))
			}
		}
		if rc := shown.Lookup("rc"); value.Truth(rc) {
			parts = append(parts, "(exit code "+value.Str(rc)+")")
		}
		return strings.Join(parts, "\n")
	}
	if isError(o) {
		return errorOf(t, o)
	}
	for _, key := range []string{"changed", "invocation", "diff", "exception", "warnings", "deprecations"} {
		shown.Delete(key)
	}
	if shown.Len() == 0 {
		return ""
	}
	return events.Dump(shown, 2, true)
}

// itemText is textOf with the item's label. It is "" for an unchanged item without text.
func itemText(e events.Item, output bool) string {
	text := textOf(e.Host, e.Task, e.Outcome, output)
	uneventful := text == "" && !isTrue(e.Outcome, "changed") && !isError(e.Outcome)
	if uneventful || isHidden(e.Task, e.Outcome) {
		return text
	}
	return strings.TrimSpace("(item=" + events.ItemLabel(e) + ") " + text)
}

// renderedHeader matches a rendered template's temporary directory, which differs by host.
var renderedHeader = lazyregexp.New(`(?m)^\+\+\+ after: .*/ansible-local-\w+/tmp\w+/?`)

// diffOf returns the diff of a change, without colors.
func diffOf(e events.FileDiff, format *events.Format) string {
	if isHidden(e.Task, e.Outcome) || !isTrue(e.Outcome, "changed") {
		return ""
	}
	text := strings.TrimRight(format.DiffText(e.Value.Lookup("diff")), "\n")
	return renderedHeader.ReplaceAllString(text, "+++ after: ")
}
