package vars

import (
	"strings"
	"sync"
	"sync/atomic"

	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/reads"
	"volant/controller/project/usererr"
	"volant/internal/plural"
)

// maxHiddenNames is how many hidden hosts the warning about them names.
const maxHiddenNames = 10

// tracking is the state of a Store whose reads are tracked.
type tracking struct {
	tracker      *reads.Tracker // nil: they are not
	warnedHidden sync.Once
	leftOut      atomic.Pointer[[]*LeftOut] // the slice is never changed
}

// Track reports to t what is read from now on. Call it before tasks run.
func (s *Store) Track(t *reads.Tracker) { s.tracker = t }

// Tracker returns what Track was given, or nil.
func (s *Store) Tracker() *reads.Tracker { return s.tracker }

// PlayReads returns what is read for a play as a whole, or nil.
func (s *Store) PlayReads(p *playbook.Play) *reads.Set {
	if s.tracker == nil {
		return nil
	}
	return s.tracker.Play(p.Pos) // each batch has a copy of the play
}

// Groups returns the groups on which the hosts of the play depend.
func (p *Play) Groups() (groups []string) {
	p.store.Inventory(func(inv *inventory.Inventory) {
		groups, _ = inv.PatternInputs(p.batch.Load().Patterns...)
	})
	return groups
}

// playHostNames are the magic variables that list hosts of the play.
var playHostNames = map[string]bool{
	"ansible_play_hosts_all": true, "ansible_play_hosts": true, "ansible_play_batch": true, "play_hosts": true, "ansible_current_hosts": true,
}

// noteLookup reports that a variable was looked up.
func (c *Context) noteLookup(name string, defined bool) {
	if c.reader == nil {
		return
	}
	c.reader.VariableOf(c.host, name, defined)
	if c.play == nil || c.peer {
		c.store.checkPeerVariable(c.reader, c.host, name, defined)
	}
	if c.play != nil && playHostNames[name] {
		for _, group := range c.play.Groups() {
			c.reader.Add(reads.Group, group)
			c.reader.Add(reads.Variable, reads.OrderPrefix+group)
		}
	}
}

// ReadForHost makes reads count for the task's host, and not for the task, until restore is called.
func (c *Context) ReadForHost() (restore func()) {
	ofTask := c.reader
	if ofTask == nil {
		return func() {}
	}
	c.reader = c.store.tracker.Host(ofTask.Host())
	return func() { c.reader = ofTask }
}

var _ template.Inputs = hosts{}

// Reader implements template.Inputs.
func (h hosts) Reader() string { return h.c.reader.Host() }

// ReadStore implements template.Inputs.
func (h hosts) ReadStore(lookup string) { h.c.reader.Add(reads.Store, lookup) }

// ReadEnvironment implements template.Inputs.
func (h hosts) ReadEnvironment(name string) { h.c.reader.Add(reads.Environment, name) }

// ReadGroup implements template.Inputs.
func (h hosts) ReadGroup(name string) {
	if h.c.reader == nil {
		return
	}
	var size int
	var hidden []string
	h.s.Inventory(func(inv *inventory.Inventory) {
		group := inv.Group(name)
		if group != nil {
			size = len(group.AllHosts())
		}
		if name == reads.Everything || inv.HasHidden(name) {
			hidden = inv.HiddenHosts()
		}
	})
	h.c.reader.Members(name, size)
	h.s.checkGroup(h.c.reader, name)
	if len(hidden) > 0 {
		h.s.warnedHidden.Do(func() { h.s.warnHidden(hidden) })
	}
}

// ReadOrder implements template.Inputs.
func (h hosts) ReadOrder(name string) { h.c.reader.Add(reads.Variable, reads.OrderPrefix+name) }

// readPattern reports what the hosts of a pattern depend on.
func (h hosts) readPattern(pattern string) {
	if h.c.reader == nil {
		return
	}
	var groups, names []string
	h.s.Inventory(func(inv *inventory.Inventory) { groups, names = inv.PatternInputs(pattern) })
	for _, name := range groups {
		h.ReadGroup(name)
		h.ReadOrder(name)
	}
	for _, name := range names {
		h.c.reader.Add(reads.Peer, name)
	}
}

func (s *Store) warnHidden(hidden []string) {
	names := strings.Join(hidden[:min(len(hidden), maxHiddenNames)], ", ")
	if more := len(hidden) - maxHiddenNames; more > 0 {
		names += " and " + plural.Count(more, "other host")
	}
	usererr.Warn(s.opt.Sink, "These hosts are absent or have not converged yet, so groups and hostvars leave them out: %s", names)
}
