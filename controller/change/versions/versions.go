// Package versions gives the hosts of a release the same versions of packages, across its runs.
//
// A plan fixes most versions for each host. The others are fixed by the first host that resolves
// them. Each run writes the versions to its record, and the server hands them to the next wave and
// to the runs that let hosts catch up. Only names and versions pass between hosts: each host gets
// the packages from its own repositories.
package versions

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"

	"volant/controller/report/record"
	"volant/internal/transaction"
)

// Handover is what a server tells a run; see jobenv.PackageVersions.
type Handover struct {
	// Rollout starts the names of the stores that hosts keep until their wave. It is "" outside
	// rollouts.
	Rollout string `json:"rollout,omitempty"`
	// Download are the hosts that download their packages before this run changes any.
	Download []string `json:"download,omitempty"`
	// Known are the versions that earlier runs have fixed.
	Known []record.Packages `json:"known,omitempty"`
	// NewHosts says that the job has not configured the hosts before.
	NewHosts bool `json:"new_hosts,omitempty"`
	// Lenient lets a host that cannot get the known versions have others, with a warning.
	Lenient bool `json:"lenient,omitempty"`
	// Lost says that the records with the versions of the release are gone.
	Lost bool `json:"lost,omitempty"`
	// NoUpgrades leaves out tasks that would upgrade a package to another version than a known one.
	NoUpgrades bool `json:"no_upgrades,omitempty"`
}

// Decode reads and validates the JSON of a Handover.
func Decode(text []byte) (*Handover, error) {
	h := &Handover{}
	if err := json.Unmarshal(text, h); err != nil {
		return nil, err
	}
	if h.Rollout != "" && !transaction.ValidName(h.Rollout) {
		return nil, fmt.Errorf("%.100q is not the ID of a rollout", h.Rollout)
	}
	for _, line := range h.Known {
		if err := transaction.Validate(line.Versions); err != nil {
			return nil, err
		}
	}
	return h, nil
}

// Key selects the hosts that share versions.
type Key struct{ Task, Platform string }

// Set has the versions that are fixed. It is safe for concurrent use.
type Set struct {
	mu       sync.Mutex
	versions map[Key]map[string]transaction.Change
	write    func(record.Line) // nil until Record
}

// NewSet returns a set with the versions of earlier runs.
func NewSet(known []record.Packages) *Set {
	s := &Set{versions: map[Key]map[string]transaction.Change{}}
	for _, line := range known {
		s.Add(Key{line.Task, line.Platform}, line.Versions)
	}
	return s
}

// Record writes all versions, and from now on those that are added.
func (s *Set) Record(write func(record.Line)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.write = write
	byName := func(a, b Key) int { return cmp.Or(cmp.Compare(a.Task, b.Task), cmp.Compare(a.Platform, b.Platform)) }
	for _, key := range slices.SortedFunc(maps.Keys(s.versions), byName) {
		s.writeLine(key, s.list(key))
	}
}

func (s *Set) writeLine(key Key, changes []transaction.Change) {
	if s.write != nil && len(changes) > 0 {
		s.write(&record.Packages{Task: key.Task, Platform: key.Platform, Versions: changes})
	}
}

// Get returns the versions of a key, sorted by name.
func (s *Set) Get(key Key) []transaction.Change {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.list(key)
}

// Has reports whether a key has any version.
func (s *Set) Has(key Key) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.versions[key]) > 0
}

func (s *Set) list(key Key) []transaction.Change {
	return slices.SortedFunc(maps.Values(s.versions[key]), func(a, b transaction.Change) int { return cmp.Compare(a.Name, b.Name) })
}

// Add notes the versions of a host. The first version of a package stays, unless a host has only
// kept it and this one installs another.
func (s *Set) Add(key Key, changes []transaction.Change) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(key, changes)
}

func (s *Set) add(key Key, changes []transaction.Change) {
	if s.versions[key] == nil {
		s.versions[key] = map[string]transaction.Change{}
	}
	versions := s.versions[key]
	var added []transaction.Change
	for _, c := range changes {
		earlier, known := versions[c.Name]
		isNew := !known && len(versions) < transaction.MaxChanges
		replacesKept := known && earlier.Old == earlier.New && c.Old != c.New
		if c.New != "" && (isNew || replacesKept) {
			versions[c.Name] = c
			added = append(added, c)
		}
	}
	s.writeLine(key, added)
}

// Fix adds the changes that a host is about to make, and the packages that it keeps. If other
// versions are fixed already, it adds nothing and returns those.
func (s *Set) Fix(key Key, changes, kept []transaction.Change) (conflicts []transaction.Change) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if conflicts = transaction.Conflicts(changes, s.list(key)); conflicts == nil {
		s.add(key, slices.Concat(changes, kept))
	}
	return conflicts
}
