// Package actions holds the controller side of every task: one file per action
// plugin of ansible-core, listed in table.go. An action calls the methods of Host
// one after the other. Each call is a sub-task: one run of a module on the host.
// Most actions decode their arguments, look at the host, decide, and then act.
package actions

import (
	"context"
	"errors"
	"fmt"
	"time"

	"volant/controller/project/compat"
	"volant/internal/masking"
	"volant/internal/py/value"
	"volant/stage"
)

// Result is what a task ends with: ansible-core's result dict (changed, msg,
// failed, skipped, ansible_facts, ...). Values are data, never templates.
type Result = *value.Dict

// ErrLost is returned by Host calls when the agent stopped while the sub-task
// ran: it may or may not have completed, and is never run again.
var ErrLost = errors.New("The agent on this host stopped while the task was running; it may or may not have completed.") //nolint:staticcheck // shown to users as written

// Host is the managed host a task works on. Every call is one sub-task sent
// over the link the task already has; all block and end early with ctx. An
// error is about reaching the host or running at all (*Unreachable is made by
// the executor); a module that fails says so in its Result.
type Host interface {
	// Module runs the named module with args; files are staged first and
	// their paths put into the arguments they name.
	Module(ctx context.Context, name string, args *value.Dict, files ...stage.File) (Result, error)
	// Job starts the module as an asynchronous job on the host, bounded by the
	// task's async seconds, and returns its ansible_job_id.
	Job(ctx context.Context, name string, args *value.Dict, files ...stage.File) (Result, error)
	// Raw runs cmd with the task user's shell (executable, or /bin/sh),
	// without Python and without the task's environment unless files are
	// given. Each file is staged executable and its path replaces every
	// occurrence of its Arg in cmd. The result has rc, stdout, stdout_lines,
	// stderr, stderr_lines.
	Raw(ctx context.Context, cmd, executable string, files ...stage.File) (Result, error)
	// Get streams the host's file at path into sink.
	Get(ctx context.Context, path string, sink stage.Sink) error
	// Reset makes the next call log in again, and fail as *Unreachable if it cannot. It sends no
	// sub-task. A connectTimeout other than 0 replaces that of the connection for this task.
	Reset(ctx context.Context, connectTimeout time.Duration) error
	// Facts is what is known of the host the modules run on (the delegate's
	// when delegated), without the ansible_ prefix. Never nil, not to be changed.
	Facts() *value.Dict
}

// StatHost is a Host that may go on after the stat module in the same sub-task.
type StatHost interface {
	Host
	// StatThen runs the stat module, and what follows from it where the host can
	// do that at once; then is nil where not.
	StatThen(ctx context.Context, args *value.Dict, next Then) (stat, then Result, err error)
}

// Then is what follows from what the stat module says of a file: one with the
// checksum calls for the file module, another or none for the copy module. No
// arguments: nothing follows. Without a checksum a file that exists stays.
type Then struct {
	Checksum      string
	Same, Differs *value.Dict
	File          *stage.File // content for Differs, sent if it is lacking
}

