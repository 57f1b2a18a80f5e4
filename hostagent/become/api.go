// Package become starts workers under another user. A worker is the agent's own
// binary in `worker` mode, speaking frames on its standard input and output; it
// is reached through sudo, su, doas or another become method whose command line
// is built as ansible-core builds it around
//
//	/bin/sh -c 'echo MARK ; exec BINARY worker'
//
// so that no locale or version of the method's own messages matters: once MARK
// appears, everything that follows on the pipe is the worker's.
//
// The package knows nothing of the frames; it hands out pipes.
package become

import (
	"context"
	"io"
	"log/slog"
	"time"

	"volant/wire/becomecmd"
)

// Params are the task's become keywords and variables.
type Params = becomecmd.Params

type plan = becomecmd.Plan

// Methods are the names of the built-in methods.
func Methods() []string { return becomecmd.Methods() }

// newPlan builds the command line of p's method around argv.
func newPlan(p Params, argv []string) (*plan, error) {
	pl, err := becomecmd.New(p, argv)
	if err != nil {
		return nil, &Error{Msg: err.Error()}
	}
	return pl, nil
}

// Error is a failure to become, in ansible-core's words.
type Error struct {
	Msg     string // such as "Missing sudo password"; fit to be a task's msg
	Timeout bool   // no prompt and no success in time: ansible-core counts this host as unreachable
	// MissingPassword and WrongPassword say that the method has refused the user for that.
	MissingPassword, WrongPassword bool
	// NoProgram is set when the user cannot run the agent's program from any directory.
	NoProgram bool
	// Exited is set when the become command ended before the worker began. ansible-core
	// then returns its output as module_stdout and module_stderr, and its status as rc.
	Exited         bool
	Code           int
	Stdout, Stderr string
}

// Error returns Msg.
func (e *Error) Error() string { return e.Msg }

// Config is what an agent knows that all its workers share.
type Config struct {
	Binary  string        // path of the agent's executable
	Args    []string      // arguments for worker mode; nil: ["worker"]
	Dir     string        // agent's own directory: remembers where the copy is that other users can reach; "": not remembered
	Timeout time.Duration // for prompt or success; 0: 12 s, as ansible-core (10 + 2)
	Env     []string      // environment for the become command; nil: the agent's
	Cwd     string        // where the become command starts; "": HOME of Env
	Log     *slog.Logger  // nil discards
	// Local words failures as the connection "local" of ansible-core does.
	Local bool
	Umask *int // of the become command; nil: the agent's
	// Copy remembers the path of the copy, also without Dir; nil: not remembered.
	Copy *string
	// NoRootCopy keeps root from installing a copy, which would outlive the run.
	NoRootCopy bool

	public []string // where a copy may lie that every user can run; nil: publicDirs
}

// Worker is a running worker. Read gives its standard output from right behind
// MARK; Write goes to its standard input.
type Worker interface {
	io.Reader
	io.Writer
	// Stderr returns the last bytes (at most 8 KiB) of its standard error.
	Stderr() string
	// Command is what /bin/sh was given to start it; it holds no password.
	Command() string
	// PID is that of the become command (sudo), which leads a process group of its own.
	PID() int
	// Done is closed when the become command has ended.
	Done() <-chan struct{}
	// Close ends the worker: stdin is closed, after a second TERM, then KILL.
	Close() error
}

// Starter starts a worker for p. Errors are *Error, or of the context.
type Starter func(ctx context.Context, cfg Config, p Params) (Worker, error)
