package playbook

import (
	"errors"

	"volant/controller/project/compat"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// Files reads YAML and JSON files of the project, decrypted, with positions.
// Errors are *usererr.Error in ansible-core's words.
type Files interface {
	LoadFile(path string) (v any, encrypted bool, err error)
}

// Renderer renders the few values that must be known at load time. play and
// task give the scope: extra variables, the play's vars and vars_files, role
// defaults and vars; no inventory variables or facts. Either may be nil. vars
// (of an import_playbook statement) come below the extra variables and may be
// nil.
type Renderer interface {
	Render(play *Play, task *Task, vars *value.Dict, v any) (any, error)
	// RenderName renders the name of a task for the warnings alone that what is
	// undefined in it gives.
	RenderName(play *Play, task *Task, name any) error
}

// Plugins answers what names mean. Names are as written; collections is the
// search list of the task, may be empty.
type Plugins interface {
	// Action resolves the name of a module or action plugin to its full name.
	// ok is false when nothing of that name is installed. A redirect or
	// removal that ansible-core refuses is an error.
	Action(name string, collections []string) (resolved string, ok bool, err error)
	// Deprecations returns those of the names that routing passes on the way to an action.
	Deprecations(name string, collections []string) []usererr.Deprecation
	// AddDir makes the plugin directories (library, ...) below dir known: that
	// of a playbook or of a role.
	AddDir(dir string)
	// Lookup reports whether a lookup plugin of that name exists (with_X).
	Lookup(name string) bool
	// RolePath finds a collection role: "ns.coll.role", or a plain name in one
	// of the collections.
	RolePath(name string, collections []string) (role, path, collection string, ok bool)
	// PlaybookPath finds a collection playbook "ns.coll.name".
	PlaybookPath(name string) (path, collection string, ok bool)
	// CollectionOf names the collection that a file belongs to, or "".
	CollectionOf(path string) string
	// ActionGroup returns the members of a module_defaults group by full name
	// (ansible.builtin.x when plain): action names and groups it extends.
	ActionGroup(group string) (actions, extends []string, ok bool)
}

// Config are the settings that loading depends on.
type Config struct {
	RolesPath             []string // DEFAULT_ROLES_PATH, absolute
	PrivateRoleVars       *bool    // DEFAULT_PRIVATE_ROLE_VARS, nil when default
	InvalidTaskAttrFailed bool     // INVALID_TASK_ATTRIBUTE_FAILED
	Extensions            []string // YAML_FILENAME_EXTENSIONS, nil when default
	// PlayDefaults are the keywords of a play that does not set them.
	PlayDefaults Keywords
	// Combine joins variables by the hash_behaviour setting; nil replaces.
	Combine func(a, b *value.Dict) *value.Dict
	// Derived is told of variables that were copied from others, of which later ones win. May be nil.
	Derived func(out *value.Dict, from ...*value.Dict)
}

func (c *Config) derived(out, from *value.Dict, over ...*value.Dict) {
	if c.Derived != nil {
		c.Derived(out, append([]*value.Dict{from}, over...)...)
	}
}

// Loader reads playbooks, roles and task files. It is used by one goroutine at
// a time.
type Loader struct {
	Dir     string                           // the working directory, which names of playbooks are relative to
	Home    string                           // what ~ stands for in paths
	Getenv  func(name string) (string, bool) // for $NAME in paths; nil: nothing is set
	Files   Files
	Render  Renderer
	Plugins Plugins
	Sink    usererr.Sink // warnings; nil drops them
	Config  Config
	// Behavior is the ansible-core version whose rules apply.
	Behavior compat.Behavior
	// Hosts is told of the host patterns of each play that Finish is called
	// for, unless they are templates: there ansible-core matches them first,
	// and warns. May be nil.
	Hosts func(patterns []string) error
	// Variables is told of a play once, when ansible-core first gathers its
	// variables, and warns of them. May be nil.
	Variables func(p *Play) error
	// MayLeaveCheckMode is called for each check_mode keyword that is not literally true, and for each
	// dynamic include, whose tasks are not known yet. May be nil.
	MayLeaveCheckMode func()
	// MissingRole is told of a role that is not found, which then counts as empty. If it is nil, as
	// in a run, such a role is an error.
	MissingRole func(name string, pos value.Pos)
	// LocateErrors gives an error without a position that of the import or role entry that led to
	// it. A run does not set it, because ansible-core shows no position there.
	LocateErrors bool

	play              *Play  // being loaded
	basedir           string // what relative paths start from now
	defaultCollection string
	nextID            uint64
	depth             int      // of static imports and dependencies inside each other
	quiet             bool     // what there is to be said of files is left for later
	loading           []string // directories of the roles being loaded, each a dependency of the one before
}

// NewID returns an identity for a task that is made rather than loaded.
func (l *Loader) NewID() uint64 { return l.id() }

// StartIDsAfter keeps the identities of a new loader apart from those of another in the same run.
func (l *Loader) StartIDsAfter(id uint64) { l.nextID = id }

// Quiet returns a loader that shows no warnings, to look ahead with.
func (l *Loader) Quiet() *Loader {
	c := *l
	c.Sink, c.Hosts, c.Variables, c.quiet = nil, nil, nil, true
	if p, ok := l.Plugins.(interface{ Silent() Plugins }); ok {
		c.Plugins = p.Silent()
	}
	if r, ok := l.Render.(interface{ Silent() Renderer }); ok {
		c.Render = r.Silent()
	}
	return &c
}

// located returns err, at pos if LocateErrors is set and it has no position.
func (l *Loader) located(err error, pos value.Pos) error {
	if err == nil || !l.LocateErrors {
		return err
	}
	for link := err; link != nil; link = errors.Unwrap(link) {
		if e, ok := link.(*usererr.Error); ok && !e.Pos.IsZero() { //nolint:errorlint // every link is looked at
			return err
		}
	}
	e, ok := err.(*usererr.Error) //nolint:errorlint // the outermost link only
	if !ok {
		return err
	}
	copied := *e
	copied.Pos = pos
	return &copied
}

// file loads a file of the project.
func (l *Loader) file(path string) (v any, encrypted bool, err error) {
	if q, ok := l.Files.(interface {
		LoadQuietly(path string) (v any, encrypted bool, err error)
	}); ok && l.quiet {
		return q.LoadQuietly(path)
	}
	return l.Files.LoadFile(path)
}
