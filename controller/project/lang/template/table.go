package template

import (
	"maps"
	"slices"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/lang/jinja"
)

// builtinFilters, builtinTests and builtinGlobals are everything ansible-core
// adds to Jinja's own.
var (
	builtinFilters = named(pureFilters, dataFilters, setFilters, randomFilters, mathFilters, textFilters, hashFilters, pathFilters, timeFilters, serialFilters, secretFilters, urlFilters, internalFilters)
	builtinTests   = named(pureTests, dataTests, resultTests, fileTests, versionTests, internalTests)
)

// named joins tables and gives every plugin its full name. pure names those that are Pure.
func named(pure string, tables ...map[string]*jinja.Plugin) map[string]*jinja.Plugin {
	out := map[string]*jinja.Plugin{}
	for _, t := range tables {
		for name, p := range t {
			p.Name = "ansible.builtin." + name
			if strings.Contains(name, ".") {
				p.Name = name
			}
			out[name] = p
		}
	}
	for name := range strings.FieldsSeq(pure) {
		out[name].Pure = true
	}
	return out
}

// table resolves names for the compiler: the project's replacements, ours, Jinja's, then the project's.
type table struct {
	project   jinja.Table
	overrides func(kind, name string) bool // may be nil

	behavior      compat.Behavior
	stringFilters []string // see Options.StringTypeFilters
}

// own returns the name under which the project's plugins are asked, and whether they are. They are
// asked for a built-in name only if the project replaces it.
func (t *table) own(kind, name string, builtin bool) (string, bool) {
	if strings.HasPrefix(name, "ansible.builtin.") {
		return name, !builtin // ansible-core's routing may send it to a collection
	}
	name, _ = short(name)
	return name, !builtin || t.overrides != nil && t.overrides(kind, name)
}

// short removes the prefixes of built-in names.
func short(name string) (string, bool) {
	if s, ok := strings.CutPrefix(name, "ansible.builtin."); ok {
		return s, true
	}
	return strings.CutPrefix(name, "ansible.legacy.")
}

// Filter implements jinja.Table.
func (t *table) Filter(name string) (*jinja.Plugin, bool) {
	p, ok := t.find("filter", name, builtinFilters, jinja.Table.Filter)
	if ok && !t.behavior.Has(compat.ResultsKeepTypes) {
		p = t.taggingFilter(name, p)
	}
	return p, ok
}

// Test implements jinja.Table.
func (t *table) Test(name string) (*jinja.Plugin, bool) {
	p, ok := t.find("test", name, builtinTests, jinja.Table.Test)
	if ok && !t.behavior.Has(compat.PluginsCheckTypes) {
		p = tolerantTest(p)
	}
	return p, ok
}

func (t *table) find(kind, name string, ours map[string]*jinja.Plugin, in func(jinja.Table, string) (*jinja.Plugin, bool)) (*jinja.Plugin, bool) {
	base, _ := short(name)
	p, ok := ours[base]
	if !ok {
		p, ok = in(jinja.Builtins, base)
	}
	if own, ask := t.own(kind, name, ok); ask && t.project != nil {
		return in(t.project, own)
	}
	return p, ok
}

// LookupChanges implements jinja.LookupTable.
func (t *table) LookupChanges(name string) bool {
	base, _ := short(name)
	_, own := t.own("lookup", name, builtinLookups[base] != nil)
	return own
}

// Global implements jinja.Table.
func (t *table) Global(name string) (any, bool) {
	if name == "omit" && !t.behavior.Has(compat.OmitIsNotText) {
		return omitText(), true
	}
	if v, ok := builtinGlobals[name]; ok {
		return v, true
	}
	if t.project != nil {
		return t.project.Global(name)
	}
	return nil, false
}

// Row is one filter, test or lookup of ansible-core as docs/reference/compatibility.md
// lists it.
type Row struct {
	Kind, Name string
	Ours       bool
	Differs    string // what is not as in ansible-core, "" when nothing
}

// differences are the intentional differences from ansible-core.
var differences = map[string]string{
	"filter union":                "text keeps the order of first appearance; ansible-core's order of text changes from run to run",
	"filter intersect":            "text keeps the first list's order",
	"filter difference":           "text keeps the first list's order",
	"filter symmetric_difference": "text keeps the order of first appearance",
	"filter unique":               "",
	"filter password_hash":        "needs neither passlib nor libxcrypt, and always offers `yescrypt`",
	"filter fileglob":             "sorted; ansible-core returns the directory's order",
	"filter hash":                 "the shake and sm3 algorithms are not supported",
	"filter regex_replace":        "a match times out after 5 seconds",
	"filter regex_search":         "a match times out after 5 seconds",
	"filter regex_findall":        "a match times out after 5 seconds",
	"lookup fileglob":             "sorted; ansible-core returns the directory's order",
	"lookup url":                  "`use_gssapi`, `ciphers`, `.netrc` and Digest authentication require ansible-core; otherwise credentials and cookies do not follow a redirect to another domain",
	"lookup pipe":                 "ends with the task; a command that contains a value from a managed host is refused",
	"lookup lines":                "ends with the task; a command that contains a value from a managed host is refused",
}

// Compatibility lists every filter, test and lookup of ansible-core by kind
// and name. reference are the names it has, by kind.
func Compatibility(reference map[string][]string) []Row {
	var rows []Row
	t := &table{}
	for _, kind := range slices.Sorted(maps.Keys(reference)) {
		names := slices.Clone(reference[kind])
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			r := Row{Kind: kind, Name: name, Differs: differences[kind+" "+name]}
			switch kind {
			case "filter":
				_, r.Ours = t.Filter(name)
			case "test":
				_, r.Ours = t.Test(name)
			case "lookup":
				_, r.Ours = builtinLookups[name]
			}
			rows = append(rows, r)
		}
	}
	return rows
}

// Reference are the names of ansible-core 2.19's filters, tests and lookups,
// Jinja's own included.
func Reference() map[string][]string { return maps.Clone(referenceNames) }

// Lookups are the names of the lookups that are built in, sorted.
func Lookups() []string { return slices.Sorted(maps.Keys(builtinLookups)) }
