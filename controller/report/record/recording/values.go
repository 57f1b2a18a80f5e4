package recording

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"volant/controller/engine/run"
	"volant/controller/project/inventory"
	"volant/controller/project/reads"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/value"
)

// sourceVariables are the variables that the inventory's sources define. Tasks that change the
// inventory later do not affect them.
type sourceVariables struct {
	key   []byte
	merge bool              // hash_behaviour
	dirs  *strings.Replacer // removes the project's directories
	hosts []sourceHost
	// members has the places in hosts by group, in the order of the group.
	members map[string][]int
}

type sourceHost struct {
	own    *value.Dict
	groups *sourceGroups
}

// sourceGroups is shared by the hosts that are in the same groups.
type sourceGroups struct {
	names   string
	layers  []*value.Dict // the last one wins
	merged  *value.Dict   // nil until it is needed, like digests
	digests map[string]string
}

// withoutProjectDirs returns what removes the project's directories from a text.
func withoutProjectDirs(j *run.Project) *strings.Replacer {
	where := j.PlanProject()
	var dirs []string
	for _, dir := range []string{where.Dir, where.RealDir, where.Checkout} {
		if len(dir) > 1 {
			dirs = append(dirs, dir, "")
		}
	}
	return strings.NewReplacer(dirs...)
}

// newSourceVariables notes the variables of the project's inventory, before any task has run.
func newSourceVariables(key []byte, j *run.Project) *sourceVariables {
	s := &sourceVariables{key: key, merge: j.Config.String("DEFAULT_HASH_BEHAVIOUR") == "merge", dirs: withoutProjectDirs(j)}
	precedence := j.Config.Strings("VARIABLE_PRECEDENCE")
	allWins := slices.Index(precedence, "all_inventory") > slices.Index(precedence, "groups_inventory")
	all := j.Inventory.Group("all")
	shared := map[string]*sourceGroups{}
	places := map[*inventory.Host]int{}
	for place, h := range j.Inventory.Hosts() {
		places[h] = place
		var names []string
		var layers []*value.Dict
		for _, g := range h.SortedGroups() {
			if g != all {
				names = append(names, g.Name)
				layers = append(layers, g.Vars)
			}
		}
		if allWins {
			layers = append(layers, all.Vars)
		} else {
			layers = slices.Insert(layers, 0, all.Vars)
		}
		slices.Sort(names)
		text := strings.Join(names, "\x00")
		if shared[text] == nil {
			shared[text] = &sourceGroups{names: text, layers: layers}
		}
		s.hosts = append(s.hosts, sourceHost{own: h.Vars, groups: shared[text]})
	}

	s.members = map[string][]int{}
	for _, g := range j.Inventory.Groups() {
		for _, h := range g.AllHosts() {
			if place, listed := places[h]; listed {
				s.members[g.Name] = append(s.members[g.Name], place)
			}
		}
	}
	return s
}

// values returns record.Values for some names, and for the hosts at the places that covers accepts.
func (s *sourceVariables) values(names []string, covers func(place int) bool) record.Values {
	wanted := map[string]bool{record.AddressVariable: true}
	for _, name := range names {
		wanted[name] = true
	}
	hosts := map[string]rangesByName{}
	for place, h := range s.hosts {
		if !covers(place) {
			continue
		}
		for name, digest := range s.digests(h, wanted) {
			if !wanted[name] {
				continue
			}
			if hosts[name] == nil {
				hosts[name] = rangesByName{}
			}
			hosts[name].add(digest, place)
		}
	}
	out := record.Values{}
	for name, byDigest := range hosts {
		out[name] = byDigest.texts()
	}
	for _, name := range names {
		if group, isOrder := strings.CutPrefix(name, reads.OrderPrefix); isOrder {
			out[name] = s.positions(group)
		}
	}
	return out
}

// positions returns the values of the variable for the order of a group.
func (s *sourceVariables) positions(group string) map[string]string {
	byPosition := map[string]string{}
	for position, place := range s.members[group] {
		byPosition[strconv.Itoa(position)] = record.Ranges([]int{place})
	}
	return byPosition
}

// digests returns the digests of at least the wanted variables of a host.
func (s *sourceVariables) digests(h sourceHost, wanted map[string]bool) map[string]string {
	g := h.groups
	if g.digests == nil {
		g.merged, g.digests = value.NewDict(0), map[string]string{}
		for _, layer := range g.layers {
			g.merged = inventory.CombineVars(g.merged, layer, s.merge)
		}
		for name, v := range g.merged.All() {
			s.addDigest(g.digests, wanted, value.Str(name), v)
		}
		g.digests[reads.GroupNames] = keyed(s.key, []byte(reads.GroupNames+"\x00"+g.names))
	}
	digests := maps.Clone(g.digests)
	for name, v := range h.own.All() {
		below, belowIsDict := g.merged.Lookup(name).(*value.Dict)
		if own, isDict := v.(*value.Dict); s.merge && isDict && belowIsDict {
			v = inventory.MergeDicts(below, own)
		}
		s.addDigest(digests, wanted, value.Str(name), v)
	}
	if wanted[record.Everything] {
		var all []byte
		for _, name := range slices.Sorted(maps.Keys(digests)) {
			if name != reads.GroupNames && !inventory.IsEnrollmentVariable(name) {
				all = append(all, digests[name]...)
			}
		}
		digests[record.Everything] = keyed(s.key, all)
	}
	return digests
}

func (s *sourceVariables) addDigest(digests map[string]string, wanted map[string]bool, name string, v any) {
	isMagic := name == "inventory_dir" || name == "inventory_file" || name == reads.GroupNames
	if !isMagic && (wanted[name] || wanted[record.Everything]) {
		text := s.dirs.Replace(events.Dump(stillEncrypted(v, 0), -1, false))
		digests[name] = keyed(s.key, []byte(name+"\x00"+text))
	}
}

// stillEncrypted replaces vaulted values by their ciphertext, so that a digest is the same with
// and without the password.
func stillEncrypted(v any, depth int) any {
	if depth > value.MaxDepth {
		return nil
	}
	switch v := v.(type) {
	case *value.Vault:
		return v.Ciphertext
	case *value.List:
		out := &value.List{Items: make([]any, len(v.Items))}
		for i, item := range v.Items {
			out.Items[i] = stillEncrypted(item, depth+1)
		}
		return out
	case *value.Dict:
		out := value.NewDict(v.Len())
		for key, item := range v.All() {
			out.Set(key, stillEncrypted(item, depth+1))
		}
		return out
	}
	return v
}

// Listing returns the project's inventory with the values of some variables.
func Listing(j *run.Project, names []string) (*record.Listing, error) {
	key := digestKey(j)
	if key == nil {
		return nil, errNoKey
	}
	l := &record.Listing{Hosts: []string{}, Values: newSourceVariables(key, j).values(names, func(int) bool { return true })}
	index := map[string]int{}
	for i, h := range j.Inventory.Hosts() {
		l.Hosts = append(l.Hosts, h.Name)
		index[h.Name] = i
	}
	l.Groups = groupRanges(j.Inventory, index)
	return l, nil
}
