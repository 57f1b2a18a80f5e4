// Package native provides the API for writing native modules, like ansible-core's AnsibleModule. [Define]
// makes a [Module] of a function over an argument struct. Its [Call] runs programs, edits files and sets
// their attributes in the [Env] of one sub-task. [Env.Act] must precede every change, and [HandBack] leaves
// the task to the Python module.
package native

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"volant/controller/project/compat"
	"volant/hostagent/hostenv"
	"volant/hostagent/proc"
	"volant/hostagent/python"
	"volant/hostagent/subtask"
	"volant/hostagent/undo/resource"
	"volant/internal/argspec"
	"volant/internal/py/value"
)

// Result is a module's result dict, as the Python module would print it.
type Result = *value.Dict

// Module is one native module. Its error is a *HandBackError, or a fault of the agent or the host. An
// ordinary failure of the module is reported in its Result.
type Module func(ctx context.Context, env *Env, args *value.Dict) (Result, error)

// HandBackError is the error of a native module that leaves the case to the Python
// module. Nothing was changed, unless there is a Replay.
type HandBackError struct {
	Reason string
	Replay *python.Replay // of requests that were sent; the caller closes its connection
}

// Error returns the reason.
func (h *HandBackError) Error() string { return "falling back to Python: " + h.Reason }

// HandBack returns a *HandBackError with a formatted reason.
func HandBack(format string, args ...any) error {
	return &HandBackError{Reason: fmt.Sprintf(format, args...)}
}

// AfterChange turns a hand-back into a failure, for use after the host was changed.
func AfterChange(err error) error {
	if h, ok := errors.AsType[*HandBackError](err); ok {
		return Fail(h.Reason)
	}
	return err
}

// IsHandBack reports whether err hands the task back to Python.
func IsHandBack(err error) bool {
	var h *HandBackError
	return errors.As(err, &h)
}

// Env is what a module may know and touch besides its arguments. It is made
// per sub-task.
type Env struct {
	Name    string // module name as the task has it, for messages: "copy", "ansible.legacy.copy"
	Check   bool
	Diff    bool
	NoLog   bool
	Version string   // ansible-core's, such as "2.19.12"
	Secrets []string // see wire.Task.Secrets
	Censor  bool     // remove no_log values from the result although Version registers them

	OwnSession, SharesTerminal bool // see wire.Session

	Describe func(resource.Change) // see Act; nil: nobody asks
	trees    map[string]bool       // that were described

	Environ         []string      // the sub-task's environment, KEY=VALUE: login's plus the task's
	Cwd             string        // working directory; empty: the process's
	Umask           int           // -1: the process's
	Tmpdir          func() string // the sub-task's staging directory; nil: the system's for temporary files
	ShellExecutable string        // "/bin/sh" when empty
	IgnoreUnknown   bool          // unknown arguments are ignored
	Invocation      bool          // the result has `invocation` with every version of ansible-core
	ReadOnly        bool          // the module ends where it would change anything, see Act
	NoChange        bool          // the module may run programs, but ends at a change that it describes
	LogOnly         bool          // the module does no more than leave its line in the host's log
	Cache           string        // private directory of this user's that outlives tasks; empty: there is none
	Python          string        // interpreter that a hand-back would use, when known
	PythonMinor     int           // N of its version 3.N; 0: unknown
	NoPython        bool          // there is no Python module to hand back to
	NoInterpreter   bool          // the reason is that the host has no usable Python
	NoFastPaths     bool          // no cached answer is used

	SpecialFS *value.List // selinux_special_filesystems; nil: the default

	Facility string // of the host's log: "LOG_USER" when empty
	LogInfo  string // what target_log_info puts before each line there

	Verbosity int64 // the number of -v options

	Now func() time.Time // nil: time.Now
	// Output receives pieces of a command's output (stream 1 or 2) while it
	// runs, Forked the process group of what was started. Both may be nil.
	Output func(stream int, p []byte)
	Forked func(pgid int)

	Warnings     []string
	Deprecations []any
	Logged       bool // the host's log has the line of this module
	Truncated    bool // a command's output went beyond the limit
	Acted        bool // the module may have changed something
	Refused      bool // the module was to read only, and would have changed something
	Brief        bool // see subtask.Env

	OnLog func(subtask.Relog) // subtask.Env.Logged

	Abandoned func() bool // subtask.Env.Abandoned
}

// Has reports whether the Python modules that this sub-task would use have the switch.
func (e *Env) Has(s compat.Switch) bool { return compat.Of(e.Version).Has(s) }

// Getenv returns the value of a variable of the sub-task's environment.
func (e *Env) Getenv(key string) string {
	v, _ := proc.Getenv(e.Environ, key)
	return v
}

// LocalNow is the time in the zone that a process of the sub-task would use.
func (e *Env) LocalNow() time.Time {
	now := time.Now()
	if e.Now != nil {
		now = e.Now()
	}
	return now.In(e.Zone())
}

// Zone returns the time zone of the sub-task.
func (e *Env) Zone() *time.Location { return hostenv.Zone(proc.Getenv(e.Environ, "TZ")) }

// Warn adds a warning to the result.
func (e *Env) Warn(format string, args ...any) {
	e.Warnings = append(e.Warnings, fmt.Sprintf(format, args...))
}

// ArgEnv returns the environment in which argument types expand ~ and $VAR.
func (e *Env) ArgEnv() argspec.Environment { return argspec.Environment{Getenv: e.Getenv} }

// AbsPath resolves path against the sub-task's working directory, which is not that of the process.
func (e *Env) AbsPath(path string) string {
	if filepath.IsAbs(path) || e.Cwd == "" {
		return path
	}
	return e.Cwd + "/" + path
}

// StagingDir is where the module may put temporary files.
func (e *Env) StagingDir() string {
	if e.Tmpdir == nil {
		return ""
	}
	return e.Tmpdir()
}
