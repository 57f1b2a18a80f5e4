// Package inventory finds hosts, groups and their variables in the sources the
// operator names (INI, YAML, TOML, scripts, directories, host lists and the
// plugins of ansible-core), and selects hosts by pattern.
package inventory

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"volant/controller/project/compat"
	"volant/controller/project/config"
	"volant/controller/project/lang/trust"
	"volant/controller/project/lang/yaml"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// Options are what loading needs. Config may be nil: the defaults.
type Options struct {
	Config *config.Config
	Files  *yaml.Files
	Sink   usererr.Sink
	// Dir is the current directory, for relative sources.
	Dir string
	// Templar renders templates of the plugins constructed and generator. If it is
	// nil, sources of these plugins are refused.
	Templar Templar
	// Extra are the variables of -e, for the option use_extra_vars.
	Extra *value.Dict
	// Plugins runs inventory plugins in Python; nil: there are none.
	Plugins Foreign
	// VarsPlugins runs vars plugins in Python; nil: there are none.
	VarsPlugins VarsPlugins
	// Static reads files only: no script or plugin runs.
	Static bool
	// AllowEmptyLimit has a limit that names nothing select all hosts, as in ansible-core.
	AllowEmptyLimit bool
	// NoCache makes plugins with a cache read their source again.
	NoCache bool
	// Python is ansible_python_interpreter of the implicit localhost; "": python3
	// is looked for.
	Python string
	// FindPython, if set, replaces that search. It is called only when the host is needed.
	FindPython func() string
	// Trace records where variables were written. It is nil in runs.
	Trace *Trace
}

// Templar evaluates the expressions and templates of the plugins constructed and
// generator, with the variables vars.
type Templar interface {
	// Expression evaluates the text of an expression.
	Expression(ctx context.Context, expr *value.Template, vars *value.Dict) (any, error)
	// Condition evaluates a condition, which must be a bool.
	Condition(ctx context.Context, cond any, vars *value.Dict) (bool, error)
	// Render renders a template; other values pass through.
	Render(ctx context.Context, v any, vars *value.Dict) (any, error)
}

// Inventory is the hosts and groups of a run. Only the coordinator's goroutine may
// change it (AddHost, AddToGroup, Refresh, Limit), and only while nobody reads it.
type Inventory struct {
	// Sources are the sources as given, made absolute.
	Sources []string
	// Unread are the sources, or files in them, that no plugin could parse.
	Unread []string
	// OnMismatch, if set, is called with each part of a pattern that matches no host or group.
	OnMismatch func(pattern string)

	opt    Options
	set    settings
	hosts  map[string]*Host
	groups map[string]*Group
	order  []*Host // as first named
	gorder []*Group
	merge  bool

	// inventory_file and inventory_dir of the hosts of the source that is being read
	sourceFile, sourceDir any
	bases                 []string // see Bases

	source    string   // being read
	again     bool     // the sources are read again
	processed []string // read so far, for constructed
	limit     []string
	only      map[string]bool // hosts that Limit leaves, by name; nil: all
	omitted   map[string]bool // see Omit
	dynamic   []dynamic       // to be made again by Refresh
	derived   bool            // names that are being added may come from a managed host

	mu        sync.Mutex       // guards what readers fill
	localhost *Host            // explicit or implicit
	named     bool             // a play was on the implicit localhost, which keeps its name
	aliases   map[string]*Host // the implicit localhost by each of its names, for Seen
	patterns  map[patternKey][]*Host
	groupsVar *value.Dict

	searches atomic.Int32 // for names that are similar to a pattern

	hide       func(name string) bool // see Hide; may be nil
	revealed   map[string]bool
	visibility *visibility // a cache, guarded by mu
}

// settings are those of the configuration.
type settings struct {
	enabled         []string
	ignoredPatterns []string
	ignoredExts     []string
	yamlExts        []string // of the yaml plugin
	varsExts        []string // YAML_FILENAME_EXTENSIONS
	badNames        string   // TRANSFORM_INVALID_GROUP_CHARS
	mismatch        string   // HOST_PATTERN_MISMATCH
	anyFailed       bool
	allFailed       bool
	warnUnparsed    bool
	showStderr      bool
	merge           bool
	noVarsFiles     bool // VARIABLE_PLUGINS_ENABLED does not have host_group_vars

	ignoresINIByDefault bool // as before ansible-core 2.19
}

