package inventory

import (
	"slices"
	"strings"

	"volant/controller/project/config"
	"volant/internal/py/value"
)

// VarsPlugins has the vars plugins in Python, of collections and projects.
type VarsPlugins interface {
	// HasVars counts the places that may hold one, without starting a process.
	HasVars() int
	// Vars asks the plugins that run at the query's stage. A later answer wins
	// over those before; nil is the turn of host_group_vars.
	Vars(q VarsQuery) ([]*value.Dict, error)
}

// VarsQuery asks for the variables of a host, or of groups, below a directory.
type VarsQuery struct {
	Path, Stage string
	Host        *Host
	Groups      []*Group
}

// The stages at which variables are read.
const (
	AtInventory = "inventory" // after the sources
	AtTask      = "task"
	AtAll       = "all" // by commands and plugins that list variables
)

// filesRunAt reports whether group_vars and host_vars are read at a stage.
func filesRunAt(c *config.Config, stage string) bool {
	if c == nil {
		return stage != AtInventory
	}
	if v, err := c.Option("vars", "host_group_vars", "stage", nil, nil); err == nil && v.Value != nil {
		allowed := value.Str(v.Value)
		return allowed == AtAll || allowed == stage
	}
	switch stage {
	case AtInventory:
		return c.String("RUN_VARS_PLUGINS") != "demand"
	case AtTask:
		return c.String("RUN_VARS_PLUGINS") != "start"
	}
	return true
}

// Vars returns the variables of groups, or of a host, that files and plugins
// have for base: later ones win. They are shared and must not be changed.
func (d *VarsDirs) Vars(base string, host *Host, groups ...*Group) ([]*value.Dict, error) {
	if d.plugins == nil || d.plugins.HasVars() == 0 {
		return d.read(base, host, groups)
	}
	said, err := d.ask(VarsQuery{Path: base, Stage: d.stage, Host: host, Groups: groups})
	if err != nil {
		return nil, err
	}
	var out []*value.Dict
	for _, s := range said {
		if s != nil {
			out = append(out, s)
			continue
		}
		files, err := d.read(base, host, groups)
		if err != nil {
			return nil, err
		}
		out = append(out, files...)
	}
	return out, nil
}

// answer is the cached reply of the plugins to a query.
type answer struct {
	done chan struct{}
	said []*value.Dict
	err  error
}

// ask calls the plugins, once for each query until Renew.
func (d *VarsDirs) ask(q VarsQuery) ([]*value.Dict, error) {
	names := []string{q.Path, ""}
	if q.Host != nil {
		names[1] = q.Host.Name
	}
	for _, g := range q.Groups {
		names = append(names, g.Name)
	}
	key := strings.Join(names, "\x00")
	d.mu.Lock()
	a := d.answers[key]
	if a != nil {
		d.mu.Unlock()
		<-a.done
		return a.said, a.err
	}
	a = &answer{done: make(chan struct{})}
	d.answers[key] = a
	d.mu.Unlock()
	defer close(a.done)
	a.said, a.err = d.plugins.Vars(q)
	d.trace.fromPlugins(a.said, q.Path)
	return a.said, a.err
}

// Renew discards the cached replies of the plugins, which may be out of date.
func (d *VarsDirs) Renew() {
	if d == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.answers)
	d.gen.Add(1)
}

// Generation changes when what Vars returned may be out of date.
func (d *VarsDirs) Generation() uint64 {
	if d == nil || d.plugins == nil {
		return 0
	}
	n := int64(d.plugins.HasVars())
	if n == 0 {
		return 0
	}
	if d.places.Swap(n) != n {
		d.Renew()
	}
	return d.gen.Load()
}

// read returns the variables of files.
func (d *VarsDirs) read(base string, host *Host, groups []*Group) ([]*value.Dict, error) {
	var out []*value.Dict
	var names []string // of the groups in out
	add := func(kind, name string) error {
		v, err := d.load(base, kind, name)
		if err == nil && v.Len() > 0 {
			out = append(out, v)
			names = append(names, name)
		}
		return err
	}
	if host != nil {
		err := add("host_vars", host.Name)
		return out, err
	}
	for _, g := range groups {
		if err := add("group_vars", g.Name); err != nil {
			return nil, err
		}
	}
	if d.merge && len(out) > 1 {
		return []*value.Dict{d.mergeGroups(base, names)}, nil
	}
	return out, nil
}

// EnabledVars are the enabled vars plugins without host_group_vars, and whether
// that one is enabled.
func EnabledVars(c *config.Config) (others []string, files bool) {
	others = slices.Clone(c.Strings("VARIABLE_PLUGINS_ENABLED"))
	n := len(others)
	others = slices.DeleteFunc(others, func(name string) bool {
		return strings.TrimPrefix(strings.TrimPrefix(name, "ansible.builtin."), "ansible.legacy.") == "host_group_vars"
	})
	return others, len(others) < n
}
