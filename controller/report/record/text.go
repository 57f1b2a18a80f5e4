package record

import (
	"errors"

	"volant/controller/project/usererr"
	"volant/controller/report/events"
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
	if e.HidesSource() {
		t.Excerpt = ""
		t.withoutSource()
	}
	if !e.NoFollow {
		t.Cause = s.text(e.Cause, depth+1)
	}
	for _, part := range e.Parts {
		t.Parts = append(t.Parts, s.text(part, depth+1))
	}
	return t
}

// redacted is the placeholder that is recorded for an error or a warning of a task with no_log.
func (t *Text) redacted() *Text {
	if t == nil {
		return nil
	}
	return &Text{Msg: Hidden, File: t.File, Line: t.Line, Column: t.Column, Kind: t.Kind}
}

// Err converts the text back to an error. It returns nil for nil.
func (t *Text) Err() error { return t.err() }

// err converts the text back to an error. It returns nil for nil.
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

// message writes a message for the operator. Earlier results are written first, to keep the order.
func (r *Recorder) message(m events.Message) {
	if m.Kind == events.VerboseMessage && m.Level > r.Verbosity || m.Kind == events.DebugMessage && !r.Debugging {
		return
	}
	r.split()
	if m.Secret {
		m.Text, m.Err = Hidden, nil
		if m.Kind == events.OutputMessage || m.Kind == events.ErrorOutputMessage {
			m.Text += "\n" // it is replayed as it is
		}
	}
	hider := r.Secrets.of(m.Host)
	r.Line(&Message{Kind: m.Kind.String(), Level: m.Level, Text: hider.kept(m.Text), Host: m.Host, Error: hider.text(m.Err, 0)})
}

// messageKind is the kind of that name.
func messageKind(name string) events.MessageKind {
	for k := events.TextMessage; k <= events.ErrorOutputMessage; k++ {
		if k.String() == name {
			return k
		}
	}
	return events.TextMessage
}
