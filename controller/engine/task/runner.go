package task

import (
	"context"
	"log/slog"
	"sync"

	"volant/actions"
	"volant/controller/change"
	"volant/controller/change/lockout"
	"volant/controller/change/plan"
	"volant/controller/engine/ahead"
	"volant/controller/engine/updatecheck"
	"volant/controller/engine/watch"
	"volant/controller/link/fleet"
	"volant/controller/link/lease"
	"volant/controller/link/reach"
	"volant/controller/project/compat"
	"volant/controller/project/config"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/project/lang/yaml"
	"volant/controller/project/union"
	"volant/controller/report/events"
	"volant/internal/jobenv"
	"volant/internal/masking"
	"volant/internal/py/value"
	"volant/wire"
)

// Shared is the state of a run that its tasks share.
type Shared struct {
	// Behavior is the ansible-core version that the engine reproduces.
	Behavior compat.Behavior
	// CoreVersion is the installed ansible-core, which modules come from; empty if there is none.
	CoreVersion string

	Config    *config.Config
	Store     *vars.Store
	Engine    *template.Engine
	Loader    *playbook.Loader
	Names     *compile.Catalog
	Files     *yaml.Files
	Bus       *events.Bus
	Transport Transports
	Fallbacks Fallbacks    // may be nil
	Ahead     *ahead.Run   // nil: nothing is read ahead
	Lease     *lease.Lease // nil: the run needs none
	// Actions finds an action that is not ours by its full name. May be nil.
	Actions func(resolved string) (actions.Spec, bool)
	// Internal, unless nil, is the action of every task, whatever its name. It never runs in ansible-core.
	Internal actions.Action
	// Elsewhere runs tasks on hosts whose connection plugin is not ours. May be nil.
	Elsewhere func(e *actions.Elsewhere) actions.Spec
	Modules   Modules // nil: no Python modules and no natives of ansible.builtin
	Login     reach.Login
	Becomes   []string // the become methods there are; nil for any
	Log       *slog.Logger
	// Disconnect closes the connections that Elsewhere keeps open to a host. May be nil.
	Disconnect func(ctx context.Context, host string)
	// PluginTask gives the Python plugins of one task on one host a state of their own. May be nil.
	PluginTask func(ctx context.Context) (task context.Context, end func())
	// BecomePlugins has the become methods in Python; may be nil.
	BecomePlugins reach.BecomePlugins
	// StandInPython returns the interpreter of the implicit localhost if it stands in for that of
	// ansible-core, and then that one too. May be nil.
	StandInPython func() (standIn, core string)
	// ConnectionPlugins finds the connection plugins in Python; may be nil.
	ConnectionPlugins reach.ConnectionPlugins
	// Masker has the secrets of the run, and gets those of hosts and actions; may be nil.
	Masker *masking.Masker
	// Explain asks hosts who changed what check mode would change back.
	Explain bool
	// Inputs, unless nil, has outcomes carry their Input.
	Inputs *Inputs
	// Changes, unless nil, asks agents for undo data and records what tasks change.
	Changes *change.Tracker
	// Managed, unless nil, collects the resources that tasks manage.
	Managed *watch.Tracker
	// Updates, unless nil, learns how hosts were reached.
	Updates *updatecheck.Collector
	// Plan, unless nil, sees each item, to make a plan or to hold the run to one.
	Plan plan.Hook
	// Hold, unless nil, holds the run to a plan, and needs Plan. In a check run it only learns of the items and hosts.
	Hold *plan.Hold
	// Packages, unless nil, previews or fixes the versions of packages.
	Packages *Packages
	// Compare, unless nil, makes this a run of volant compare, and gets the record of each task on each host.
	Compare func(record *value.Dict)
	// CompareReadOnly lets such a run execute the commands that are known to only read.
	CompareReadOnly bool
	// CompareValues sees the values that the tasks of such a run read. It may be nil.
	CompareValues template.ValueWatcher
	// FindOffline makes Runner.Offline work.
	FindOffline bool
	// GuardRunOnce stops the run at a task with run_once that would change something. It excludes Hold.
	GuardRunOnce bool
	// RollsBack selects the message of GuardRunOnce.
	RollsBack bool
	// Partial is GuardRunOnce for the tasks with HostTask.SpansRuns; "" for most runs.
	Partial jobenv.PartialKind
	// Lockout arms hosts for --revert-on-lockout and reports earlier reverts; may be nil.
	Lockout *lockout.Keeper
	// Warn prints a warning at once, not with the result of a task; may be nil.
	Warn func(text string)
	// Read is notified of the controller's files that actions read; may be nil.
	Read func(path string, digest func() [32]byte)

	Check, Diff bool
	Verbosity   int
	// Keys asks on the terminal key by key, as actions.Controller.Prompt; nil when
	// there is none.
	Keys    func(ctx context.Context, text string, keys actions.Keys) (typed string, interactive bool, err error)
	Home    string // home directory of who runs the controller
	TmpDir  string // the setting local_tmp
	Excerpt string // shown as the source of tasks that are in no file (ad hoc)
}

