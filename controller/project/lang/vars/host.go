package vars

import (
	"slices"
	"sync"
	"sync/atomic"

	"volant/controller/project/inventory"
	"volant/internal/py/value"
)

// hostState is what a run knows of one host.
type hostState struct {
	name     string
	begin    sync.Once // reads the cached facts
	facts    atomic.Pointer[factSet]
	set      table // set_fact and register
	included table // include_vars

	fetched table // controller paths that fetch filed for the host

	// sent are the names of inventory variables that a managed host had a say
	// in: add_host with what another host sent.
	sent table

	building sync.Mutex // one builds the layers
	built    atomic.Pointer[builtLayers]
	// builtForTask has the layers with varsRoots. hostvars needs the others at the same time.
	builtForTask atomic.Pointer[builtLayers]
}

// builtLayers are a host's layers with what they hold for.
type builtLayers struct {
	gen [2]uint64 // of the inventory and of the vars plugins
	*hostLayers
}

// marked reports whether a managed host influenced the inventory's variable.
func (h *hostState) marked(name string) bool {
	if h == nil {
		return false
	}
	_, ok := h.sent.get(name)
	return ok
}

// hostLayers are the shared dicts of a host's inventory variables.
type hostLayers struct {
	dicts      []*value.Dict // from the top: host_vars, the host's, groups'
	groups     []group       // of dicts, only for hash_behaviour=merge
	hostFiles  int           // how many of dicts are from host_vars
	groupNames *value.List
	basedir    string // of the plays that they hold for
	roots      varsRoots
	known      bool // the inventory has the host
}

// layersOf returns the host's layers for plays in basedir.
func (s *Store) layersOf(h *hostState, basedir string, roots varsRoots) (*hostLayers, error) {
	built := &h.built
	if roots != "" {
		built = &h.builtForTask
	}
	gen := [2]uint64{s.gen.Load(), s.opt.Dirs.Generation()}
	current := func() *hostLayers {
		if b := built.Load(); b != nil && b.gen == gen && b.basedir == basedir && b.roots == roots {
			return b.hostLayers
		}
		return nil
	}
	if l := current(); l != nil {
		return l, nil
	}
	h.building.Lock()
	defer h.building.Unlock()
	if l := current(); l != nil {
		return l, nil
	}
	l, err := s.buildHost(h.name, basedir, roots, nil)
	if err != nil {
		return nil, err
	}
	built.Store(&builtLayers{gen, l})
	return l, nil
}

// precedenceDefault is ansible-core's VARIABLE_PRECEDENCE.
var precedenceDefault = []string{
	"all_inventory", "groups_inventory", "all_plugins_inventory",
	"all_plugins_play", "groups_plugins_inventory", "groups_plugins_play",
}

