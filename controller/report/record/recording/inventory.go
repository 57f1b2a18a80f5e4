package recording

import (
	"slices"
	"strings"

	"volant/controller/engine/run"
	"volant/controller/project/inventory"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/value"
)

// maxListed is the size up to which every record lists the whole inventory, in at most a few KB.
const maxListed = 500

// listsInventory reports whether the record names the hosts that take no part in the run. A server
// needs them: it takes the groups of its fleet from records, and finds hosts that arrive and leave.
func (c *Recording) listsInventory(j *run.Project, hosts int) bool {
	_, ofJob := j.Getenv("VOLANT_JOB")
	ofServer := ofJob || ServerRequest(j.Surroundings) != 0 || c.lent != nil
	return hosts <= maxListed || ofServer || c.sending != nil || c.dir.HasServer()
}

// snapshot is the inventory as it was before add_host, group_by or a refresh has changed it. It
// makes the lines record.Inventory.
type snapshot struct {
	key      []byte // of digests; nil for none
	dir      string // the project's directory; "" without portable digests
	isListed bool   // the line record.Hosts has the groups

	places map[string]int
	hosts  []snapshotHost
	groups map[*inventory.Group]*snapshotGroup
}

type snapshotHost struct {
	vars      *value.Dict // add_host replaces them, and does not change them
	groups    []*inventory.Group
	described bool
}

type snapshotGroup struct {
	rank             int // in the order in which variables apply
	digest, portable string
}

func newSnapshot(inv *inventory.Inventory, key []byte, dir string, isListed bool) *snapshot {
	hosts := inv.Hosts()
	s := &snapshot{
		key: key, dir: dir, isListed: isListed,
		places: make(map[string]int, len(hosts)), hosts: make([]snapshotHost, len(hosts)), groups: map[*inventory.Group]*snapshotGroup{},
	}
	for i, h := range hosts {
		s.places[h.Name] = i
		s.hosts[i] = snapshotHost{vars: h.Vars, groups: slices.Clone(h.Groups)}
	}
	for rank, g := range inventory.SortGroups(inv.Groups()) {
		group := &snapshotGroup{rank: rank}
		s.groups[g] = group
		if key == nil {
			continue
		}
		text := variablesText(g.Vars)
		group.digest = keyed(key, []byte(g.Name+"="+text))
		if dir != "" {
			group.portable = keyed(key, []byte(g.Name+"="+strings.ReplaceAll(text, dir, "")))
		}
	}
	return s
}

// describe implements the function of record.Recorder.Describe. Hosts with the same groups and
// variables have the same digest. The portable one ignores the project's directory in values such
// as inventory_file.
func (s *snapshot) describe(names []string) *record.Inventory {
	var described []string
	for _, name := range names {
		if place, known := s.places[name]; known && !s.hosts[place].described {
			s.hosts[place].described = true
			described = append(described, name)
		}
	}
	if len(described) == 0 {
		return nil
	}

	groups, digests, portable := rangesByName{}, rangesByName{}, rangesByName{}
	for i, name := range described {
		h := &s.hosts[s.places[name]]
		h.groups = slices.DeleteFunc(h.groups, func(g *inventory.Group) bool { return s.groups[g] == nil })
		slices.SortFunc(h.groups, func(a, b *inventory.Group) int { return s.groups[a].rank - s.groups[b].rank })
		for _, g := range h.groups {
			if !s.isListed && g.Name != "all" {
				groups.add(g.Name, i)
			}
		}
		if s.key == nil {
			continue
		}
		text := variablesText(h.vars)
		digests.add(s.digest(text, h.groups, func(g *snapshotGroup) string { return g.digest }), i)
		if s.dir != "" {
			portable.add(s.digest(strings.ReplaceAll(text, s.dir, ""), h.groups, func(g *snapshotGroup) string { return g.portable }), i)
		}
	}
	return &record.Inventory{Hosts: described, Groups: groups.texts(), HostVariables: digests.texts(), PortableVariables: portable.texts()}
}

// digest digests the text of a host's variables with the digests of its sorted groups.
func (s *snapshot) digest(variables string, groups []*inventory.Group, of func(*snapshotGroup) string) string {
	text := []byte(variables)
	for _, g := range groups {
		text = append(append(text, 0), of(s.groups[g])...)
	}
	return keyed(s.key, text)
}

// variablesText returns the variables that digests cover. Connection variables do not count, nor do
// those of an enrolled host that change by themselves.
func variablesText(vars *value.Dict) string {
	// Other hosts keep the digests of earlier releases, with which their baselines were recorded.
	enrolled := vars.Has("volant_relay")
	kept := value.NewDict(0)
	for k, v := range vars.All() {
		name, _ := value.Text(k)
		changesByItself := inventory.IsEnrollmentVariable(name) || name == "inventory_dir" || name == "inventory_file"
		if !strings.HasPrefix(name, "ansible_") && (!enrolled || !changesByItself) {
			kept.Set(k, v)
		}
	}
	if kept.Len() == 0 {
		return ""
	}
	return events.Dump(kept, -1, true)
}
