package template

import (
	"strings"

	"volant/controller/lang/jinja"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// Unrepeatable is the name that ScopeOptions.Reads gets for the time or a random value.
const Unrepeatable = "()"

// ValueWatcher sees the values that templates read. Containers may hold templates that are not rendered yet.
type ValueWatcher interface {
	// Variable is called with the value of each variable or fact that is read.
	Variable(name string, v any)
	// Rendered is called with the result of each template in a value.
	Rendered(source *value.Template, v any)
}

// FilePrefix begins the name that ScopeOptions.Reads gets for a file that a lookup reads.
const FilePrefix = "file:"

// reads reports a variable to ScopeOptions.Reads.
func (s *Scope) reads(name string) {
	inputs(s).readWhole(name)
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

// watchLookup notes a lookup that reads files, or gives another value each time.
func (s *Scope) watchLookup(l *LookupCall) {
	if s.opt.Reads == nil {
		return
	}
	if name := strings.TrimPrefix(l.Name, "ansible.builtin."); name == "file" || name == "template" {
		for _, term := range l.Terms {
			s.reads(FilePrefix + value.Str(term))
		}
	}
	if unrepeatableLookup.MatchString(l.Name + " " + value.Str(value.ListOf(l.Terms...)) + value.Str(l.Opts)) {
		s.reads(Unrepeatable)
	}
}