// Controller is what an action may use of the controller: the task's own
// variables and templates, and files below the search path of the task.
type Controller interface {
	// Find looks a file up as ansible-core does: role, task file and playbook
	// directories, each with dir ("files", "templates", "vars") and without.
	// The error carries ansible-core's "Could not find or access" text.
	Find(dir, name string) (string, error)
	// Open returns the file's content, decrypted when it is vaulted and
	// decrypt is set, and a File ready to be staged.
	Open(path string, decrypt bool) (Source, error)
	// Content makes a Source of bytes in memory.
	Content(b []byte) Source
	// Render renders v in the task's scope; marked says that a value a
	// managed host sent was read.
	Render(v any) (out any, marked bool, err error)
	// Condition evaluates a conditional as `when` does.
	Condition(v any) (bool, error)
	// TemplateFile renders the template at path, which the task names src, for
	// the host's file dest.
	TemplateFile(path, src, dest string, opt TemplateOptions) ([]byte, error)
	// LoadVars loads a YAML or JSON file of variables, decrypted; vaulted says
	// whether it was encrypted.
	LoadVars(path string) (v any, vaulted bool, err error)
	// Var returns a variable of the host, rendered, or ok false.
	Var(name string) (v any, ok bool)
	// RawVar is Var without rendering.
	RawVar(name string) (v any, ok bool)
	// Resolve evaluates an operator-written conditional list entry by entry
	// lazily: a value that is wholly a template is rendered one level deep.
	Resolve(v any) (any, error)
	// Expression evaluates source (RawArgs' own value) as an expression;
	// undefined parts are replaced by their error text. Its errors are those
	// of the `var` of debug.
	Expression(source any) (any, error)
	// Vars lists the names of the variables that Var returns.
	Vars() []string
	// Basedir is the playbook's directory; RolePath the role's, or empty.
	Basedir() string
	RolePath() string
	// VarOrError is Var with the error of rendering it.
	VarOrError(name string) (v any, ok bool, err error)
	// HasModule reports whether the run can send the module of that name.
	HasModule(name string) bool
	// Warn shows a warning once.
	Warn(text string)
	// Deprecate shows a deprecation warning about what is written at pos.
	Deprecate(d value.Deprecation, pos value.Pos)
	// Prompt shows text and waits for the operator's keys. interactive is false,
	// at once, when no terminal is attached. The error is ErrInterrupted when
	// the operator interrupts.
	Prompt(ctx context.Context, text string, keys Keys) (typed string, interactive bool, err error)
	// Display shows a line as the play goes on.
	Display(text string)
}

// Keys is how a prompt reads: key by key.
type Keys struct {
	Echo      bool   // what is typed is shown
	Seconds   int    // it ends by itself after so long, when above 0
	End       string // keys that end it, letters in lower case
	Interrupt string // keys that interrupt it; none: what interrupts on that terminal, Ctrl-C
}

// ErrInterrupted is returned by Controller.Prompt when the operator interrupts.
var ErrInterrupted = errors.New("interrupted by the operator")

// Source is a controller file, open for staging and comparing.
type Source struct {
	stage.File
	Path string // where it was found, or the name that stands for what was decrypted; empty for content in memory
	Mode uint32 // permission bits of the controller file, 0 for content
	SHA1 string // hex, what ansible-core's stat and copy modules compare
	Data func() ([]byte, error)
}

// TemplateOptions are the options of the template module.
type TemplateOptions struct {
	NewlineSequence            string
	TrimBlocks, LstripBlocks   bool
	BlockStart, BlockEnd       string
	VariableStart, VariableEnd string
	CommentStart, CommentEnd   string
	OutputEncoding             string
}

