package vars

import (
	"slices"
	"sync/atomic"

	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/reads"
)

// shareFrom is the number of hosts in a play from which they share the results of templates.
const shareFrom = 16

// changeCounts counts the changes to what hostvars shows. A counter increases after its change.
type changeCounts struct {
	all    atomic.Uint64
	byName [1024]atomic.Uint64 // several names may have one counter
}

// of returns the counter of a variable.
func (v *changeCounts) of(name string) *atomic.Uint64 {
	var hash uint
	for i := range len(name) {
		hash = hash*31 + uint(name[i])
	}
	return &v.byName[hash%uint(len(v.byName))]
}

// InventoryVersion increases with each Change.
func (s *Store) InventoryVersion() uint64 { return s.gen.Load() }

// ExtraChanged must be called after a variable of Extra was set or removed.
func (s *Store) ExtraChanged(name string) { s.versions.of(name).Add(1) }

var (
	_ template.Fleet      = hosts{}
	_ template.StableVars = (*Context)(nil)
)

type fleetIdentity struct {
	store   *Store
	basedir string
	play    *Play
	task    *playbook.Task
}

// Identity implements template.Fleet. Reading a variable of a host may count as a read of all that
// this host has read so far, so outcomes with tracked reads hold for one task only.
func (h hosts) Identity() any {
	id := fleetIdentity{store: h.s, basedir: h.basedir()}
	if h.c.reader != nil {
		id.play, id.task = h.c.play, h.c.task
	}
	return id
}

// Version implements template.Fleet.
func (h hosts) Version(name string) uint64 {
	version := h.s.versions.of(name).Load()
	if name == "" {
		version += h.s.versions.all.Load() + h.s.gen.Load() + h.s.opt.Dirs.Generation()
	}
	return version
}

// Implicit implements template.Fleet.
func (h hosts) Implicit(host string) (implicit bool) {
	h.s.Inventory(func(inv *inventory.Inventory) {
		found := inv.Seen(host)
		implicit = found != nil && found.Implicit
	})
	return implicit
}

// Fork implements template.Fleet.
func (h hosts) Fork() template.Fleet {
	c := &Context{store: h.s, play: h.c.play, localhost: new(string)}
	if h.c.reader != nil {
		c.reader = h.s.tracker.Begin("")
	}
	return hosts{h.s, c}
}

// Adopt implements template.Fleet.
func (h hosts) Adopt(fork template.Fleet) {
	if other, ok := fork.(hosts); ok {
		h.c.reader.AddAll(other.c.reader)
	}
}

// NoteHost implements template.Fleet.
func (h hosts) NoteHost(host string) { h.c.reader.Add(reads.Peer, host) }

// NoteVariable implements template.Fleet.
func (h hosts) NoteVariable(host, name string, defined bool) {
	h.c.reader.VariableOf(host, name, defined)
	h.s.checkPeerVariable(h.c.reader, host, name, defined)
}

// Stable implements template.StableVars. A running task edits its result and its loop variables
// in place.
func (c *Context) Stable(name string) bool {
	for _, o := range c.overlay {
		if o.name == name && !o.gone {
			return o.lazy == nil && template.IsScalar(o.v)
		}
	}
	return name != "_task" && !slices.Contains(c.FallbackNames, name)
}
