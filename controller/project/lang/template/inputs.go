package template

import (
	"volant/controller/project/lang/jinja"
	"volant/controller/project/reads"
	"volant/internal/lazyregexp"
)

// Inputs is notified of what a scope reads besides variables, which Vars and Hosts can observe.
type Inputs interface {
	// ReadGroup is called when the members of a group are read, or of reads.Everything.
	ReadGroup(name string)
	// ReadOrder is also called if the result may depend on their order.
	ReadOrder(name string)
	// ReadEnvironment is called when an environment variable is read, or reads.Everything.
	ReadEnvironment(name string)
	// ReadStore is called when a lookup reads a secret from a store outside the project.
	ReadStore(lookup string)
	// Reader is the host for which the scope renders.
	Reader() string
}

// inputWatcher reports what a scope reads to ScopeOptions.Inputs.
type inputWatcher struct{ *Scope }

var _ jinja.GroupWatcher = inputWatcher{}

func inputs(s *Scope) inputWatcher { return inputWatcher{s} }

// ResolveGroups implements jinja.GroupWatcher.
func (s inputWatcher) ResolveGroups() (any, bool, error) {
	s.state.selectsGroup = true
	return s.Resolve("groups")
}

// ReadGroup implements jinja.GroupWatcher.
func (s inputWatcher) ReadGroup(name string) {
	if s.opt.Inputs != nil {
		s.opt.Inputs.ReadGroup(name)
	}
}

// ReadOrder implements jinja.GroupWatcher.
func (s inputWatcher) ReadOrder(name string) {
	if s.opt.Inputs != nil {
		s.opt.Inputs.ReadOrder(name)
	}
}

// IsOwnHost implements jinja.GroupWatcher.
func (s inputWatcher) IsOwnHost(name string) bool {
	return s.opt.Inputs != nil && s.opt.Inputs.Reader() == name
}

// readWhole notes that a variable is handed out, so that any part of it may be read.
func (s inputWatcher) readWhole(name string) {
	if name != "groups" {
		return
	}
	if !s.state.selectsGroup {
		s.ReadGroup(reads.Everything)
		s.ReadOrder(reads.Everything)
	}
	s.state.selectsGroup = false
}

func (s inputWatcher) readEnvironment(name string) {
	if s.opt.Inputs != nil {
		s.opt.Inputs.ReadEnvironment(name)
	}
}

// getenv returns an environment variable of the controller.
func (s inputWatcher) getenv(name string) (string, bool) {
	s.readEnvironment(name)
	return s.e.opt.Getenv(name)
}

func (s inputWatcher) paths() pathResolver { return pathResolver{s.e.opt.Dir, s.getenv} }

// runsProgram reports whether a lookup runs code that gets the whole environment.
func (e *Engine) runsProgram(lookup string) bool {
	base, _ := short(lookup)
	_, own := e.table.own("lookup", lookup, builtinLookups[base] != nil)
	return own || execLookups[base] != nil
}

// localSecrets matches those of secretStores whose results follow from the project, or are random.
var localSecrets = lazyregexp.New(`(?i)(^|[._])(password|unvault|sops|merge_secrets)$`)

// readsStore reports whether a lookup returns a secret that may change without a commit.
func readsStore(lookup string) bool {
	return secretStores.MatchString(lookup) && !localSecrets.MatchString(lookup)
}

// ReadEnvironment notes that a plugin may read any environment variable.
func (o Outside) ReadEnvironment() { inputs(o.s).readEnvironment(reads.Everything) }
