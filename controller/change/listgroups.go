package change

import (
	"encoding/json"
	"fmt"

	"lukechampine.com/blake3"

	"volant/wire"
)

// Group is a set of hosts with equal changes.
type Group struct {
	Hosts []string `json:"hosts"`
	Count Count    `json:"count"` // for each host
	Steps []Step   `json:"tasks"`
}

// Groups returns the hosts that have changes, those with equal ones together, in the order of their
// first hosts.
func (l *Listing) Groups() []*Group {
	var groups []*Group
	byDigest := map[[32]byte]*Group{}
	digests := map[*wire.Change][32]byte{} // of shared lists, by their first element
	var text []byte
	for _, h := range l.Hosts {
		if len(h.Steps) == 0 {
			continue
		}
		text = text[:0]
		for _, s := range h.Steps {
			var digest [32]byte
			if len(s.Changes) > 0 {
				var known bool
				if digest, known = digests[&s.Changes[0]]; !known {
					encoded, _ := json.Marshal(s.Changes) // strings and booleans
					digest = blake3.Sum256(encoded)
					digests[&s.Changes[0]] = digest
				}
			}
			text = append(fmt.Appendf(text, "%q%q%q%q%d%t", s.Task, s.Path, s.User, s.NotUndoable, s.Omitted, s.Private), digest[:]...)
		}
		key := blake3.Sum256(text)
		g := byDigest[key]
		if g == nil {
			g = &Group{Count: h.Count(), Steps: h.Steps}
			byDigest[key], groups = g, append(groups, g)
		}
		g.Hosts = append(g.Hosts, h.Name)
	}
	return groups
}
