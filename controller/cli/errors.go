package cli

import (
	"fmt"

	"volant/controller/engine/run"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// Exit ends a command with a code, and a message on standard error if any.
type Exit struct {
	Code int
	Err  error
}

// Error is the message.
func (e *Exit) Error() string {
	if e.Err == nil {
		return ""
	}
	return e.Err.Error()
}

// Unwrap returns the error behind it.
func (e *Exit) Unwrap() error { return e.Err }

// UsageError is an error in the command line, with exit code 2.
func UsageError(format string, args ...any) error {
	return &Exit{Code: run.CodeUsage, Err: fmt.Errorf(format, args...)}
}

// OptionsError is a wrong value of an option, with exit code 5.
func OptionsError(format string, args ...any) error {
	return usererr.New(usererr.Options, value.Pos{}, format, args...)
}

// PlainError is an error in ansible-core's words, with exit code 1.
func PlainError(format string, args ...any) error {
	return usererr.New(usererr.Generic, value.Pos{}, format, args...)
}