// buildHost stacks the inventory variables of a host. levels, unless nil, gets the level of each layer.
func (s *Store) buildHost(name, basedir string, roots varsRoots, levels map[*value.Dict]Level) (*hostLayers, error) {
	s.invMu.RLock()
	defer s.invMu.RUnlock()
	inv := s.opt.Inventory
	l := &hostLayers{groupNames: value.ListOf(), basedir: basedir, roots: roots}
	if inv == nil {
		return l, nil
	}
	var bases []string
	if s.opt.Dirs != nil {
		bases = inv.Bases()
	}
	// up collects from the bottom; dicts is its reverse.
	var up []*value.Dict
	var level Level
	sizes := make([]int, 1, 16) // of up, at the start of each level
	add := func(d *value.Dict, err error) error {
		if err == nil && d.Len() > 0 {
			s.noteReserved(d)
			up = append(up, d)
			if levels != nil {
				levels[d] = level
			}
		}
		return err
	}
	files := func(dirs []string, h *inventory.Host, groups ...*inventory.Group) error {
		if s.opt.Dirs == nil || h == nil && len(groups) == 0 {
			return nil
		}
		for _, dir := range dirs {
			found, err := s.opt.Dirs.Vars(dir, h, groups...)
			if err != nil {
				return err
			}
			for _, d := range found {
				_ = add(d, nil)
			}
		}
		return nil
	}
	host := inv.Seen(name)
	l.known = host != nil
	var groups []*inventory.Group
	if host != nil {
		for _, g := range host.SortedGroups() {
			if g.Name != "all" {
				groups = append(groups, g)
			}
		}
	}
	var all []*inventory.Group
	if g := inv.Group("all"); g != nil {
		all = []*inventory.Group{g}
	}
	play := roots.dirs(basedir)
	order := precedenceDefault
	if s.opt.Config != nil {
		if o := s.opt.Config.Strings("VARIABLE_PRECEDENCE"); len(o) > 0 {
			order = o
		}
	}
	for _, step := range order {
		var err error
		level = groupLevels[step]
		switch step {
		case "all_inventory":
			for _, g := range all {
				err = add(g.Vars, nil)
			}
		case "groups_inventory":
			for _, g := range groups {
				err = add(g.Vars, nil)
			}
		case "all_plugins_inventory":
			err = files(bases, nil, all...)
		case "all_plugins_play":
			err = files(play, nil, all...)
		case "groups_plugins_inventory":
			err = files(bases, nil, groups...)
		case "groups_plugins_play":
			err = files(play, nil, groups...)
		}
		if err != nil {
			return nil, err
		}
		sizes = append(sizes, len(up))
	}
	level = InventoryHost
	if host != nil {
		if err := add(host.Vars, nil); err != nil {
			return nil, err
		}
	}
	if host == nil {
		host = &inventory.Host{Name: name, Vars: value.NewDict(0)}
	}
	belowFiles := len(up)
	level = InventoryHostVars
	if err := files(bases, host); err != nil {
		return nil, err
	}
	sizes = append(sizes, belowFiles, len(up))
	level = PlaybookHostVars
	if err := files(play, host); err != nil {
		return nil, err
	}
	for i := len(up) - 1; i >= 0; i-- {
		l.dicts = append(l.dicts, up[i])
	}
	for _, n := range slices.Backward(sizes) {
		s.endGroup(&l.groups, l.dicts[:len(up)-n], false)
	}
	l.hostFiles, l.groupNames = len(up)-belowFiles, groupNames(host)
	return l, nil
}

// groupNames is the magic variable of that name: sorted, without all.
func groupNames(h *inventory.Host) *value.List {
	var names []string
	for _, g := range h.Groups {
		if g.Name != "all" {
			names = append(names, g.Name)
		}
	}
	sortStrings(names)
	return value.Strings(names...)
}

// SetFact stores what set_fact or register gave a host.
func (s *Store) SetFact(host, name string, v any, marked bool) {
	s.warnInert(name, v, nil)
	s.host(host).set.set(name, v, marked)
	s.versions.of(name).Add(1)
}

// SetFetched notes where on the controller a file of the host's was filed.
func (s *Store) SetFetched(host, path string) { s.host(host).fetched.set(path, nil, true) }

// Fetched reports whether path is where a file of the host's own was filed in
// this run.
func (s *Store) Fetched(host, path string) bool {
	_, ok := s.host(host).fetched.get(path)
	return ok
}

// MarkInventory says that a managed host influenced variables of the
// inventory's host, or in its magic variables.
func (s *Store) MarkInventory(host string, names ...string) {
	h := s.host(host)
	for _, n := range names {
		h.sent.set(n, nil, true)
		if n == "inventory_hostname" || n == "group_names" {
			s.named.Store(true)
		}
	}
	s.versions.all.Add(1)
}

// Include stores a variable of include_vars. A dict is merged into the one
// that is there only where hash_behaviour is merge.
func (s *Store) Include(host, name string, v any, marked bool) {
	s.warnInert(name, v, nil)
	h := s.host(host)
	if s.merge {
		if old, ok := h.included.get(name); ok {
			a, ok1 := old.v.(*value.Dict)
			b, ok2 := v.(*value.Dict)
			if ok1 && ok2 {
				v, marked = inventory.MergeDicts(a, b), marked || old.marked
			}
		}
	}
	h.included.set(name, v, marked)
	s.versions.of(name).Add(1)
}

// NameMarked reports whether a managed host influenced the name that add_host gave to a host.
func (s *Store) NameMarked(host string) bool { return s.host(host).marked("inventory_hostname") }