// Task is what an action is asked to do.
type Task struct {
	Behavior    compat.Behavior // the ansible-core version that the action reproduces
	MergeHashes bool            // hash_behaviour is merge

	Action string      // as written in the playbook
	Args   *value.Dict // rendered; omitted arguments are gone; free-form text under _raw_params
	// Fetched reports whether a controller path is where fetch filed a file of
	// this host: one that the host may name as what is sent to it.
	Fetched func(path string) bool
	Home    string // home directory of who runs the controller
	TmpDir  string // the setting local_tmp
	// RawArgs are the arguments before rendering, for actions that evaluate
	// them themselves (assert, debug var).
	RawArgs *value.Dict
	// Marked reports whether that argument holds text that a managed host sent.
	// Never nil.
	Marked func(arg string) bool
	// Masker gets the secrets that an action learns. May be nil.
	Masker *masking.Masker
	// Chosen returns an error when a host's text in that argument chose the
	// controller path name, and not the operator's; see refuse. May be nil.
	Chosen func(arg, name string) error
	// SafeName reports whether a host that had a say in a name chose no more than
	// names in directories that the operator wrote. May be nil.
	SafeName               func(name string) bool
	Name                   string
	Check                  bool
	Planning               bool // with Check: an action without check mode predicts its change if it can
	Diff                   bool
	NoLog                  bool
	OmitInvocation         bool // results have no invocation
	Async                  int  // seconds, 0 when not async
	Poll                   int
	AsyncDir               string // where background jobs keep their status, such as ~/.ansible_async
	Become                 bool
	Local                  bool // the connection is local
	Delegated              bool
	DelegateFacts          bool
	Verbosity              int
	Env                    bool // the task has a non-empty environment
	BecomeUser, RemoteUser string
	BecomeMethod           string // such as sudo; empty without Become
	Delegate               string // the host of delegate_to, as it was written; empty without
	// MaxDiff is the size above which a file is not shown in a diff, in bytes;
	// below 0 for none, 0 for ansible-core's default.
	MaxDiff  int64
	TaskFile string // the file the task was written in; empty for ad hoc
	// FactModules is what gather_facts runs, the FACTS_MODULES setting.
	FactModules []string
	// FactsParallel is the variable ansible_facts_parallel, nil if it is not set.
	FactsParallel any
	// NetworkOS is the platform that variables say the host is, "" for none;
	// NetworkFacts are the modules that gather facts of platforms, by name. Both
	// may be nil.
	NetworkOS      func() string
	NetworkFacts   *value.Dict
	Hostname       string // inventory_hostname
	HostnameMarked bool
	// Defaults are the module_defaults that apply to a module name, for
	// actions that choose the module themselves.
	Defaults func(module string) *value.Dict
}

// Run is one action on one host and item.
type Run struct {
	*Task
	Host       Host
	Controller Controller
	// Spec, when set, is the action, whatever its name: one that is not ours.
	Spec *Spec
}

// Action runs one task on one host.
type Action func(ctx context.Context, r *Run) (Result, error)

// Failure is an error that fails the task with Msg as the result's msg: what
// ansible-core's plugins raise as AnsibleActionFail. Any other error fails it
// too, with "Task failed: " in front, as ansible-core's other errors do.
type Failure struct {
	Msg    string
	Result Result    // keys for the task's result; may be nil
	Cause  error     // what lies behind Msg, shown below it; may be nil
	Pos    value.Pos // what is to blame, zero when the task is
	// During says that it came up while another error was handled, which is not
	// shown: it is then never shown in one line with what it caused.
	During bool
	// Unhandled puts "Task failed: " before the result's msg, as for any other error.
	Unhandled bool
}

// Error returns the message.
func (f *Failure) Error() string { return f.Msg }

// Unwrap returns the cause.
func (f *Failure) Unwrap() error { return f.Cause }

// Fail makes a Failure.
func Fail(format string, args ...any) error { return &Failure{Msg: fmt.Sprintf(format, args...)} }

// Skip is an error that skips the task with Msg as the result's msg.
type Skip struct {
	Msg    string
	Result Result // keys for the task's result; may be nil
}

// Error returns the message.
func (s *Skip) Error() string { return s.Msg }

// skip ends the action as skipped.
func (r *Run) skip(msg string) (Result, error) {
	if r.Behavior.Has(compat.ActionsReturnSkips) {
		return value.DictOf("changed", false, "skipped", true, "msg", msg), nil
	}
	return nil, &Skip{Msg: msg}
}

// skippedInCheckMode is the result of an action that does nothing in check mode.
func (r *Run) skippedInCheckMode(msg string) (Result, error) {
	if r.Behavior.Has(compat.ActionsReturnSkips) {
		return r.skip(msg)
	}
	return value.DictOf("skipped", true), nil
}

// Unreachable is returned by Host calls when the host cannot be reached. The
// executor turns it into an unreachable host; reboot and wait_for_connection
// expect it.
type Unreachable struct{ Err error }

// Error returns the text that the unreachable result shows as msg.
func (u *Unreachable) Error() string { return u.Err.Error() }

// Unwrap returns the cause.
func (u *Unreachable) Unwrap() error { return u.Err }
