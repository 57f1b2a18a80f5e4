package record

import (
	"volant/controller/project/secrecy"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// keptOfMarked are the keys of a result that say how a task ended, and nothing about its values.
var keptOfMarked = []string{
	"changed", "unreachable", "rc", "attempts", "retries", "finished", "skip_reason", "false_condition",
	"ansible_loop_var", "_ansible_verbose_always", "_ansible_delegated_vars",
}

// markedResult returns what a record keeps of a marked result. The checksum of a file is left out,
// since a short secret could be guessed from it.
func markedResult(shown *value.Dict, o *events.Outcome) *value.Dict {
	kept := value.NewDict(4)
	keep := func(keys ...string) {
		for _, key := range keys {
			if v, ok := shown.Get(key); ok {
				kept.Set(key, v)
			}
		}
	}
	keep(keptOfMarked...)
	for key, v := range o.Mark.Paths.All() {
		if name := value.Str(key); name == "dest" || name == "path" || name == "name" {
			kept.Set(name, v)
		}
	}
	if !o.Mark.HidesArguments() {
		keep("cmd", "invocation", "item", "_ansible_item_label")
	} else if shown.Has("ansible_loop_var") {
		kept.Set("_ansible_item_label", Hidden)
	}

	kept.Set("censored", o.Mark.Reason.Sentence())
	switch o.Status {
	case events.Unreachable: // the message is about the connection
		keep("msg")
		kept.Delete("censored")
	case events.Failed, events.OK:
		kept.Set("msg", o.Mark.Reason.Sentence())
	default:
	}
	return kept
}

// hideMessages replaces the error and the deprecations of a result, and drops its warnings.
func (l *Result) hideMessages(m *secrecy.Mark) {
	if m == nil || l.Outcome != string(Unreachable) {
		l.Error = l.Error.redacted()
	}
	if m != nil && l.Error != nil && l.Outcome != string(Unreachable) {
		l.Error.Msg = m.Reason.Sentence()
	}
	l.Warnings = nil // without its text, a warning says nothing
	for _, d := range l.Deprecations {
		d.Text = *d.redacted()
	}
}

// name masks the name of a play, task or handler.
func (s *Secrets) name(text string) string { return s.Hide(s.Unrendered(text)) }
