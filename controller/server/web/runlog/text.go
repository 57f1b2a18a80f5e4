package runlog

import (
	"cmp"
	"fmt"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// entry is what happened, without where. Equal entries share a Row.
type entry struct {
	outcome byte   // 0 for a message
	label   string // in place of the outcome's word
	item    string
	via     string // the host that it was delegated to
	parts   []part
}

type part struct{ style, text string }

// The styles of text.
const (
	plain   = ""
	note    = "note"
	diff    = "diff"
	warning = "warning"
	failure = "failed"
)

// addedWords are in entries but not in the lines of a record.
const addedWords = "ok changed skipped failed ignored rescued unreachable item stderr exit code warning deprecation origin caused by " +
	"before after retrying attempt async poll not evaluated true false none no newline at end of file last guess"

func (e *entry) add(style, text string) {
	if text = strings.TrimRight(text, "\r\n"); text != "" {
		e.parts = append(e.parts, part{style, record.Printable(text)})
	}
}

func decode(raw []byte) any {
	v, _ := pyjson.Decode(raw) // nil for a missing value
	return v
}

func (l *Log) label(v any) string {
	if v == nil {
		return "None" // as the terminal shows items with no_log
	}
	return record.Cell(l.Paths.Text(value.Str(v)))
}

func (l *Log) errorText(t *record.Text) string {
	return l.Paths.Text(strings.TrimSpace(usererr.Verbose(t.Err())))
}

// describe returns the entry of a line that has one.
func (l *Log) describe(f *Fold, line record.Line) (e entry) {
	switch line := line.(type) {
	case *record.Result:
		return l.result(f, line)
	case *record.Message:
		text := l.Paths.Text(line.Text)
		if line.Error != nil {
			text = l.errorText(line.Error)
		}
		switch line.Kind {
		case "warning", "deprecation":
			e.label = line.Kind
			e.add(warning, text)
		case "error":
			e.label, e.outcome = "error", record.Failed
			e.add(failure, text)
		default:
			e.label = "message"
			e.add(plain, strings.TrimLeft(text, "\n"))
		}
	case *record.Include:
		e.label = "included"
		if len(line.Label) > 0 {
			e.item = l.label(decode(line.Label))
		}
		e.add(note, l.Paths.File(line.File))
	case *record.NoHosts:
		e.label = "No hosts matched"
		if line.Left {
			e.label = "No hosts left"
		}
	case *record.End:
		e.label, e.outcome = "error", record.Failed
		if line.Shown != nil {
			e.add(failure, l.errorText(line.Shown))
		} else {
			e.add(failure, l.Paths.Text(line.Error))
		}
	}
	return e
}

func (l *Log) result(f *Fold, r *record.Result) entry {
	task := cmp.Or(f.task, &record.Task{})
	e := entry{outcome: (r.Outcome + ".")[0]}
	if to := cmp.Or(r.Delegate, task.Delegate); to != r.Host {
		e.via = record.Cell(to)
	}
	v, ok := decode(r.Result).(*value.Dict)
	if !ok {
		v = value.NewDict(0)
	}
	switch r.Kind {
	case "":
	case "item":
		label, ok := v.Get("_ansible_item_label")
		if !ok {
			label = v.Lookup("item")
		}
		e.item = l.label(label)
	case "retry":
		e.outcome, e.label = 0, "retrying"
		e.add(note, fmt.Sprintf("attempt %s failed", value.Str(v.Lookup("attempts"))))
		return e
	default:
		return entry{label: strings.ReplaceAll(r.Kind, "_", " ")}
	}
	if r.NotEvaluated {
		e.label = "not evaluated"
	}
	failed := e.outcome == record.Failed || e.outcome == record.Ignored || e.outcome == record.Unreachable
	censored, hidden := v.Str("censored")
	switch {
	case hidden:
		e.add(note, censored)
	case task.Loop && r.Kind == "" && v.Has("results") && !failed: // the items have all the details
	case playbook.Is(task.Action, "debug") && !failed && e.outcome != record.Skipped:
		e.add(plain, events.DebugText(v))
	default:
		l.output(&e, r, v, failed)
	}
	if d := v.Lookup("diff"); d != nil {
		e.add(diff, l.Paths.Diff(events.DiffText(d)))
	}
	if by := r.ChangedBy; by != nil && by.Who != "" {
		e.add(note, map[bool]string{false: "Last changed by ", true: "Last changed (a guess) by "}[by.Guess]+by.Who)
	}
	for _, w := range r.Warnings {
		e.add(warning, "Warning: "+l.Paths.Text(w.Msg))
	}
	for _, d := range r.Deprecations {
		e.add(warning, "Deprecation warning: "+l.Paths.Text(d.Msg))
	}
	return e
}

// output adds what a module reported. Values that differ on every host, such as the start time
// of a command, are left to the page of the host.
func (l *Log) output(e *entry, r *record.Result, v *value.Dict, failed bool) {
	style := plain
	if failed {
		style = failure
	}
	msg := ""
	for _, key := range []string{"skip_reason", "reason", "msg"} {
		if m := v.Lookup(key); m != nil {
			if msg, _ = value.Text(m); msg == "" && m != "" {
				msg = events.Dump(m, 2, true)
			}
		}
	}
	if msg == "" && r.Error != nil {
		msg = usererr.Brief(r.Error.Err())
	}
	if rc := v.Lookup("rc"); rc != nil && rc != int64(0) {
		msg = strings.TrimSpace(msg + " (exit code " + value.Str(rc) + ")")
	}
	if cmd := v.Lookup("cmd"); failed && cmd != nil {
		e.add(note, "$ "+commandOf(cmd))
	}
	e.add(style, l.Paths.Text(msg))
	for _, key := range []string{"stdout", "module_stdout", "stderr", "module_stderr"} {
		if text, _ := v.Str(key); strings.TrimSpace(text) != "" {
			if strings.HasSuffix(key, "stderr") {
				e.add(note, "stderr:")
			}
			e.add(plain, text)
		}
	}
	verbose := l.Command == "adhoc" || l.Hosts != nil && l.Shown.Verbosity > 0
	if !v.Has("stdout") && (verbose || failed && len(e.parts) == 0) {
		rest, _ := events.StripInternal(v.Clone()).(*value.Dict)
		for _, key := range []string{"changed", "msg", "diff", "invocation", "skip_reason"} {
			rest.Delete(key)
		}
		if rest.Len() > 0 {
			e.add(plain, events.Dump(rest, 2, true))
		}
	}
}

func commandOf(cmd any) string {
	list, ok := cmd.(*value.List)
	if !ok {
		return value.Str(cmd)
	}
	words := make([]string, len(list.Items))
	for i, w := range list.Items {
		words[i] = value.Str(w)
	}
	return strings.Join(words, " ")
}

func recapEntry(h *record.HostRecap) entry {
	e := entry{outcome: record.OK}
	switch h.State() {
	case record.StateFailed:
		e.outcome = record.Failed
	case record.StateUnreachable:
		e.outcome = record.Unreachable
	case record.StateChanged:
		e.outcome = record.Changed
	}
	e.add(plain, fmt.Sprintf("ok=%d changed=%d unreachable=%d failed=%d skipped=%d rescued=%d ignored=%d",
		h.OK, h.Changed, h.Unreachable, h.Failed, h.Skipped, h.Rescued, h.Ignored))
	return e
}

// Word returns the name of an outcome, which is also its value in Query.Result.
func Word(outcome byte) string {
	switch outcome {
	case Rescued:
		return "rescued"
	case record.Ignored:
		return "ignored"
	}
	return record.Word(outcome)
}