// Transport carries sub-tasks to one host; fleet.Link is one.
type Transport interface {
	// Run runs one sub-task, see fleet.Link.
	Run(ctx context.Context, r *fleet.Request) (*fleet.Answer, error)
}

// Transports makes connections. It is safe for concurrent use.
type Transports interface {
	// Local is the session of the controller's own machine.
	Local(ctx context.Context) (Transport, error)
	// Remote links to a host over the network.
	Remote(ctx context.Context, t fleet.Target) (Transport, error)
	// Reset makes the next Remote for the host log in again; see fleet.Fleet.Reset.
	Reset(ctx context.Context, t fleet.Target)
}

// Modules resolves module names; *union.Union is one.
type Modules interface {
	// Resolve finds the module that name means in scope.
	Resolve(name string, scope union.Scope) (*union.Module, error)
	// Has reports whether a file stands for the name.
	Has(name string, scope union.Scope) bool
	// Python says what m needs on the Python path.
	Python(m *union.Module) (*wire.Python, error)
	fleet.Opener
}

// Journal remembers what a task did on a host, so that a run that is interrupted can be resumed.
// Package resume has one.
type Journal interface {
	// Send runs a sub-task with run, unless its answer is known from before.
	Send(ctx context.Context, req *fleet.Request, run func(context.Context, *fleet.Request) (*fleet.Answer, error)) (*fleet.Answer, error)
	// Start notes that a task is about to run without an agent. It reports false if the task may
	// have changed the host before the run was resumed.
	Start(id wire.TaskID, module string, check bool) bool
	// Item is what the item of a loop ended with before, nil when that is not known.
	// i counts from 0; name is the loop variable's.
	Item(i int, name string, item any) (*Outcome, error)
	// Keep notes what the task ended with, or an item of its loop, counted from 1.
	Keep(o *Outcome, item int)
}

// Runner runs the tasks of a run. It is safe for use by several goroutines.
type Runner struct {
	connected     sync.Map // the hosts that the run has connected to, with FindOffline
	opt           Shared
	reach         reach.Settings
	moduleOptions moduleOptionsCache
	hashes        fileHashes // of controller files
	registered    sync.Map   // names of registered variables -> *playbook.Task that set them last
	loginKeywords sync.Map   // names of armed hosts -> reach.Keywords of their last sub-task
	identities    sync.Map   // *playbook.Task -> plan.Identity
	warned        sync.Map   // the formats that warnOnce has printed
	closedDirs    hostPaths  // that other users could not enter after the tasks of a check run
	markedFiles   hostPaths  // see item.noteMarkedFile
	suggestions   suggestions
	pipes         pipes
	noFastPaths   bool
	strictCheck   bool
	readOnlyCheck bool // it is a check run of the server, or has strictCheck
}

// NewRunner returns the Runner of a run.
func NewRunner(opt Shared) *Runner {
	return &Runner{
		opt: opt,
		reach: reach.Settings{
			Login: opt.Login, Config: opt.Config, Becomes: opt.Becomes, BecomePlugins: opt.BecomePlugins, Check: opt.Check,
			Log: opt.Log, Secret: opt.Masker.DiscoverPassword, CoreVersion: opt.CoreVersion, ConnectionPlugins: opt.ConnectionPlugins,
		},

		noFastPaths: opt.Config != nil && !opt.Config.Bool("VOLANT_FAST_PATHS"),
		strictCheck: opt.Check && opt.Config != nil && opt.Config.Bool("VOLANT_STRICT_CHECK"),

		readOnlyCheck: opt.Check && opt.Config != nil && (opt.Config.ReadOnlyCheck() || opt.Config.Bool("VOLANT_STRICT_CHECK")),
	}
}

// HostNamed returns the inventory name of a delegate. Only localhost has several names: a host's
// address does not name it.
func (r *Runner) HostNamed(name string) string {
	out := name
	r.opt.Store.Inventory(func(inv *inventory.Inventory) {
		if h := inv.Seen(name); h != nil {
			out = h.Name
		}
	})
	return out
}

// Report tells the operator something that is about no host in particular.
func (r *Runner) Report() events.Reporter { return events.Reporter{To: r.opt.Bus} }

// Prepare prepares a task on a host; shown is what callbacks know of it.
func (r *Runner) Prepare(p *playbook.Play, v *vars.Play, s *compile.Step, host string, shown *events.Task, emit func(events.Event)) *HostTask {
	for _, name := range s.Task.RegisteredNames() {
		if known, _ := r.registered.Load(name); known != s.Task {
			r.registered.Store(name, s.Task)
		}
	}
	return &HostTask{
		runner: r, play: p, playVars: v, Host: host, Step: s, Task: s.Task, Shown: shown, emit: emit,
		search: s.Task.SearchPathFrom(p.Dir),
	}
}
