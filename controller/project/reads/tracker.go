// Package reads tracks the variables, groups, hosts, environment variables and secret stores that
// the tasks of each host read. A server uses that to tell which hosts a changed input affects.
//
// When in doubt, a read counts: one too many costs a check, and a missed one hides a change.
//
// The methods of a nil Tracker and of a nil Set track nothing.
package reads

import (
	"iter"
	"sync"
	"sync/atomic"
	"unicode/utf8"
)

// Kind is a kind of input.
type Kind int

// The kinds of inputs.
const (
	Variable Kind = iota
	Group
	Environment
	Peer
	// Store is a lookup that reads a secret from a store outside the project.
	Store
	kinds
)

// Everything is the name of all inputs of a kind.
const Everything = "*"

// GroupNames is the variable with the groups of a host. Whoever reads another host reads it too,
// since those groups decide which group_vars that host has.
const GroupNames = "group_names"

// OrderPrefix and the name of a group form the name of a Variable that stands for the order of its
// members. Its value for a member is the position in the group.
const OrderPrefix = "order of "

// groupNamesID follows the IDs of Everything, which are the kinds.
const groupNamesID = int(kinds)

// Hosts may choose the names that templates look up. Names beyond these bounds count as Everything.
const (
	maxNames      = 20_000
	maxNameLength = 256
)

// Input is something that a task can read.
type Input struct {
	Kind Kind
	Name string
}

// Options describe the inventory as its sources define it, and the run.
type Options struct {
	Hosts []string
	// Groups has the number of members of each group.
	Groups map[string]int
	// Check says that the run is in check mode.
	Check bool
	// SkippableTags select the tasks for Tracker.Skippable.
	SkippableTags []string
}

// Tracker has the reads of one run. It is safe for concurrent use.
type Tracker struct {
	opt    Options
	places map[string]int // in Options.Hosts

	ids    [kinds]sync.Map // index in inputs, by name
	mu     sync.Mutex      // guards inputs
	inputs []Input

	sets   atomic.Int64 // numbers them
	hosts  sync.Map     // *Set by name
	plays  sync.Map     // *Set by key
	stored sync.Map     // *Set by variable or include: what the tasks that set it have read

	members  sync.Map // the names of the hosts of all plays
	machines sync.Map // by host

	common    *Set // counts for all hosts
	regrouped *Set // decided on the members of groups during the run
	regroups  atomic.Bool

	skippable         *Set     // of the tasks with Options.SkippableTags
	storedBySkippable sync.Map // their Task.Stores

	definitions sync.Map // see DefineHandler
	handlers    sync.Map // see handlersOf
	computed    sync.Map // as stored, but only of the tasks with Task.Computes, and in every run
}

// New returns a Tracker.
func New(opt Options) *Tracker {
	t := &Tracker{opt: opt, places: make(map[string]int, len(opt.Hosts))}
	for i, name := range opt.Hosts {
		t.places[name] = i
	}
	for kind := range kinds {
		t.id(kind, Everything)
	}
	t.id(Variable, GroupNames)
	t.common, t.regrouped = t.newSet(""), t.newSet("")
	t.skippable = t.newSet("")
	return t
}

// HasGroup reports whether the inventory's sources define a group.
func (t *Tracker) HasGroup(name string) bool {
	if t == nil {
		return false
	}
	_, ok := t.opt.Groups[name]
	return ok
}

// id returns the number of an input.
func (t *Tracker) id(kind Kind, name string) int {
	known, ok := t.ids[kind].Load(name)
	if !ok {
		known = t.newID(kind, name)
	}
	id, _ := known.(int)
	return id
}

func (t *Tracker) newID(kind Kind, name string) any {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.inputs) >= maxNames || len(name) > maxNameLength || !utf8.ValidString(name) {
		return int(kind)
	}
	id, known := t.ids[kind].LoadOrStore(name, len(t.inputs))
	if !known {
		t.inputs = append(t.inputs, Input{kind, name})
	}
	return id
}

// known returns the inputs so far, by ID.
func (t *Tracker) known() []Input {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.inputs
}

func (t *Tracker) newSet(host string) *Set {
	return &Set{tracker: t, number: t.sets.Add(1), host: host}
}

// setIn returns the Set that m has for a key, and adds one if there is none.
func (t *Tracker) setIn(m *sync.Map, key any, host string) *Set {
	v, ok := m.Load(key)
	if !ok {
		v, _ = m.LoadOrStore(key, t.newSet(host))
	}
	s, _ := v.(*Set)
	return s
}

// Host returns the reads of a host. Those of "" count for all hosts.
func (t *Tracker) Host(name string) *Set {
	switch {
	case t == nil:
		return nil
	case name == "":
		return t.common
	}
	return t.setIn(&t.hosts, name, name)
}

// Play returns what is read for a play as a whole. key must be comparable.
func (t *Tracker) Play(key any) *Set {
	if t == nil {
		return nil
	}
	return t.setIn(&t.plays, key, "")
}

// Join makes hosts part of the run, and readers of what has been read for their play so far.
func (t *Tracker) Join(play *Set, hosts []string) {
	if t == nil {
		return
	}
	for _, name := range hosts {
		t.members.Store(name, true)
		t.Host(name).inherit(play)
	}
}

// Machine notes the machine ID that a host has reported. A host that reports several has none.
func (t *Tracker) Machine(host, id string) {
	if t == nil || id == "" {
		return
	}
	if earlier, known := t.machines.LoadOrStore(host, id); known && earlier != id {
		t.machines.Store(host, "")
	}
}

// Result is what one host has read.
type Result struct {
	Place   int // in Options.Hosts
	Machine string
	// Inputs includes the peers that are not in Options.Hosts.
	Inputs []Input
	// ByHandler is what the tasks with Task.Handler have read, by their descriptions.
	ByHandler map[string][]Input
	// OnlyFailed is what only tasks with Task.Failed have read.
	OnlyFailed []Input
	// Peers are places in Options.Hosts.
	Peers iter.Seq[int]
}

// Results returns the reads of the hosts of the run, in the order of Options.Hosts. Call it after
// the tasks have ended.
func (t *Tracker) Results() iter.Seq[Result] {
	return func(yield func(Result) bool) {
		for place, name := range t.opt.Hosts {
			if _, member := t.members.Load(name); !member {
				continue
			}
			all := t.newSet(name)
			all.inherit(t.Host(name))
			all.inherit(t.common)
			inputs := t.known()
			read := all.read.without(&all.unevaluated, inputs)
			read.peers.remove(place)
			result := Result{Place: place, Peers: read.peers.all()}
			for id := range read.names.all() {
				result.Inputs = append(result.Inputs, inputs[id])
			}
			for id := range t.Host(name).onlyFailed.all() {
				result.OnlyFailed = append(result.OnlyFailed, inputs[id])
			}
			result.ByHandler = t.readByHandlers(name)
			machine, _ := t.machines.Load(name)
			result.Machine, _ = machine.(string)
			if !yield(result) {
				return
			}
		}
	}
}