func settingsOf(c *config.Config) settings {
	if c == nil {
		return settings{
			enabled:      []string{"host_list", "script", "auto", "yaml", "ini", "toml"},
			ignoredExts:  []string{".pyc", ".pyo", ".swp", ".bak", "~", ".rpm", ".md", ".txt", ".rst", ".orig", ".cfg", ".retry"},
			yamlExts:     []string{".yaml", ".yml", ".json"},
			varsExts:     []string{".yml", ".yaml", ".json"},
			badNames:     "never",
			mismatch:     "warning",
			warnUnparsed: true,
		}
	}
	s := settings{
		enabled:         c.Strings("INVENTORY_ENABLED"),
		ignoredPatterns: c.Strings("INVENTORY_IGNORE_PATTERNS"),
		ignoredExts:     c.Strings("INVENTORY_IGNORE_EXTS"),
		yamlExts:        []string{".yaml", ".yml", ".json"},
		varsExts:        c.Strings("YAML_FILENAME_EXTENSIONS"),
		badNames:        c.String("TRANSFORM_INVALID_GROUP_CHARS"),
		mismatch:        c.String("HOST_PATTERN_MISMATCH"),
		anyFailed:       c.Bool("INVENTORY_ANY_UNPARSED_IS_FAILED"),
		allFailed:       c.Bool("INVENTORY_UNPARSED_IS_FAILED"),
		warnUnparsed:    c.Bool("INVENTORY_UNPARSED_WARNING"),
		merge:           c.String("DEFAULT_HASH_BEHAVIOUR") == "merge",
	}
	s.ignoresINIByDefault = !c.IsSet("INVENTORY_IGNORE_EXTS") && slices.Contains(s.ignoredExts, ".ini")
	_, files := EnabledVars(c)
	s.noVarsFiles = !files
	if v, err := c.Option("inventory", "yaml", "yaml_extensions", nil, nil); err == nil {
		if l, ok := v.Value.(*value.List); ok {
			s.yamlExts = nil
			for _, e := range l.Items {
				s.yamlExts = append(s.yamlExts, value.Str(e))
			}
		}
	}
	if v, err := c.Option("inventory", "script", "always_show_stderr", nil, nil); err == nil {
		s.showStderr = value.Truth(v.Value)
	}
	return s
}

// Load reads the sources in order. A source that cannot be read gives a warning, as in
// ansible-core. It is an error only if the configuration says so, or if nothing can go
// on without it.
func Load(ctx context.Context, sources []string, opt Options) (*Inventory, error) {
	if opt.Sink == nil {
		opt.Sink = usererr.Discard
	}
	if opt.Files == nil {
		opt.Files = &yaml.Files{Sink: opt.Sink}
	}
	inv := &Inventory{opt: opt, set: settingsOf(opt.Config)}
	inv.merge = inv.set.merge
	if opt.Static {
		inv.set.enabled = []string{"host_list", "yaml", "ini", "toml"}
	}
	for _, s := range sources {
		if s != "" && !strings.Contains(s, ",") && !filepath.IsAbs(s) {
			s = filepath.Join(opt.Dir, s)
		}
		inv.Sources = append(inv.Sources, s)
	}
	return inv, inv.read(ctx)
}

// clear removes all hosts and groups, except the groups all and ungrouped.
func (inv *Inventory) clear() {
	inv.hosts, inv.groups = map[string]*Host{}, map[string]*Group{}
	inv.order, inv.gorder, inv.processed, inv.Unread = nil, nil, nil, nil
	inv.localhost, inv.named = nil, false
	inv.forget()
	for _, name := range []string{"all", "ungrouped"} {
		_, _ = inv.addGroup(name)
	}
	_, _ = inv.addChild("all", "ungrouped")
}

// forget drops cached values that depend on the hosts and groups.
func (inv *Inventory) forget() {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	inv.patterns, inv.groupsVar, inv.visibility = nil, nil, nil
}

