package record

import (
	"cmp"
	"fmt"
	"strings"

	"volant/internal/py/value"
)

// maxMessage bounds a message in a report.
const maxMessage = 2000

// MessageOf returns the error message of a result, in a few lines.
func MessageOf(l *Result) string {
	v, _ := decode(l.Result).(*value.Dict)
	return messageOf(l, v)
}

// messageOf is MessageOf for a result that is decoded already.
func messageOf(l *Result, v *value.Dict) string {
	if v == nil {
		v = value.NewDict(0)
	}
	msg, _ := v.Str("msg")
	if msg == "" && l.Error != nil {
		msg = l.Error.Msg
		for c := l.Error.Cause; c != nil; c = c.Cause {
			msg = c.Msg
		}
	}
	return ErrorMessage(msg, v)
}

// ErrorMessage returns msg with the exit code and the last lines of output of the result v.
func ErrorMessage(msg string, v *value.Dict) string {
	msg = strings.TrimSpace(msg)
	if rc := v.Lookup("rc"); rc != nil && rc != int64(0) {
		msg += fmt.Sprintf(" (exit code %s)", value.Str(rc))
	}
	tail := func(key string, n int) string {
		text, _ := v.Str(key)
		if text = strings.TrimSpace(text); strings.Contains(msg, text) {
			return ""
		}
		lines := strings.Split(Printable(text), "\n")
		return strings.Join(lines[max(0, len(lines)-n):], "\n")
	}

	output := cmp.Or(tail("stderr", 3), tail("module_stderr", 3))
	if output == "" {
		output = tail("stdout", 3)
	} else if last := tail("stdout", 1); !strings.Contains(output, last) {
		// Either stream may have the cause, and Headline shows only the last line.
		output += " (stdout: " + abridge(last, maxMessage/10) + ")"
	}
	if output != "" {
		msg += "\n" + output
	}
	return Printable(abridge(msg, maxMessage))
}

// delegateNote starts the message of a host that counts as unreachable because its delegate is.
// It is "" for other results. t may be nil.
func delegateNote(t *TaskReport, l *Result) string {
	if t == nil || t.noLog || l.NoLog || l.Outcome != string(Unreachable) {
		return ""
	}
	delegate := cmp.Or(l.Delegate, t.delegate)
	if delegate == "" || delegate == l.Host {
		return ""
	}
	return "(delegated to " + Cell(clip(delegate)) + ") "
}
