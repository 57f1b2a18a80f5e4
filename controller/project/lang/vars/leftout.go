package vars

import (
	"fmt"
	"slices"
	"strings"

	"volant/controller/project/reads"
	"volant/internal/py/value"
)

// A server limits its automatic runs to the hosts that need them. A task that reads what a play
// would have produced on the other hosts then gets another result than in a run on all hosts, often
// without an error: a load balancer's list of backends becomes empty.

// LeftOut describes what a play would have produced on the hosts that the limit leaves out.
type LeftOut struct {
	Hosts map[string]bool
	// Entirely says that the play has no other host.
	Entirely bool
	Facts    bool
	// Variables are those that its tasks set or register.
	Variables []string
	// GroupPrefixes are the literal beginnings of the names of the groups that its tasks fill.
	GroupPrefixes []string
}

// AddLeftOut makes later reads of what l describes count as missing: see reads.Set.Missing.
func (s *Store) AddLeftOut(l *LeftOut) {
	s.leftOut.Store(new(append(slices.Clone(s.leftOutPlays()), l)))
}

func (s *Store) leftOutPlays() []*LeftOut {
	if plays := s.leftOut.Load(); plays != nil {
		return *plays
	}
	return nil
}

// checkPeerVariable notes whether a variable that is read through hostvars is missing.
func (s *Store) checkPeerVariable(reader *reads.Set, host, name string, defined bool) {
	if defined && name != "ansible_facts" {
		return
	}

	isFact := name == "ansible_facts" || (strings.HasPrefix(name, "ansible_") && !Restricted(name))
	for _, play := range s.leftOutPlays() {
		switch {
		case !play.Hosts[host]:
		case isFact && play.Facts && !s.hasFacts(host):
			const format = "the task reads %s of %s, whose facts this run has not gathered, because the server has limited it to other hosts. " +
				"Use inventory variables, a fact cache, or setup with delegate_facts"
			reader.NoteMissing(fmt.Errorf(format, name, host))
		case slices.Contains(play.Variables, name):
			const format = "the task reads %s of %s, which this run has not set, because the server has limited it to other hosts. " +
				"Use inventory variables, or set it with delegate_facts"
			reader.NoteMissing(fmt.Errorf(format, name, host))
		}
	}
}

// hasFacts reports whether a cache or a task has supplied any of a host's usual facts.
func (s *Store) hasFacts(host string) bool {
	for key := range s.host(host).facts.Load().raw.All() {
		if strings.HasPrefix(value.Str(key), "ansible_") {
			return true
		}
	}
	return false
}

// checkGroup notes whether members of a group that is read may be missing.
func (s *Store) checkGroup(reader *reads.Set, name string) {
	for _, play := range s.leftOutPlays() {
		for _, prefix := range play.GroupPrefixes {
			// Without a prefix, a group of the inventory's sources is assumed not to be meant.
			mayBeFilled := strings.HasPrefix(name, prefix) && (prefix != "" || !s.tracker.HasGroup(name))
			if name == reads.Everything {
				mayBeFilled = play.Entirely
			}
			if mayBeFilled {
				const format = "the task reads groups[%q], which group_by or add_host has not filled, because the server has limited this run to other hosts. " +
					"Define the group in the inventory"
				reader.NoteMissing(fmt.Errorf(format, name))
			}
		}
	}
}