// Host returns a host by name; "localhost" and its aliases give the implicit
// localhost when no source has it. nil when there is none.
func (inv *Inventory) Host(name string) *Host {
	if h := inv.hosts[name]; h != nil {
		return h
	}
	if !isLocal(name) {
		return nil
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if inv.localhost == nil {
		inv.localhost = inv.implicit(name)
	}
	return inv.localhost
}

// Seen is Host as tasks see it: the implicit localhost has whatever name it is asked
// for by, until a play is on it.
func (inv *Inventory) Seen(name string) *Host {
	if h := inv.hosts[name]; h != nil || !isLocal(name) {
		return h
	}
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if h := inv.localhost; h != nil && (inv.named || !h.Implicit) {
		return h
	}
	if inv.aliases[name] == nil {
		if inv.aliases == nil {
			inv.aliases = map[string]*Host{}
		}
		inv.aliases[name] = inv.implicit(name)
	}
	return inv.aliases[name]
}

// implicit makes the localhost that no source has.
func (inv *Inventory) implicit(name string) *Host {
	h := &Host{Name: name, Vars: value.NewDict(2), Implicit: true}
	h.Vars.Set("ansible_python_interpreter", inv.python())
	h.Vars.Set("ansible_connection", "local")
	return h
}

func (inv *Inventory) python() string {
	if inv.opt.Python != "" {
		return inv.opt.Python
	}
	if inv.opt.FindPython != nil {
		return inv.opt.FindPython()
	}
	if p, err := exec.LookPath("python3"); err == nil {
		return p
	}
	return "/usr/bin/python3"
}

func isLocal(name string) bool { return name == "localhost" || name == "127.0.0.1" || name == "::1" }

// Group returns a group by name, or nil.
func (inv *Inventory) Group(name string) *Group { return inv.groups[name] }

// Hosts are all hosts in the order they were first named. The slice must not
// be changed.
func (inv *Inventory) Hosts() []*Host { return inv.order }

// Groups are all groups in the order they were first named. The slice must not
// be changed.
func (inv *Inventory) Groups() []*Group { return inv.gorder }

// GroupsVar is the value of the magic variable `groups`: group name to list of
// host names. It is shared and must not be changed.
func (inv *Inventory) GroupsVar() *value.Dict {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	if inv.groupsVar == nil {
		d := value.NewDict(len(inv.gorder))
		for _, g := range inv.gorder {
			hosts := inv.visible(g.AllHosts())
			l := &value.List{Items: make([]any, len(hosts))}
			for i, h := range hosts {
				l.Items[i] = h.Name
			}
			d.Set(g.Name, l)
		}
		inv.groupsVar = d
	}
	return inv.groupsVar
}

// Bases are the directories in which group_vars and host_vars are looked for: one for
// each source, in order.
func (inv *Inventory) Bases() []string { return slices.Clip(inv.bases) }

func (inv *Inventory) findBases() []string {
	var out []string
	for _, s := range inv.Sources {
		st, err := os.Stat(s)
		switch {
		case strings.Contains(s, ",") && err != nil, s == "":
			continue
		case err != nil || !st.IsDir():
			s = filepath.Dir(s)
		}
		out = append(out, s)
	}
	return out
}

func badEntity(what string, name any) error {
	return usererr.New(usererr.Generic, value.Pos{}, "Invalid empty/false %s name provided: %s", what, value.Str(name))
}

// addGroup adds a group unless it exists. It returns the group's name, in which
// characters that are not allowed may have been replaced.
func (inv *Inventory) addGroup(name string) (string, error) {
	if name == "" {
		return "", badEntity("group", name)
	}
	if inv.groups[name] != nil {
		return name, nil
	}
	name = safeName(name, inv.set.badNames, false, false, inv.opt.Sink)
	if inv.groups[name] == nil {
		name = inv.ownName(name)
		g := newGroup(name)
		inv.groups[name] = g
		inv.gorder = append(inv.gorder, g)
	}
	return name, nil
}

// ownName marks a name from the sources as the operator's, so that it may be part of
// file names. See package trust.
func (inv *Inventory) ownName(name string) string {
	if inv.derived {
		return name
	}
	return trust.Load(name)
}

// addHost adds a host unless it exists, and puts it into group unless that is "".
func (inv *Inventory) addHost(name, group string, port int) error {
	if name == "" {
		return usererr.New(usererr.Generic, value.Pos{}, "Invalid empty host name provided: %s", name)
	}
	var g *Group
	if group != "" {
		if g = inv.groups[group]; g == nil {
			return usererr.New(usererr.Generic, value.Pos{}, "Could not find group %s in inventory", group)
		}
	}
	h := inv.hosts[name]
	if h == nil {
		name = inv.ownName(name)
		h = &Host{Name: name, Vars: value.NewDict(4)}
		if port != 0 {
			h.Vars.Set("ansible_port", int64(port))
			inv.traceVariable(h.Vars, name, "ansible_port", int64(port), value.Pos{})
		}
		var file, dir any
		if inv.source != "" {
			file, dir = inv.sourceFile, inv.sourceDir
		}
		h.Vars.Set("inventory_file", file)
		h.Vars.Set("inventory_dir", dir)
		inv.hosts[name] = h
		inv.order = append(inv.order, h)
		if isLocal(name) {
			if inv.localhost == nil {
				inv.localhost = h
				inv.opt.Sink.Verbose(4, "Set default localhost to "+name)
			} else {
				usererr.Warn(inv.opt.Sink, "A duplicate localhost-like entry was found (%s). First found localhost was %s", name, inv.localhost.Name)
			}
		}
	}
	if g != nil {
		g.addHost(h)
	}
	return nil
}

// sourceDir is the directory of a source, which for a host list is the text
// "None", as in ansible-core.
func sourceDir(source string) string {
	st, err := os.Stat(source)
	switch {
	case err != nil:
		return "None"
	case st.IsDir():
		return source
	}
	return filepath.Dir(source)
}

// addChild makes a group or host a member of a group.
func (inv *Inventory) addChild(group, child string) (bool, error) {
	g := inv.groups[group]
	if g == nil {
		return false, usererr.New(usererr.Generic, value.Pos{}, "%s is not a known group", group)
	}
	if c := inv.groups[child]; c != nil {
		return g.addChild(c)
	}
	if h := inv.hosts[child]; h != nil {
		return g.addHost(h), nil
	}
	return false, usererr.New(usererr.Generic, value.Pos{}, "%s is not a known host nor group", child)
}

const nameHelp = "Variable names must be strings starting with a letter or underscore character, and contain only letters, numbers and underscores."

// setVariable sets a variable of the group of that name, else of the host.
func (inv *Inventory) setVariable(entity string, key, v any, pos value.Pos) error {
	g := inv.groups[entity]
	h := inv.hosts[entity]
	if g == nil && h == nil {
		return usererr.New(usererr.Generic, value.Pos{}, "Could not identify group or host named %s", entity)
	}
	name, ok := value.Text(key)
	if !ok || !validName(name) {
		inv.opt.Sink.Deprecated(usererr.Deprecation{Version: "2.23", Error: usererr.Error{
			Msg: "Accepting inventory variable with invalid name " + value.Repr(key) + ".", Help: nameHelp, Pos: pos,
		}})
	}
	if ok {
		key = name
	}
	if g == nil {
		inv.traceVariable(h.Vars, entity, key, v, pos)
		setVar(h.Vars, key, own(v), pos, inv.merge)
		return nil
	}
	if name == "ansible_group_priority" {
		n, err := priority(v)
		switch {
		case err == nil:
			g.Priority = n
		case inv.opt.Config != nil && inv.opt.Config.Behavior.Has(compat.InvalidGroupPriorityWarns):
			usererr.Warn(inv.opt.Sink, "Invalid priority value '%s' for group '%s'.Setting priority to default value: %s", value.Str(v), g.Name, err)
		default:
			return err
		}
		return nil
	}
	inv.traceVariable(g.Vars, entity, key, v, pos)
	setVar(g.Vars, key, own(v), pos, inv.merge)
	return nil
}

func priority(v any) (int, error) {
	switch v := v.(type) {
	case int64:
		return int(v), nil
	case bool:
		if v {
			return 1, nil
		}
		return 0, nil
	case float64:
		return int(v), nil
	}
	if s, ok := value.Text(v); ok {
		if n, err := strconv.Atoi(strings.TrimSpace(s)); err == nil {
			return n, nil
		}
		return 0, usererr.New(usererr.Generic, value.Pos{}, "invalid literal for int() with base 10: %s", value.Repr(v))
	}
	return 0, usererr.New(usererr.Generic, value.Pos{},
		"int() argument must be a string, a bytes-like object or a real number, not '%s'", value.TaggedName(v))
}

// keywords are words of the template language, which no variable can have as its name.
var keywords = map[string]bool{
	"true": true, "false": true, "none": true, "True": true, "False": true, "None": true, "not": true,
}

func validName(name string) bool {
	for i, r := range name {
		if r != '_' && (r|0x20 < 'a' || r|0x20 > 'z') && (i == 0 || r < '0' || r > '9') {
			return false
		}
	}
	return name != "" && !keywords[name]
}

// reconcile puts every group below all, every host into a group, and those hosts into
// ungrouped that have no other.
func (inv *Inventory) reconcile() {
	all, ungrouped := inv.groups["all"], inv.groups["ungrouped"]
	for _, g := range inv.gorder {
		if g != all && len(g.Parents) == 0 {
			_, _ = all.addChild(g)
		}
	}
	gone := map[*Host]bool{}
	for _, h := range inv.order {
		in := slices.Contains(h.Groups, ungrouped)
		other := slices.ContainsFunc(h.Groups, func(g *Group) bool { return g != all && g != ungrouped })
		switch {
		case in && other:
			gone[h] = true
		case !in && !other && !h.Implicit:
			ungrouped.addHost(h)
		}
		if h.Implicit {
			h.Vars = CombineVars(all.Vars, h.Vars, inv.merge)
		}
	}
	ungrouped.removeHosts(gone)
	for _, g := range inv.gorder {
		if inv.hosts[g.Name] != nil {
			usererr.Warn(inv.opt.Sink, "Found both group and host with same name: %s", g.Name)
		}
	}
	inv.forget()
}
