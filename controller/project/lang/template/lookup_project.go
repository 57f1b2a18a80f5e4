package template

import (
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// Variable returns a variable of the task, rendered all through. It is for
// lookups that run outside of the engine; what a managed host sent counts as
// read by the render in progress.
func (l *LookupCall) Variable(name string) (v any, ok bool, err error) {
	s := l.Scope
	v, ok, err = s.resolve(name)
	if err != nil || !ok {
		return nil, ok, err
	}
	if v, err = l.C.Realize(v); err != nil {
		return nil, true, err
	}
	if t, isText := v.(*value.Template); isText {
		v = t.Text
	}
	return v, true, nil
}

// Sink takes the lookup's messages.
func (l *LookupCall) Sink() usererr.Sink { return l.Scope.sink() }

// SinkOf takes the messages of a filter or test that renders with data (the
// Context's); it is never nil.
func SinkOf(data any) usererr.Sink {
	if s, ok := data.(*Scope); ok {
		return s.sink()
	}
	return usererr.Discard
}

// Refusal is the error msg of a plugin that renders with data, with what is known
// of the host's text that it was given and how the operator allows it.
func Refusal(data any, msg string) error {
	if s, ok := data.(*Scope); ok {
		return s.refusal(msg)
	}
	return &usererr.Error{Msg: msg}
}
