package events

import (
	"fmt"
	"io"
	"strings"
	"sync/atomic"

	"volant/controller/project/usererr"
)

// MessageKind says what a Message is.
type MessageKind int

// The kinds of messages.
const (
	TextMessage        MessageKind = 1 // a line on standard output
	HeadingMessage     MessageKind = 2 // a line with stars up to the width of the terminal
	VerboseMessage     MessageKind = 3 // shown when -v is given Level times
	DebugMessage       MessageKind = 4 // shown with the setting DEFAULT_DEBUG
	WarningMessage     MessageKind = 5
	DeprecationMessage MessageKind = 6
	ErrorMessage       MessageKind = 7
	OutputMessage      MessageKind = 8 // a piece of what a plugin in Python printed, as it came
	ErrorOutputMessage MessageKind = 9 // the same for standard error
)

// String names the kind as records write it.
func (k MessageKind) String() string {
	switch k {
	case TextMessage:
		return "text"
	case HeadingMessage:
		return "heading"
	case VerboseMessage:
		return "verbose"
	case DebugMessage:
		return "debug"
	case WarningMessage:
		return "warning"
	case DeprecationMessage:
		return "deprecation"
	case ErrorMessage:
		return "error"
	case OutputMessage:
		return "output"
	case ErrorOutputMessage:
		return "error output"
	}
	return fmt.Sprintf("kind %d", int(k))
}

// Message is output for the operator other than the result of a task. It may come from any goroutine,
// and may overtake queued results of its host.
type Message struct {
	Kind  MessageKind
	Level int    // of a VerboseMessage: how many -v show it
	Text  string // in one line where the message has a cause or a place
	Host  string // that it is about; "": no host in particular
	Task  *Task  // that it is about; nil: no task in particular
	// Err is a warning, deprecation or error with its place, help and causes; nil
	// for other kinds.
	Err error
	// Secret says that the task has read a secret which masking cannot cover.
	Secret bool
}

func (Message) event() {}

// Reporter creates messages and sends them to a bus or another receiver of events. It is a
// usererr.Sink, and is safe for concurrent use if To is.
type Reporter struct {
	To     Callback
	Host   string // that the messages are about, see Message
	Task   *Task
	Secret bool
}

var _ usererr.Sink = Reporter{}

func (r Reporter) send(m Message) {
	m.Host, m.Task, m.Secret = r.Host, r.Task, r.Secret
	r.To.Event(m)
}

// Print reports a line of text.
func (r Reporter) Print(text string) { r.send(Message{Kind: TextMessage, Text: text}) }

// Heading reports a banner line, which is padded with asterisks.
func (r Reporter) Heading(text string) { r.send(Message{Kind: HeadingMessage, Text: text}) }

// Verbose implements usererr.Sink.
func (r Reporter) Verbose(level int, text string) {
	r.send(Message{Kind: VerboseMessage, Level: level, Text: text})
}

// Debug reports a debug message.
func (r Reporter) Debug(text string) { r.send(Message{Kind: DebugMessage, Text: text}) }

// Warning implements usererr.Sink.
func (r Reporter) Warning(err error) {
	r.send(Message{Kind: WarningMessage, Text: usererr.Brief(err), Err: err})
}

// Warn reports a warning.
func (r Reporter) Warn(w Warning) { r.Warning(w.AsError()) }

// Note reports a warning that is only a text.
func (r Reporter) Note(format string, args ...any) {
	r.Warn(Warning{Msg: fmt.Sprintf(format, args...)})
}

// Deprecate reports a deprecation that no result carries.
func (r Reporter) Deprecate(d Deprecation) {
	err := d.err()
	r.send(Message{Kind: DeprecationMessage, Text: usererr.Brief(err), Err: err})
}

// Deprecated implements usererr.Sink.
func (r Reporter) Deprecated(d usererr.Deprecation) {
	err := deprecationError(d)
	r.send(Message{Kind: DeprecationMessage, Text: usererr.Brief(err), Err: err})
}

// Error reports an error that does not end the run.
func (r Reporter) Error(err error) {
	r.send(Message{Kind: ErrorMessage, Text: usererr.Brief(err), Err: err})
}

// PluginOutput reports what plugins print, as it comes. It is safe for concurrent use.
type PluginOutput struct {
	To     Callback
	secret atomic.Bool
}

// MarkSecret marks all further output as Secret. The processes of plugins share their standard
// output, so it cannot be told which task has printed a text.
func (o *PluginOutput) MarkSecret() { o.secret.Store(true) }

// Stdout returns the writer for standard output.
func (o *PluginOutput) Stdout() io.Writer { return outputWriter{o, OutputMessage} }

// Stderr returns the writer for standard error.
func (o *PluginOutput) Stderr() io.Writer { return outputWriter{o, ErrorOutputMessage} }

type outputWriter struct {
	o    *PluginOutput
	kind MessageKind
}

func (w outputWriter) Write(p []byte) (int, error) {
	w.o.To.Event(Message{Kind: w.kind, Text: string(p), Secret: w.o.secret.Load()})
	return len(p), nil
}

// Screen is the callback that shows messages. A bus that is muted still gives it
// messages, so that it knows which were shown before.
type Screen struct{ d *Display }

// NewScreen returns the callback; it shows messages on d.
func NewScreen(d *Display) Screen { return Screen{d} }

// Event implements Callback.
func (s Screen) Event(e Event) {
	m, ok := e.(Message)
	if !ok {
		return
	}
	switch m.Kind {
	case TextMessage:
		s.d.Print(m.Text, "")
	case HeadingMessage:
		s.d.Banner(m.Text, "")
	case VerboseMessage:
		s.d.Verbose(m.Level, m.Text)
	case DebugMessage:
		s.d.Debug(m.Text)
	case WarningMessage:
		s.d.Warning(m.Err)
	case DeprecationMessage:
		s.d.deprecated(m.Err)
	case ErrorMessage:
		s.d.Error(m.Err, true)
	case OutputMessage, ErrorOutputMessage:
		s.d.raw(m.Text, m.Kind == ErrorOutputMessage)
	}
}

// AsError is the warning as an error, without white space around its text.
func (w Warning) AsError() error {
	return &usererr.Error{Msg: strings.TrimSpace(w.Msg), Help: w.Help, Pos: w.Pos, Excerpt: w.Excerpt, Cause: w.Cause}
}

// deprecationError is what is shown of a deprecation of the controller's own.
func deprecationError(d usererr.Deprecation) error {
	if d.By != nil {
		return DeprecationOf(d).err()
	}
	e := d.Error
	e.Msg = d.Text()
	return &e
}

func (p Deprecation) err() error {
	return &usererr.Error{Msg: p.Text(), Help: p.Help, Pos: p.Pos, Excerpt: p.Excerpt}
}
