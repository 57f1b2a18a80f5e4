package record

import (
	"encoding/hex"
	"errors"
	"strconv"
	"strings"

	"lukechampine.com/blake3"

	"volant/controller/events"
	"volant/controller/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// maxCauses bounds a chain of errors.
const maxCauses = 12

// text is an error as a record has it.
func (s *Secrets) text(err error, depth int) *Text {
	if err == nil || depth > maxCauses {
		return nil
	}
	e, ok := err.(*usererr.Error) //nolint:errorlint // this link alone
	if !ok {
		return &Text{Msg: s.kept(err.Error())}
	}
	t := &Text{
		Msg: s.kept(e.Msg), Help: s.Hide(e.Help), File: e.Pos.File, Line: e.Pos.Line, Column: e.Pos.Column, Excerpt: s.kept(e.Excerpt),
		During: e.During, AsIs: e.AsIs, Kind: int(e.Kind),
	}
	if !e.NoFollow {
		t.Cause = s.text(e.Cause, depth+1)
	}
	for _, part := range e.Parts {
		t.Parts = append(t.Parts, s.text(part, depth+1))
	}
	return t
}

// unsaid is what is kept of an error or a warning of a task with no_log: that there was
// one.
func (t *Text) unsaid() *Text {
	if t == nil {
		return nil
	}
	return &Text{Msg: Hidden, File: t.File, Line: t.Line, Column: t.Column, Kind: t.Kind}
}

// Err is the error again, nil of none.
func (t *Text) Err() error { return t.err() }

// err is the error again, nil of none.
func (t *Text) err() error {
	if t == nil {
		return nil
	}
	e := &usererr.Error{
		Kind: usererr.Kind(t.Kind), Msg: t.Msg, Help: t.Help, Pos: value.Pos{File: t.File, Line: t.Line, Column: t.Column}, Excerpt: t.Excerpt,
		During: t.During, AsIs: t.AsIs, Cause: t.Cause.err(),
	}
	for _, p := range t.Parts {
		e.Parts = append(e.Parts, p.err())
	}
	if e.Pos == (value.Pos{}) && e.Help == "" && e.Excerpt == "" && e.Cause == nil && len(e.Parts) == 0 && !e.During && !e.AsIs && e.Kind == usererr.Generic {
		return errors.New(t.Msg)
	}
	return e
}

func (t *Text) warning() events.Warning {
	return events.Warning{Msg: t.Msg, Help: t.Help, Pos: value.Pos{File: t.File, Line: t.Line, Column: t.Column}, Excerpt: t.Excerpt, Cause: t.Cause.err()}
}

// withoutSource keeps the errors and warnings of a line from quoting the files that they name.
func withoutSource(l Line) {
	switch l := l.(type) {
	case *Message:
		l.Error.withoutSource()
	case *Result:
		l.Error.withoutSource()
		for _, w := range l.Warnings {
			w.withoutSource()
		}
		for _, d := range l.Deprecations {
			d.withoutSource()
		}
	}
}

// withoutSource moves line and column into the file's name. The origin reads the same, but
// there is no line to quote.
func (t *Text) withoutSource() {
	for ; t != nil; t = t.Cause {
		if t.File != "" {
			t.File, t.Line, t.Column = value.Pos{File: t.File, Line: t.Line, Column: t.Column}.String(), 0, 0
		}
		for _, p := range t.Parts {
			p.withoutSource()
		}
	}
}

// secretArgument is an option of a task or a command line that holds a secret, as
// name=value.
var secretArgument = lazyregexp.New(`(?i)(\b[\w.-]*(?:pass|` + secretWords + `)=)('[^']*'|"(?:[^"\\]|\\.)*"|\S*[^\s,])`)

// contents are the arguments of modules that become part of a file.
var contents = []string{"content", "line", "block", "replace", "value"}

// digest stands for the content of a private file.
func digest(text string) string {
	sum := blake3.Sum256([]byte(text))
	return "(private file, digest " + hex.EncodeToString(sum[:8]) + ")\n"
}

// hideDiff replaces the differences of files that not everybody may read by digests
// of them, and so the arguments that were written into them.
func hideDiff(shown *value.Dict) {
	diff, ok := shown.Get("diff")
	args := argsOf(shown)
	if !ok && (args == nil || !args.Has("mode")) || !private(shown) {
		return
	}
	if args != nil {
		args = args.Clone()
		for _, k := range contents {
			if text, ok := args.Str(k); ok && text != "" && !maskedByModules[text] {
				args.Set(k, digest(text))
			}
		}
		in := shown.Lookup("invocation").(*value.Dict).Clone() //nolint:forcetypeassert // argsOf found it
		in.Set("module_args", args)
		shown.Set("invocation", in)
	}
	if !ok {
		return
	}
	list, ok := diff.(*value.List)
	if !ok {
		list = value.ListOf(diff)
	}
	out := value.ListOf()
	for _, d := range list.Items {
		d, ok := d.(*value.Dict)
		if !ok {
			continue
		}
		d = d.Clone()
		for _, k := range []string{"before", "after", "prepared"} {
			if text, ok := d.Str(k); ok && text != "" {
				d.Set(k, digest(text))
			}
		}
		out.Items = append(out.Items, d)
	}
	shown.Set("diff", out)
}

// argsOf are the arguments of the module that a result is of, nil where it has none.
func argsOf(shown *value.Dict) *value.Dict {
	in, _ := shown.Lookup("invocation").(*value.Dict)
	if in == nil {
		return nil
	}
	args, _ := in.Lookup("module_args").(*value.Dict)
	return args
}

// private tells whether a result is about a file that not everybody may read, or that
// may be one. A file that everybody may read since this task was private before.
func private(shown *value.Dict) bool {
	diffs, ok := shown.Lookup("diff").(*value.List)
	if !ok {
		diffs = value.ListOf(shown.Lookup("diff"))
	}
	for _, d := range diffs.Items {
		if d, ok := d.(*value.Dict); ok {
			if before, ok := d.Lookup("before").(*value.Dict); ok {
				if mode, ok := before.Str("mode"); ok && !forAll(mode) {
					return true
				}
			}
		}
	}
	mode, ok := shown.Str("mode")
	if args := argsOf(shown); !ok && args != nil {
		mode, _ = args.Str("mode")
	}
	return !forAll(mode)
}

// forAll tells whether everybody may read a file of that mode, as far as it tells.
func forAll(mode string) bool {
	if strings.ContainsAny(mode, "=+-") {
		return strings.Contains(mode, "o=r") || strings.Contains(mode, "a=r") || strings.Contains(mode, "a+r") || strings.Contains(mode, "o+r")
	}
	bits, err := strconv.ParseUint(mode, 8, 32) // not of "preserve"
	return err == nil && bits&4 != 0
}

// message writes what the operator was told. The results in front of it are written
// first, so that it stays in its place.
func (r *Recorder) message(m events.Message) {
	if m.Kind == events.VerboseMessage && m.Level > r.Verbosity || m.Kind == events.DebugMessage && !r.Debugging {
		return
	}
	r.split()
	r.Line(&Message{Kind: m.Kind.String(), Level: m.Level, Text: r.Secrets.kept(m.Text), Host: m.Host, Error: r.Secrets.text(m.Err, 0)})
}

// messageKind is the kind of that name.
func messageKind(name string) events.MessageKind {
	for k := events.TextMessage; k <= events.OutputMessage; k++ {
		if k.String() == name {
			return k
		}
	}
	return events.TextMessage
}
