package record

import (
	"maps"
	"slices"
	"sync"
)

const typeInventory = "inventory"

// Inventory describes hosts of the inventory, as it was at the start of the run, before the first
// line in which they take part. A record therefore grows with its run, and not with the inventory.
type Inventory struct {
	Hosts []string `json:"hosts"`
	// These are as in Hosts, with Ranges of this line's hosts. Groups is absent if the Hosts line
	// has all.
	Groups            map[string]string `json:"groups,omitempty"`
	HostVariables     map[string]string `json:"host_variables,omitempty"`
	PortableVariables map[string]string `json:"portable_variables,omitempty"`
}

func (*Inventory) kind() string { return typeInventory }

// IsPartial reports whether the inventory had further hosts, which took no part in the run.
func (h *Hosts) IsPartial() bool { return len(h.Hosts) < h.InventorySize }

// with returns a copy of h that has the hosts, groups and digests of lines too.
func (h *Hosts) with(lines []*Inventory) *Hosts {
	if h == nil || len(lines) == 0 {
		return h
	}
	out := *h
	out.Hosts = slices.Clip(h.Hosts)
	places := make(map[string]int, len(h.Hosts))
	for i, name := range h.Hosts {
		places[name] = i
	}

	groups, variables, portable := members{}, members{}, members{}
	described := map[string]bool{} // a resumed run describes its hosts again
	for _, l := range lines {
		own := make([]int, len(l.Hosts))
		for i, name := range l.Hosts {
			place, known := places[name]
			switch {
			case described[name], !known && !h.IsPartial(): // the inventory may lose a host before a resume
				place = -1
			case !known:
				place, out.Hosts = len(out.Hosts), append(out.Hosts, name)
			}
			own[i], described[name] = place, true
		}
		groups.add(l.Groups, own)
		variables.add(l.HostVariables, own)
		portable.add(l.PortableVariables, own)
	}

	out.Groups = groups.ranges(h.Groups, len(h.Hosts))
	out.HostVariables = variables.ranges(h.HostVariables, len(h.Hosts))
	out.PortableVariables = portable.ranges(h.PortableVariables, len(h.Hosts))
	return &out
}

// members has the places of the hosts of each group or digest.
type members map[string][]int

// add adds sets of the hosts of a line. places has the place of each of those, or -1 to leave it
// out.
func (m members) add(sets map[string]string, places []int) {
	for name, text := range sets {
		for _, i := range Numbers(text, len(places)) {
			if places[i] >= 0 {
				m[name] = append(m[name], places[i])
			}
		}
	}
}

// ranges returns the union of m and of earlier sets, which are Ranges of that many hosts.
func (m members) ranges(earlier map[string]string, hosts int) map[string]string {
	if len(m) == 0 {
		return earlier
	}
	out := make(map[string]string, len(earlier)+len(m))
	maps.Copy(out, earlier)
	for name, places := range m {
		out[name] = Ranges(append(Numbers(earlier[name], hosts), places...))
	}
	return out
}

// size counts the hosts of a line and of each of its sets, up to a little more than maxMembers.
func (l *Inventory) size() int {
	sum := len(l.Hosts)
	for _, sets := range []map[string]string{l.Groups, l.HostVariables, l.PortableVariables} {
		for _, text := range sets {
			if sum += len(Numbers(text, len(l.Hosts))); sum > maxMembers {
				return sum
			}
		}
	}
	return sum
}

// listing returns the line with only what a Summary takes from it.
func (l *Inventory) listing() *Inventory { return &Inventory{Hosts: l.Hosts, Groups: l.Groups} }

// completeHosts returns a Hosts line, which r has just read, with the hosts and groups that follow
// it.
func (r *Reader) completeHosts(h *Hosts) *Hosts {
	var lines []*Inventory
	listed, size := map[string]bool{}, 0
	for len(h.Hosts)+len(listed) < h.InventorySize {
		line, err := r.nextOf(typeInventory)
		l, ok := line.(*Inventory)
		if !ok || err != nil { // damage is reported by the readers of the whole record
			break
		}
		l = l.listing()
		if size += l.size(); size > maxMembers {
			break
		}
		lines = append(lines, l)
		for _, name := range l.Hosts {
			listed[name] = true
		}
	}
	return h.with(lines)
}

// describe adds a line to a report.
func (b *Builder) describe(l *Inventory) {
	size := l.size()
	if b.members += size; b.members > maxMembers {
		b.out.Cut = true
		return
	}
	b.described, b.isMerged = append(b.described, l), false
	b.weigh(8*size, l.Hosts...)
}

// describer writes the Inventory lines of a Recorder.
type describer struct {
	mu       sync.Mutex // held until the line is written, so that it precedes those of other goroutines
	describe func(hosts []string) *Inventory
}

// Describe sets the source of Inventory lines. It must be called before the first event. describe
// returns the line for those of some hosts that it has not described yet, or nil if there are none.
func (r *Recorder) Describe(describe func(hosts []string) *Inventory) {
	r.describer.describe = describe
}

// introduce describes the hosts that take part in the run from l on.
func (r *Recorder) introduce(l Line) {
	if r.describer.describe == nil {
		return
	}
	var hosts []string
	switch l := l.(type) {
	case *Play:
		hosts = l.Hosts
	case *Logins:
		hosts = l.Hosts
	case *Changes:
		hosts = []string{l.Host}
	default:
		return
	}
	r.describer.mu.Lock()
	defer r.describer.mu.Unlock()
	if line := r.describer.describe(hosts); line != nil {
		r.Line(line)
	}
}
