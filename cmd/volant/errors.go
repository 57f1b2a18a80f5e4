package main

import (
	"fmt"

	"volant/controller/run"
	"volant/controller/usererr"
	"volant/internal/py/value"
)

// exit ends a command with a code, and a message on standard error if any.
type exit struct {
	code int
	err  error
}

// Error is the message.
func (e *exit) Error() string {
	if e.err == nil {
		return ""
	}
	return e.err.Error()
}

// Unwrap returns the error behind it.
func (e *exit) Unwrap() error { return e.err }

func usageError(format string, args ...any) error {
	return &exit{code: run.CodeUsage, err: fmt.Errorf(format, args...)}
}

func optionsError(format string, args ...any) error {
	return usererr.New(usererr.Options, value.Pos{}, format, args...)
}

func plainError(format string, args ...any) error {
	return usererr.New(usererr.Generic, value.Pos{}, format, args...)
}
