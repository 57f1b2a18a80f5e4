package check

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"volant/controller/project/config"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// spelling finds misspelled variables, groups and keywords of roles. A name can be defined in many
// ways, so it counts as misspelled only if it is one edit away from a known name and appears in
// one place of the project's files, including comments and documentation.
type spelling struct {
	defined map[string]bool // variables
	read    map[string]bool // variables that are read without a default or a test
	groups  map[string]bool // names in `hosts`, in groups[...] and in tests of group_names
	params  map[string]bool // of roles
	hosts   []string        // groups and hosts of the inventory
	dirs    map[string]bool // of plays and roles
	parsed  map[string]bool // templates
}

func newSpelling() *spelling {
	s := &spelling{
		defined: map[string]bool{}, read: map[string]bool{}, groups: map[string]bool{},
		params: map[string]bool{}, dirs: map[string]bool{}, parsed: map[string]bool{},
	}
	for _, name := range []string{"inventory_hostname", "inventory_hostname_short", "group_names", "hostvars", "playbook_dir", "role_path"} {
		s.defined[name] = true
	}
	return s
}

var (
	// guard matches what makes an undefined variable harmless.
	guard = lazyregexp.New(`\b(default|defined|undefined)\b|\|\s*d\b`)
	// groupUse captures the name of a group in a template.
	groupUse = lazyregexp.New(`\bgroups(?:\.(\w+)|\[['"]([\w-]+)['"]\])`)
	// groupTest captures the name in `'name' in group_names`.
	groupTest = lazyregexp.New(`(?:[({%]|\b(?:and|or|not|if|elif))\s*['"]([\w-]+)['"]\s+(?:not\s+)?in\s+group_names\b`)
)

func (s *spelling) inventory(inv *inventory.Inventory) {
	for _, g := range inv.Groups() {
		s.hosts = append(s.hosts, g.Name)
	}
	for _, h := range inv.Hosts() {
		s.hosts = append(s.hosts, h.Name)
	}
}

// variables notes a mapping that sets variables. Their values may never be rendered.
func (s *spelling) variables(d *value.Dict) {
	for name := range d.All() {
		s.defined[value.Str(name)] = true
	}
}

func (s *spelling) play(p *playbook.Play) {
	s.dirs[p.Dir] = true
	for _, hosts := range p.Keywords.List(playbook.Hosts) {
		if playbook.MaybeTemplate(hosts) {
			continue
		}
		for _, pattern := range inventory.SplitPatterns(value.Str(hosts)) {
			s.groups[strings.TrimLeft(pattern, "!&")] = true
		}
	}
	for _, role := range p.Roles {
		for name := range role.Params.All() {
			s.params[value.Str(name)] = true
		}
	}
}

func (s *spelling) task(t *playbook.Task, kw playbook.Keywords) {
	if t.Role != nil {
		s.dirs[t.Role.Path] = true
	}
	if t.LoopControl != nil {
		s.loopControl(t.LoopControl)
	}
	for _, name := range t.RegisteredNames() {
		s.defined[name] = true
	}
	switch {
	case playbook.Is(t.ActionName(), "debug"):
		s.expressions(t.Args.Lookup("var"))
	case playbook.Is(t.ActionName(), "assert"):
		s.expressions(t.Args.Lookup("that"))
	}
	s.keywords(kw)
	s.value(t.Args, 0)
}

// keywords notes what the keywords of a play or a task read.
func (s *spelling) keywords(kw playbook.Keywords) {
	for _, setting := range kw {
		switch setting.Key {
		case playbook.Vars, playbook.Register, playbook.LoopControlKeyword: // they define names
		case playbook.Roles, playbook.Handlers, playbook.PreTasks, playbook.Tasks, playbook.PostTasks:
		case playbook.When, playbook.ChangedWhen, playbook.FailedWhen, playbook.Until:
			for _, condition := range kw.List(setting.Key) {
				s.expressions(condition)
			}
		default:
			s.value(setting.Value, 0)
		}
	}
}

func (s *spelling) loopControl(control *playbook.LoopControl) {
	for _, name := range []any{control.LoopVar, control.IndexVar} {
		if name != nil {
			s.defined[value.Str(name)] = true
		}
	}
	s.value(control.Label, 0)
	s.value(control.Pause, 0)
	s.expressions(control.BreakWhen)
}

// expressions notes what an expression without delimiters reads, or a list of them.
func (s *spelling) expressions(v any) {
	items := []any{v}
	if list, ok := v.(*value.List); ok && list != nil {
		items = list.Items
	}
	for _, item := range items {
		if text, isText := value.Text(item); isText {
			s.text("{{ " + text + " }}")
		}
	}
}

func (s *spelling) value(v any, depth int) {
	if depth > value.MaxDepth {
		return
	}
	switch v := v.(type) {
	case *value.Template:
		s.text(v.Text)
	case *value.List:
		for i := range v.Len() {
			s.value(v.Items[i], depth+1)
		}
	case *value.Dict:
		for _, item := range v.All() {
			s.value(item, depth+1)
		}
	}
}

