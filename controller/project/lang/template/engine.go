// Package template implements what ansible-core adds to Jinja: its filters, tests and lookups,
// variables that are templates themselves, conditionals and `omit`.
//
// Only a *value.Template is ever rendered; every other string is data. An
// Engine serves a run; a Scope is one task on one host and renders for it.
//
// Errors are *usererr.Error chains with ansible-core's texts; Class names ansible-core's
// exception.
package template

import (
	"context"
	"iter"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"volant/controller/project/compat"
	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/vault"
	"volant/controller/project/secrecy"
	"volant/controller/project/usererr"
	"volant/internal/masking"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// Vars are the variables of one host for one task, unrendered: values may hold
// *value.Template and *value.Vault at any depth. Nothing reached through Vars
// is changed by rendering.
type Vars interface {
	// Lookup returns the variable called name. marked says that it came from
	// a managed host.
	Lookup(name string) (v any, marked, ok bool)
	// Names iterates over the names of all variables, once each, in a stable
	// order.
	Names() iter.Seq[string]
}

// Hosts gives templates `hostvars`. A host's variables are rendered in that
// host's own scope.
type Hosts interface {
	// HostVars returns the variables of a host of the inventory; nil where it has
	// no such host. The error is why they cannot be read.
	HostVars(host string) (Vars, error)
	// Known reports whether HostVars has the host. The implicit localhost is
	// one that Hosts does not list.
	Known(host string) bool
	// Hosts lists the inventory's hosts in its order.
	Hosts() []string
	// Match resolves a host pattern, for the inventory_hostnames lookup.
	Match(pattern string) ([]string, error)
}

// Settings gives the values of configuration settings to the config lookup.
type Settings interface {
	// Setting returns a setting's value and where it came from, for the task
	// that l belongs to; plugin type and name are empty for the global ones.
	// ok is false for unknown names.
	Setting(l *LookupCall, name, pluginType, pluginName string) (v any, origin string, ok bool, err error)
}

// Options are what an Engine is made with. The zero Options work: no secrets,
// no settings, messages dropped.
type Options struct {
	// Behavior is the ansible-core version whose filters, tests and lookups are reproduced.
	Behavior compat.Behavior
	// Vault decrypts files; nil refuses encrypted ones.
	Vault *vault.Vault
	// Sink takes warnings and deprecations; nil drops them.
	Sink usererr.Sink
	// LaxUTF8 lets from_json return strings that cannot be encoded as UTF-8.
	LaxUTF8 bool
	// Settings answers the config lookup; may be nil.
	Settings Settings
	// Plugins resolves a project's and its collections' own filters, tests and
	// globals; it is asked for names that are not built in. May be nil.
	Plugins jinja.Table
	// Lookups resolves a project's own lookups likewise. May be nil.
	Lookups func(name string) (*Lookup, bool)
	// Overrides reports whether the project replaces a built-in filter, test or lookup. May be nil.
	Overrides func(kind, name string) bool
	// Masker gets the secrets that filters and lookups register or read; may be nil.
	Masker *masking.Masker
	// Secrets gives a Reader to each scope that has none; may be nil.
	Secrets *secrecy.Tracker
	// Read is called for each file that templates and lookups read. May be nil.
	Read func(path string, digest func() [32]byte)
	// Acted is told that a lookup ran which may have changed something, such as one that
	// runs a program. May be nil.
	Acted func()
	// Withheld, unless nil, keeps plugins from running that act or read secrets. It is notified of each
	// call, whose result is undefined.
	Withheld func(plugin string)
	// Now is the clock; nil is time.Now.
	Now func() time.Time
	// Dir is the working directory, which relative paths begin at.
	Dir string
	// Stderr takes what commands of lookups write to standard error; nil drops it.
	Stderr *os.File
	// Environ is the environment of commands that lookups run; nil is our own.
	Environ []string
	// Getenv is the environment lookups see; nil is os.LookupEnv.
	Getenv func(name string) (string, bool)
	// AllowBrokenConditionals is the setting of that name.
	AllowBrokenConditionals bool
	// StrictOldConditionals requires a boolean also without compat.ConditionsNeedBoolean.
	StrictOldConditionals bool
	// Jinja2Native, StringTypeFilters and NullRepresentation are the settings of those names.
	// They count only without compat.ResultsKeepTypes.
	Jinja2Native       bool
	StringTypeFilters  []string
	NullRepresentation any
	// NoEmbeddedTemplates turns ALLOW_EMBEDDED_TEMPLATES off.
	NoEmbeddedTemplates bool
	// UntrustedTemplates is what reading data that looks like a template gives: "warning", "error", or nothing.
	UntrustedTemplates string
	// ManagedString is DEFAULT_MANAGED_STR; "" is its default.
	ManagedString string
	// NoCache makes every variable volatile, and compiles template files at each use.
	NoCache bool
	// Limits bound one render; zero fields mean jinja's defaults.
	Limits jinja.Limits
}

// Engine is the templating of one run. It is safe for concurrent use.
type Engine struct {
	opt      Options
	table    *table
	files    sync.Map // fileKey -> *fileProgram: template files, by content
	contents fileCache
	// plugins counts the calls of PluginsChanged.
	plugins atomic.Uint64
	peers   atomic.Pointer[peerTable] // the latest

	deprecated deprecatedValues
}

// PluginsChanged has templates compiled again, since their filters and tests may now be others.
func (e *Engine) PluginsChanged() { e.plugins.Add(1) }

// New returns an Engine.
func New(opt Options) *Engine {
	if opt.Sink == nil {
		opt.Sink = usererr.Discard
	}
	if opt.Now == nil {
		opt.Now = time.Now
	}
	if opt.Getenv == nil {
		opt.Getenv = os.LookupEnv
	}
	if opt.ManagedString == "" {
		opt.ManagedString = "Ansible managed"
	}
	e := &Engine{opt: opt}
	e.table = &table{project: opt.Plugins, overrides: opt.Overrides, behavior: opt.Behavior, stringFilters: opt.StringTypeFilters}
	return e
}

// ScopeOptions say where a scope is.
type ScopeOptions struct {
	// SearchPath lists the directories files are looked for in, most specific
	// first: role, task file's directory, playbook's directory
	// (ansible_search_path).
	SearchPath []string
	// Basedir is the playbook's directory (or the working directory).
	Basedir string
	// BaseName is Basedir as messages have it where that is not its path.
	BaseName string
	// RolePath is the directory of the task's role, or "".
	RolePath string
	// Subdir is what the task's action reads from ("templates"); "" is "files".
	Subdir string
	// Detached says that programs which lookups run have no standard error, as in
	// ansible-core's workers, which do its tasks.
	Detached bool
	// Hosts gives `hostvars`; may be nil.
	Hosts Hosts
	// Fleet, unless nil, is Hosts, and lets scopes share the results that are equal for them.
	Fleet Fleet
	// Fetched reports whether a path is where a file of the host's own was
	// filed, which the host may name; may be nil.
	Fetched func(path string) bool
	// Sink takes the warnings and deprecations of this scope; nil is the
	// Engine's.
	Sink usererr.Sink
	// Trust names variables whose text the operator trusts here, whoever sent it.
	Trust []string
	// Source says where a variable that a managed host sent came from, in words that follow its name;
	// "" if that is unknown. May be nil.
	Source func(variable string) string
	// Reads is notified of each variable that is read: of another host, or of the scope's own if host
	// is "". A fact has the prefix ansible_. May be nil.
	Reads func(host, name string)
	// Values is notified of the values that templates read. May be nil.
	Values ValueWatcher
	// Texts is notified of the source of each variable and file that is rendered. May be nil.
	Texts func(text string)
	// Relevance lets a scope with both Reads and Values share results. May be nil.
	Relevance Relevance
	// Vaults is notified of what may come from a vault. May be nil.
	Vaults VaultWatcher
	// Inputs is notified of the groups and environment variables that are read. May be nil.
	Inputs Inputs
	// Secrets follows the secrets that templates read and transform. It is nil outside of a task.
	Secrets *secrecy.Reader
}

// Scope renders for one task on one host. It is used by one goroutine at a
// time and is cheap to make. Variables that are templates are rendered once,
// unless they are volatile.
// Everything it runs ends with the context it was made with.
type Scope struct {
	e    *Engine
	ctx  context.Context //nolint:containedctx // a scope lives as long as one task
	vars Vars
	opt  *ScopeOptions // shared with the scopes of other hosts

	done    map[templateKey]*rendered
	state   *scopeState
	ofHost  bool   // it is read through hostvars, and has no hostvars itself
	host    string // whose variables hostvars reads in it; "" for the task's own
	secrets map[*value.Vault]any
	origins map[textID]origin
	// mark says that the render in progress read what a managed host sent.
	mark bool
	// source is the last variable that was read of what a managed host sent.
	source string
	// saw says that a finished render read such data.
	saw     bool
	depth   int
	at      value.Pos  // of the template being rendered
	replace *replacing // nil: what is undefined fails
	// inFile says that the scope renders a template file, which ignores jinja2_native.
	inFile bool
}

// Scope returns a scope over vars.
func (e *Engine) Scope(ctx context.Context, vars Vars, opt ScopeOptions) *Scope {
	all := &struct { // one allocation
		scope Scope
		opt   ScopeOptions
		state scopeState
	}{opt: opt}
	all.scope = Scope{e: e, ctx: ctx, vars: vars, opt: &all.opt, state: &all.state}
	all.state.stopwatch = stopwatch.From(ctx)
	if opt.Secrets == nil && e.opt.Secrets != nil {
		all.opt.Secrets, all.state.ofNoTask = new(e.opt.Secrets.Reader()), true
	}
	return &all.scope
}

// scopeState is what a scope shares with those that it makes.
type scopeState struct {
	others                         map[string]*Scope // scopes of hosts, for hostvars
	missedHostvars, nestedHostvars bool              // see orNested
	// volatile counts the calls that may give another value next time: random numbers,
	// the time, and lookups that do more than read.
	volatile int
	// epoch counts the outermost templates. A volatile value is kept within one.
	epoch int
	// guard is not nil while text is rendered that will be evaluated; see operatorText.
	guard *sourceGuard
	// selectsGroup is set for the look-up that ResolveGroups makes.
	selectsGroup bool
	// ofNoTask says that ScopeOptions.Secrets is the scope's own.
	ofNoTask bool
	// tooDeep counts up to maxTooDeep.
	tooDeep uint8
	// recorder is not nil in a scope that evaluates a part for several hosts.
	recorder *recorder
	// peers is the table that the scope used last, or nil.
	peers *peerTable

	stopwatch *stopwatch.Watch // nil without --profile
}
