package template

import (
	"math"
	"sync"
	"sync/atomic"

	"volant/controller/project/lang/jinja"
	"volant/controller/project/secrecy"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// A part of a template that goes through all hosts would take time with the square of the hosts.
// So it is evaluated once, in a scope that records what it reads, and other hosts use that outcome
// while they would read the same.

const (
	// maxOutcomes is how many outcomes a part keeps, such as one for each data center.
	maxOutcomes = 8
	// firstRecording is the use of a part at which it is first recorded. A template that is
	// compiled for each host never gets there.
	firstRecording = 2
	// backoff is the factor by which the pause grows after each useless recording.
	backoff = 8
)

// Fleet is Hosts whose changes can be detected.
type Fleet interface {
	Hosts
	// Identity is comparable. Scopes share outcomes only if it is equal.
	Identity() any
	// Version increases after hostvars may have changed in a variable of that name, on any host.
	// That of "" increases after the inventory or any facts have changed.
	Version(name string) uint64
	// Implicit reports whether a host is the implicit localhost, whose name depends on the task.
	Implicit(host string) bool
	// Fork returns the same hosts, whose reads count only for those who Adopt it. It implements
	// Inputs if the receiver does.
	Fork() Fleet
	// Adopt makes what was read from a fork count as read here.
	Adopt(fork Fleet)
	// NoteHost counts as a call of HostVars.
	NoteHost(host string)
	// NoteVariable counts as a lookup in the result of HostVars.
	NoteVariable(host, name string, defined bool)
}

// StableVars is implemented by Vars whose values can be compared by identity.
type StableVars interface {
	// Stable reports whether looking up a variable runs no other code, and whether its value is
	// only ever replaced as a whole.
	Stable(name string) bool
}

// IsScalar reports whether v is plain data that cannot change in place.
func IsScalar(v any) bool {
	switch v.(type) {
	case nil, bool, int64, float64, string:
		return true
	}
	return false
}

// Stable implements StableVars.
func (l layered) Stable(name string) bool {
	if v, ok := l.top.Get(name); ok {
		return IsScalar(v)
	}
	return isStable(l.Vars, name)
}

func isStable(vars Vars, name string) bool {
	stable, ok := vars.(StableVars)
	return ok && stable.Stable(name)
}

// sharedPart is the state of a jinja.Part.
type sharedPart struct {
	outcomes atomic.Pointer[[]*sharedOutcome] // the newest first
	uses     atomic.Int64
	resumeAt atomic.Int64 // the use before which nothing is recorded
	unused   atomic.Int64 // the recordings since an outcome was last reused

	recording sync.Mutex // other hosts wait for the outcome instead of computing it too
	pause     int64      // the uses between useless recordings; guarded by recording
}

// sharedOutcome is the outcome of a part, with all that it depends on.
type sharedOutcome struct {
	*jinja.Outcome
	key       shareKey
	variables []variableRead    // of the task's own host, in the order in which they were read
	versions  map[string]uint64 // of the variables that were read through hostvars
	fleet     Fleet

	// These are the effects on the scope.
	deprecations   []usererr.Deprecation
	source         string
	missedHostvars bool
	secrets        *secrecy.Reader // may be nil
	trace          *trace          // nil unless key.traced
}

// shareKey is the state of a scope on which an outcome depends.
type shareKey struct {
	situation jinja.Situation
	fleet     any
	plugins   uint64
	at        value.Pos
	depth     int
	inFile    bool
	traced    bool
}

// variableRead is the result of looking up a variable.
type variableRead struct {
	name                      string
	value                     any
	marked, defined, injected bool
}

func readVariable(vars Vars, name string) variableRead {
	r := variableRead{name: name}
	r.value, r.marked, r.defined = vars.Lookup(name)
	r.injected = isInjected(vars, name)
	return r
}

func isInjected(vars Vars, name string) bool {
	facts, ok := vars.(InjectedFacts)
	return ok && facts.InjectedByDefault(name)
}

// holdsFor reports whether vars give the same result.
func (r variableRead) holdsFor(vars Vars) bool {
	if !isStable(vars, r.name) {
		return false
	}
	now := readVariable(vars, r.name)
	sameOrigin := now.marked == r.marked && now.defined == r.defined && now.injected == r.injected
	return sameOrigin && identical(r.value, now.value)
}

// identical reports whether a and b are one value. Equal texts can differ in trust and origin.
func identical(a, b any) bool {
	switch a := a.(type) {
	case nil, bool, int64, *value.Template, *value.List, *value.Dict:
		return a == b
	case float64:
		number, ok := b.(float64)
		return ok && math.Float64bits(a) == math.Float64bits(number)
	case string:
		text, ok := b.(string)
		return ok && identity(a) == identity(text)
	}
	return false
}

// sharer implements jinja.Sharer for a scope.
type sharer struct{ *Scope }

// enabled reports whether the scope may use shared outcomes.
func (s sharer) enabled() bool {
	watched := s.opt.Reads != nil || s.opt.Values != nil
	untraceable := watched && s.opt.Relevance == nil
	observed := untraceable || s.opt.Vaults != nil || s.state.guard != nil || s.e.watching()
	ownRules := s.replace != nil || len(s.opt.Trust) > 0 || s.state.nestedHostvars || s.host != ""
	return !s.e.opt.NoCache && !observed && !ownRules
}

// Share implements jinja.Sharer.
func (s sharer) Share(p *jinja.Part, at jinja.Situation) *jinja.Outcome {
	if !s.enabled() {
		return nil
	}
	if p.State.Load() == nil {
		p.State.CompareAndSwap(nil, &sharedPart{})
	}
	part, _ := p.State.Load().(*sharedPart)
	use := part.uses.Add(1)
	mayRecord := use >= max(firstRecording, part.resumeAt.Load())
	if !mayRecord && part.outcomes.Load() == nil {
		return nil
	}

	key := shareKey{situation: at, fleet: s.opt.Fleet.Identity(), plugins: s.e.plugins.Load(), at: s.at, depth: s.depth, inFile: s.inFile}
	key.traced = s.opt.Relevance != nil
	o := s.find(part, key)
	if o == nil && mayRecord {
		o = s.findOrRecord(p, part, key)
	}
	if o == nil {
		return nil
	}

	s.opt.Fleet.Adopt(o.fleet)
	s.opt.Secrets.Adopt(o.secrets)
	if key.traced {
		o.trace.replay(s.opt)
	}
	for _, d := range o.deprecations {
		s.sink().Deprecated(d)
	}
	if o.source != "" {
		s.source = o.source
	}
	s.state.missedHostvars = s.state.missedHostvars || o.missedHostvars
	return o.Outcome
}

// find returns an outcome whose inputs are those of the scope, or nil.
func (s sharer) find(part *sharedPart, key shareKey) *sharedOutcome {
	outcomes := part.outcomes.Load()
	if outcomes == nil {
		return nil
	}
	for _, o := range *outcomes {
		if o.key == key && s.hasInputsOf(o) {
			part.unused.Store(0)
			return o
		}
	}
	return nil
}

// hasInputsOf stops at the first difference, so it reads no variable that the part would not read.
func (s sharer) hasInputsOf(o *sharedOutcome) bool {
	for name, version := range o.versions {
		if s.opt.Fleet.Version(name) != version {
			return false
		}
	}
	for _, read := range o.variables {
		if !read.holdsFor(s.vars) {
			return false
		}
	}
	return true
}

// findOrRecord adds an outcome to part, unless another host has just done so.
func (s sharer) findOrRecord(p *jinja.Part, part *sharedPart, key shareKey) *sharedOutcome {
	part.recording.Lock()
	defer part.recording.Unlock()
	if o := s.find(part, key); o != nil || part.uses.Load() < part.resumeAt.Load() {
		return o
	}

	o := record(s.Scope, p, key)
	unused := part.unused.Add(1)
	if unused == 1 {
		part.pause = 1
	}
	if o == nil || unused > maxOutcomes {
		part.pause *= backoff
		part.resumeAt.Store(part.uses.Load() + part.pause)
	}
	if o == nil {
		return nil
	}
	outcomes := []*sharedOutcome{o}
	if older := part.outcomes.Load(); older != nil {
		outcomes = append(outcomes, (*older)[:min(len(*older), maxOutcomes-1)]...)
	}
	part.outcomes.Store(&outcomes)
	return o
}
