// Package vars finds the value of a variable for a task on a host. It holds the variables of the
// inventory and the play, the magic variables, and those that a run sets: facts, set_fact, registered
// results and include_vars. It also tracks which of them a managed host sent.
//
// The layers are shared dicts, in ansible-core's order of precedence. The first that
// has the name counts:
//
//	overlay      loop variables and the like, of this task on this host
//	magic        hostvars, groups, playbook_dir, ansible_play_hosts, ...
//	extra        -e
//	params       include and role parameters
//	set          set_fact and register
//	included     include_vars
//	task         vars of task, blocks and includes; vars of the task's role
//	roles        exported role vars; vars_files; play vars
//	facts        cleaned and injected
//	host         host_vars (playbook, inventory), the host's own
//	groups       by the precedence setting, deepest group first
//	defaults     of the task's role, then of the others
//	job          what a server says about its job, such as awx_job_id
//
// Looking a name up costs one probe per layer, whatever number of hosts and
// variables there is.
package vars

import (
	"slices"
	"sync"
	"sync/atomic"

	"volant/controller/project/config"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/yaml"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// Options are what a Store is made with.
type Options struct {
	Config    *config.Config
	Inventory *inventory.Inventory
	Dirs      *inventory.VarsDirs
	Files     *yaml.Files
	Engine    *template.Engine
	Sink      usererr.Sink
	Home      string // home directory of who runs the controller
	// Extra are the variables of -e; may be nil.
	Extra *value.Dict
	// Job are the variables that describe a server's job; may be nil.
	Job *value.Dict
	// Run are the magic variables that are the same everywhere: playbook
	// options, version, interpreter. May be nil.
	Run *value.Dict
	// Cache keeps facts between runs; nil keeps them in memory only.
	Cache Cache
	// CacheOnlyGathered keeps the facts of other tasks than setup out of Cache. In a plan they may be
	// wrong, and would alter what its apply does.
	CacheOnlyGathered bool
	// Basedir is the playbook's directory of an ad hoc run or before a play.
	Basedir string
	// BaseName is Basedir as messages have it where that is not its path.
	BaseName string
}

// Store holds the variables of a run. Lookups may come from many goroutines;
// changes from the coordinator alone.
type Store struct {
	opt             Options
	extra           *value.Dict
	quiet           bool   // what there is to be said of a file is left to the next reader
	merge           bool   // DEFAULT_HASH_BEHAVIOUR is merge
	inject          bool   // INJECT_FACTS_AS_VARS
	injectByDefault bool   // nobody set it
	varsRoot        string // PLAYBOOK_VARS_ROOT
	invMu           sync.RWMutex
	gen             atomic.Uint64 // of the inventory: host layers of an older one are stale
	hosts           sync.Map      // of *hostState by name: with a lock, hosts that read each other's variables wait in turns
	looked          sync.Map      // dicts looked through for reserved names, and places warned of
	taken           sync.Map      // reserved names that some dict sets
	anyTaken        atomic.Bool
	distrusted      table // names that callbacks set after they had seen text of a managed host
	// named: a managed host influenced the name of a host or group.
	named atomic.Bool

	factLayout atomic.Pointer[factLayout] // of the latest facts with new names

	versions changeCounts

	tracking
}

// New returns a Store.
func New(opt Options) *Store {
	s := &Store{opt: opt, extra: opt.Extra, inject: true}
	if s.extra == nil {
		s.extra = value.NewDict(0)
	}
	if opt.Config != nil {
		s.merge = opt.Config.String("DEFAULT_HASH_BEHAVIOUR") == "merge"
		s.varsRoot = opt.Config.String("PLAYBOOK_VARS_ROOT")
		s.inject = opt.Config.Bool("INJECT_FACTS_AS_VARS")
		s.injectByDefault = !opt.Config.IsSet("INJECT_FACTS_AS_VARS")
	}
	s.gen.Store(1)
	s.noteReserved(s.extra)
	return s
}

// Quiet returns a Store of the same inventory that reports no messages and has no facts, for looking
// ahead.
func (s *Store) Quiet() *Store {
	opt := s.opt
	opt.Sink, opt.Cache, opt.Dirs = usererr.Discard, nil, s.opt.Dirs.Quiet()
	q := New(opt)
	q.quiet = true
	return q
}

// WithoutPlugins is Quiet without the vars plugins in Python, which may be slow or have effects.
func (s *Store) WithoutPlugins() *Store {
	q := s.Quiet()
	q.opt.Dirs.DropPlugins()
	return q
}

// Inherit takes over the facts and variables that tasks set in an earlier Store, which must
// not be used again.
func (s *Store) Inherit(earlier *Store) {
	s.named.Store(earlier.named.Load())
	for name, v := range earlier.hosts.Range {
		h, _ := v.(*hostState)
		h.built.Store(nil)
		s.hosts.Store(name, h)
	}
}

// Extra are the variables of -e. They must not be changed while tasks run.
func (s *Store) Extra() *value.Dict { return s.extra }

// Change runs f with exclusive access to the inventory. The layers of every host are rebuilt
// afterward.
func (s *Store) Change(f func(inv *inventory.Inventory)) {
	s.invMu.Lock()
	defer s.invMu.Unlock()
	f(s.opt.Inventory)
	s.gen.Add(1)
}

// Distrust makes every variable of that name count as text of a managed host.
func (s *Store) Distrust(name string) {
	s.distrusted.set(name, nil, true)
	s.versions.of(name).Add(1)
}

// Renew discards the cached results of vars plugins.
func (s *Store) Renew() { s.opt.Dirs.Renew() }

// Inventory runs f while the inventory cannot change.
func (s *Store) Inventory(f func(inv *inventory.Inventory)) {
	s.invMu.RLock()
	defer s.invMu.RUnlock()
	f(s.opt.Inventory)
}

func (s *Store) host(name string) *hostState {
	v, ok := s.hosts.Load(name)
	if !ok {
		v, _ = s.hosts.LoadOrStore(name, &hostState{name: name})
	}
	h, _ := v.(*hostState)
	h.begin.Do(func() {
		h.facts.Store(noFacts)
		if s.opt.Cache != nil {
			if d := s.opt.Cache.Get(name); d != nil {
				h.facts.Store(newFactSet(d, nil, s.inject, s.opt.Sink))
			}
		}
	})
	return h
}

// table is a layer that changes, with a mark on each value.
type table struct {
	// lengths has a bit for the length of each name. Most look-ups find nothing, and need no lock.
	lengths atomic.Uint64

	mu    sync.RWMutex
	m     map[string]entry
	names []string
}

type entry struct {
	v      any
	marked bool
}

func (t *table) get(name string) (entry, bool) {
	if t.lengths.Load()&(1<<(len(name)%64)) == 0 {
		return entry{}, false
	}
	t.mu.RLock()
	e, ok := t.m[name]
	t.mu.RUnlock()
	return e, ok
}

func (t *table) set(name string, v any, marked bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.m == nil {
		t.m = map[string]entry{}
	}
	if _, ok := t.m[name]; !ok {
		t.names = append(t.names, name)
	}
	t.m[name] = entry{v, marked}
	t.lengths.Or(1 << (len(name) % 64))
}

func (t *table) list() []string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Clip(t.names)
}
