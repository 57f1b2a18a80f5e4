package reads

import (
	"strings"
	"sync"
)

// Set is what a host, one of its tasks, or a play has read. It is safe for concurrent use.
type Set struct {
	tracker *Tracker
	number  int64 // orders the locks of two sets
	host    string

	mu   sync.Mutex // guards what follows
	read inputSet
	// unevaluated is what tasks have read whose effect check mode could not determine.
	unevaluated inputSet
	// onlyFailed has the IDs that only failed tasks of a host have read.
	onlyFailed bitSet
	missing    error
}

// Host is the host whose reads these are, or "".
func (s *Set) Host() string {
	if s == nil {
		return ""
	}
	return s.host
}

// Add notes that an input was read.
func (s *Set) Add(kind Kind, name string) {
	if s == nil || (kind == Peer && name == s.host) {
		return
	}
	if kind == Peer {
		if place, inInventory := s.tracker.places[name]; inInventory {
			s.addPeer(place)
			return
		}
	}
	id := s.tracker.id(kind, name)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.read.names.add(id)
}

func (s *Set) addPeer(place int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.read.peers.add(place)
	s.read.names.add(groupNamesID)
}

// Members notes that the members of a group were read, of which it has size now. If tasks may have
// chosen them, what those tasks have read counts too.
func (s *Set) Members(group string, size int) {
	if s == nil {
		return
	}
	s.Add(Group, group)
	t := s.tracker
	if original, inSources := t.opt.Groups[group]; t.regroups.Load() && (!inSources || size != original) {
		s.inherit(t.regrouped)
	}
}

// VariableOf notes that a variable of a host was looked up. If a task of another host may have
// computed it, or decided not to, what that host has read counts too.
func (s *Set) VariableOf(host, name string, defined bool) {
	if s == nil {
		return
	}
	s.Add(Variable, name)
	if host == s.host || host == "" {
		return
	}
	_, stored := s.tracker.stored.Load(name)
	if stored || (!defined && !strings.HasPrefix(name, "ansible_")) {
		s.inherit(s.tracker.Host(host))
	}
}

// DependOn notes that a value or a decision of another host applies to this one.
func (s *Set) DependOn(other *Set) {
	if s != nil && other != nil {
		s.inherit(other)
		s.Add(Peer, other.host)
	}
}

// AddAll notes that all inputs of another set were read.
func (s *Set) AddAll(other *Set) {
	if s != nil {
		s.inherit(other)
		s.NoteMissing(other.Missing())
	}
}

// NoteMissing notes why something that was read is not what a run on all hosts would read. Only the
// first reason is kept.
func (s *Set) NoteMissing(reason error) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.missing == nil {
		s.missing = reason
	}
}

// Missing returns what NoteMissing was given, or nil.
func (s *Set) Missing() error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.missing
}

// inherit adds the reads of another set.
func (s *Set) inherit(other *Set) {
	if other == nil || other == s {
		return
	}
	first, second := s, other
	if first.number > second.number {
		first, second = second, first
	}
	first.mu.Lock()
	defer first.mu.Unlock()
	second.mu.Lock()
	defer second.mu.Unlock()
	s.read.addAll(&other.read)
	s.unevaluated.addAll(&other.unevaluated)
}
