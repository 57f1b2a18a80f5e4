package template

import (
	"volant/controller/lang/jinja"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// Unrepeatable is the name that ScopeOptions.Reads gets for the time or a random value.
const Unrepeatable = "()"

// reads reports a variable to ScopeOptions.Reads.
func (s *Scope) reads(name string) {
	if s.opt.Reads != nil {
		s.opt.Reads(s.host, name)
	}
}

// unrepeatable notes that a filter or function has used the time or a random value.
func unrepeatable(c *jinja.Context) {
	if s := of(c); s != nil {
		s.reads(Unrepeatable)
	}
}

// unrepeatableLookup matches the name and terms of a lookup that gives another value each time.
var unrepeatableLookup = lazyregexp.New(`(?s)^\S*random|^\S*password .*(/dev/null|encrypt)|^\S*(pipe|lines) .*(\bdate\b|uuid|mktemp|(?i:rand))`)

// watchLookup notes a lookup that gives another value each time.
func (s *Scope) watchLookup(l *LookupCall) {
	if s.opt.Reads != nil && unrepeatableLookup.MatchString(l.Name+" "+value.Str(value.ListOf(l.Terms...))+value.Str(l.Opts)) {
		s.reads(Unrepeatable)
	}
}