// text notes what a template reads.
func (s *spelling) text(text string) {
	if !strings.Contains(text, "{") || s.parsed[text] {
		return
	}
	s.parsed[text] = true
	for _, m := range groupTest.FindAllStringSubmatch(text, -1) { // a guard does not make it true
		s.groups[m[1]] = true
	}
	if guard.MatchString(text) {
		return
	}
	for _, name := range jinja.Variables(text) {
		s.read[name] = true
	}
	for _, m := range groupUse.FindAllStringSubmatch(text, -1) {
		s.groups[m[1]+m[2]] = true
	}
}

// unknownGroups returns the names of groups and hosts that are used and that the inventory lacks.
func (s *spelling) unknownGroups() map[string]bool {
	unknown := maps.Clone(s.groups)
	for _, name := range slices.Concat(s.hosts, []string{"all", "*", "ungrouped", "localhost", "127.0.0.1", "::1"}) {
		delete(unknown, name)
	}
	for _, method := range []string{"get", "items", "keys", "values"} { // as in groups.keys()
		delete(unknown, method)
	}
	return unknown
}

// suspect is a name that is misspelled if it appears only once.
type suspect struct {
	usererr.Suggestion
	text string
}

// These limits bound the time of the search.
const (
	maxComparisons = 20_000_000
	maxSuspects    = 200
)

func (s *spelling) suspects() []suspect {
	var found []suspect
	budget := maxComparisons
	add := func(names map[string]bool, known []string, text func(name string) string) {
		isKnown := map[string]bool{}
		for _, name := range known {
			isKnown[name] = true
		}
		for _, name := range slices.Sorted(maps.Keys(names)) {
			if isKnown[name] || strings.HasPrefix(name, "ansible_") || budget < 0 { // facts come from hosts
				continue
			}
			budget -= len(known)
			if similar := usererr.Suggest(name, known); isTypo(similar) {
				found = append(found, suspect{similar, text(name)})
			}
		}
	}
	maps.DeleteFunc(s.read, func(name string, _ bool) bool { return builtinVariables[name] })
	add(s.read, slices.Collect(maps.Keys(s.defined)), func(name string) string {
		return "No file of the project defines the variable '" + name + "'."
	})
	add(s.groups, s.hosts, func(name string) string {
		return "No file of the project defines the group or host '" + name + "'."
	})
	for _, name := range slices.Sorted(maps.Keys(s.params)) {
		if similar := playbook.SuggestRoleKeyword(name); isTypo(similar) {
			text := "'" + name + "' is not a keyword, so it becomes a variable of the role, which no file of the project uses."
			found = append(found, suspect{similar, text})
		}
	}
	var settings []string
	for _, setting := range config.Settings() {
		if setting.Own() {
			settings = append(settings, setting.Vars...)
		}
	}
	add(s.defined, settings, func(name string) string {
		return "The variable '" + name + "' is not a setting of Volant, and no file of the project uses it."
	})
	return found
}

// builtinVariables are the names without the prefix ansible_ that a run defines.
var builtinVariables = map[string]bool{
	"dict": true, "environment": true, "groups": true, "inventory_dir": true, "inventory_file": true, "item": true,
	"lookup": true, "namespace": true, "omit": true, "play_hosts": true, "query": true, "range": true,
	"role_name": true, "role_names": true, "undef": true, "vars": true,
}

// isTypo reports whether one edit makes the suggested name. Names that differ in a digit are
// usually both intended.
func isTypo(s usererr.Suggestion) bool {
	withoutDigits := func(name string) string {
		return strings.Join(strings.FieldsFunc(name, unicode.IsDigit), "")
	}
	return s.Meant != "" && oneEdit(s.Unknown, s.Meant) && withoutDigits(s.Unknown) != withoutDigits(s.Meant)
}

// oneEdit reports whether one insertion, deletion, substitution or swap turns a into b.
func oneEdit(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	swapped := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	return swapped || max(len(a), len(b)) == 1
}

// misspellings warns about the suspects that appear only once. It follows warnFindings.
func (c *checker) misspellings() {
	for _, p := range c.plays {
		c.spelling.play(p)
	}
	dirs := slices.Sorted(maps.Keys(c.spelling.dirs))
	unknownGroups := c.spelling.unknownGroups()
	c.report.Unchecked.Groups = len(unknownGroups)
	suspects := c.spelling.suspects()
	if len(suspects) == 0 {
		return
	}
	suspects = suspects[:min(len(suspects), maxSuspects)]
	names := make([]string, len(suspects))
	for i, s := range suspects {
		names[i] = s.Unknown
	}
	roots := slices.Concat([]string{c.Dir}, dirs, c.Config.Strings("DEFAULT_HOST_LIST"), c.inventories)
	places := c.singleOccurrences(roots, names)
	for _, s := range suspects {
		if pos, once := places[s.Unknown]; once {
			c.warnOf(s.text, pos, s.Suggestion)
			delete(unknownGroups, s.Unknown)
		}
	}
	c.report.Unchecked.Groups = len(unknownGroups)
}
