package run

import (
	"context"
	"errors"

	"volant/controller/engine/strategy"
	"volant/controller/project/usererr"
)

// Exit codes, which are ansible-core's.
const (
	CodeError       = 1
	CodeUsage       = 2
	CodeParser      = 4
	CodeOptions     = 5
	CodeInterrupted = 99
	CodeUnexpected  = 250
)

// Errors that end a run and are not about one of its files.
var (
	ErrQuit   = strategy.ErrQuit   // the operator quit in the task debugger
	ErrNoLine = strategy.ErrNoLine // a question was asked, and standard input had ended
)

// Unexpected is what ansible-core takes for a bug of its own, see strategy.Unexpected.
type Unexpected = strategy.Unexpected

// ErrorCode is the exit code of a run that err ended.
func ErrorCode(err error) int {
	if exit, ok := errors.AsType[*usererr.Exit](err); ok {
		return exit.Code
	}
	switch usererr.KindOf(err) {
	case usererr.Parser:
		return CodeParser
	case usererr.Options:
		return CodeOptions
	}
	return CodeError
}

// ExitCode is that of a run that ended with code, or with an error.
func ExitCode(code int, err error) int {
	switch {
	case err == nil:
		return code
	case errors.Is(err, context.Canceled):
		return CodeInterrupted
	}
	return ErrorCode(err)
}
