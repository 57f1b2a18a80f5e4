package template

import (
	"strings"

	"volant/controller/project/lang/jinja"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// Unrepeatable is the name that ScopeOptions.Reads gets for the time or a random value.
const Unrepeatable = "()"

// AllVariables is the name that ScopeOptions.Reads gets where a template lists the variables of a
// host. It also gets the name of each one whose value is then read.
const AllVariables = "all:"

// ValueWatcher sees the values that templates read. Containers may hold templates that are not rendered yet.
type ValueWatcher interface {
	// Variable is called with the value of each variable or fact that is read.
	Variable(name string, v any)
	// Rendered is called with the result of each template in a value.
	Rendered(source *value.Template, v any)
}

// VaultWatcher sees where templates get text that a vault may protect.
type VaultWatcher interface {
	// Origin is called with the file in which a value that is read was written.
	Origin(file string)
	// Decrypted is called after each attempt to decrypt a file or a value in it. file may be "".
	Decrypted(file string, err error)
}

// watchText reports the source of a template to ScopeOptions.Texts.
func watchText(s *Scope, text string) {
	if s.opt.Texts != nil {
		s.opt.Texts(text)
	}
}

// watchOrigin reports the file of a value to ScopeOptions.Vaults.
func watchOrigin(s *Scope, v any) {
	if s.opt.Vaults != nil {
		s.opt.Vaults.Origin(value.PosOf(v).File)
	}
}

// watchDecryption reports an attempt to decrypt to ScopeOptions.Vaults.
func watchDecryption(s *Scope, file string, err error) {
	if s.opt.Vaults != nil {
		s.opt.Vaults.Decrypted(file, err)
	}
}

// FilePrefix begins the name that ScopeOptions.Reads gets for a file that a lookup reads.
const FilePrefix = "file:"

// LookupPrefix begins the name that ScopeOptions.Reads gets for each lookup that runs.
const LookupPrefix = "lookup:"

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

// watchFileTest notes that a test such as exists has looked at a file of the controller.
func watchFileTest(c *jinja.Context) {
	if s := of(c); s != nil && s.opt.Reads != nil {
		s.opt.Reads(s.host, LookupPrefix+"stat")
	}
}

// unrepeatableLookup matches the name and terms of a lookup that gives another value each time.
var unrepeatableLookup = lazyregexp.New(`(?s)^\S*random|^\S*password .*(/dev/null|encrypt)|^\S*(pipe|lines) .*(\bdate\b|uuid|mktemp|(?i:rand))`)

// oneName matches a pattern of the lookup varnames that asks whether one variable is defined.
var oneName = lazyregexp.New(`^\^(\w+)\$$`)

// watchLookup notes a lookup that reads files, or gives another value each time.
func (s *Scope) watchLookup(l *LookupCall) {
	if s.opt.Reads == nil {
		return
	}
	name := strings.TrimPrefix(l.Name, "ansible.builtin.")
	if name == "varnames" && len(l.Terms) == 1 {
		if variable := oneName.FindStringSubmatch(value.Str(l.Terms[0])); variable != nil {
			s.opt.Reads(s.host, variable[1])
			return
		}
	}
	s.opt.Reads(s.host, LookupPrefix+name)
	if name == "file" || name == "template" {
		for _, term := range l.Terms {
			s.reads(FilePrefix + value.Str(term))
		}
	}
	if unrepeatableLookup.MatchString(l.Name + " " + value.Str(value.ListOf(l.Terms...)) + value.Str(l.Opts)) {
		s.reads(Unrepeatable)
	}
}
