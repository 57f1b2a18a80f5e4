// Package subtask runs one sub-task on the managed host: one module, with the files
// that it needs. An Executor stages the files, has a Runner run the module, and
// cleans up. A Conversation is the agent's end of the exchange with the controller:
// files that are missing here, output while the module runs, the result.
package subtask

import (
	"context"
	"log/slog"

	"volant/hostagent/undo/resource"
	"volant/stage"
	"volant/wire"
)

// Runner runs modules. One serves a whole process; Run is called concurrently.
type Runner interface {
	// Run runs one sub-task as the process's own user and returns its outcome, which has a
	// Result or a Fault.
	//
	// It returns an error of env.Layout as it is, and calls Layout only while it has
	// changed nothing on the host: the sub-task then counts as not started, and the
	// controller sends it again.
	//
	// ctx ends when the sub-task is canceled or times out. Run returns when every process
	// that it started has ended (TERM, then KILL).
	Run(ctx context.Context, env *Env, t *wire.Task) (*wire.Outcome, error)
	// Close ends warm Python servers and other idle processes. Run may be called again
	// after it.
	Close() error
}

// A Finder is a Runner that finds Python on the host.
type Finder interface {
	// Find looks for Python in the environment of a login. It returns nil when
	// the sub-task does not ask for it.
	Find(ctx context.Context, environ []string, t *wire.Task) *wire.Interpreter
}

// A Gate is a Runner that knows when native modules cannot replace Python modules.
type Gate interface {
	// AllowsNative reports whether the sub-task's shell and interpreter add nothing to a module.
	AllowsNative(ctx context.Context, env *Env, t *wire.Task) bool
}

// Env is what a sub-task may use on the host. It is made per sub-task.
type Env struct {
	Session string        // name of the session: controller key and run
	Staging func() string // makes a directory for this sub-task alone, mode 0700, which is emptied when it ends
	Cache   string        // directory that outlives runs
	Home    string        // home directory of the user
	Cwd     string        // working directory of a login (connection: local: the playbook's directory)
	Environ []string      // environment of a login as KEY=VALUE, without the task's own
	Umask   int           // of a login; -1: the process's
	Brief   bool          // of a result that did not fail, only "changed" is used
	Log     *slog.Logger

	// Layout writes the files of a manifest into a directory, once per distinct manifest,
	// and returns it. Missing files are fetched from the controller.
	Layout func(ctx context.Context, manifest stage.Hash) (dir string, err error)
	// Forked records the process group that the sub-task runs in. After a restart the agent
	// can then tell whether it still runs. A polled async job is reported here too.
	Forked func(pgid int)
	// Detached, if set, records a process group that may outlive the sub-task, for undo to stop.
	Detached func(pgid int)
	// Output sends output while the module runs. It never blocks for long and may drop
	// output; the result has all of it.
	Output func(stream uint8, p []byte)
	// Send sends a file to the controller.
	Send func(ctx context.Context, path string) (size int64, err error)
	// Abandoned, if set, reports whether the sub-task was given up while its module was blocked,
	// or was refused a change whose old state cannot be saved.
	// The module must change nothing after that.
	Abandoned func() bool
	// Logged, if set, is called when a built-in module has left its line in the host's log.
	Logged func(Relog)
	// Describe, if set, must be called before each change of the host. It saves the old state.
	Describe func(resource.Change)
}

// Relog writes a module's line to the host's log again. pairs are the names and values of
// the arguments that differ.
type Relog func(pairs ...string)
