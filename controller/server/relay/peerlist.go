package relay

import (
	"slices"
	"time"
)

// peerAgent is an agent that is connected to another relay.
type peerAgent struct {
	Key   []byte    `json:"key"`
	Name  string    `json:"name"`
	Since time.Time `json:"since"`
}

// peerList brings a peer's copy of the connected agents up to Version.
type peerList struct {
	Version uint64      `json:"version"`
	Whole   bool        `json:"whole,omitempty"` // Agents replaces the copy
	Agents  []peerAgent `json:"agents,omitempty"`
	Gone    [][]byte    `json:"gone,omitempty"` // the keys of agents that have disconnected
}

// minAgentLog is the number of changes that an agentLog keeps even if few agents are connected.
const minAgentLog = 1024

// agentLog has the keys of the agents that last connected or disconnected, oldest first. Without
// it, each new agent would make the relay send all the others to its peers again.
type agentLog struct {
	keys    []string
	dropped uint64 // the number of earlier changes
}

// version counts the changes. It starts at 1, because a peer without a copy asks with 0.
func (l *agentLog) version() uint64 { return 1 + l.dropped + uint64(len(l.keys)) }

// add records a change. It keeps at least as many changes as there are connected agents, so a peer
// gets the whole list only if that is shorter than what it has missed.
func (l *agentLog) add(key string, connected int) {
	l.keys = append(l.keys, key)
	if keep := max(connected, minAgentLog); len(l.keys) > 2*keep {
		old := len(l.keys) - keep
		l.keys = slices.Clone(l.keys[old:])
		l.dropped += uint64(old)
	}
}

// since returns the changes after a version, or false if the log does not have them all.
func (l *agentLog) since(version uint64) ([]string, bool) {
	if version <= l.dropped || version > l.version() {
		return nil, false
	}
	return l.keys[version-l.dropped-1:], true
}

// listFor returns what a peer that has a version of the list needs to catch up.
func (r *Relay) listFor(version uint64) peerList {
	r.mu.Lock()
	defer r.mu.Unlock()
	changed, ok := r.changes.since(version)
	list := peerList{Version: r.changes.version(), Whole: !ok}
	if list.Whole {
		for key, a := range r.agents {
			list.Agents = append(list.Agents, peerAgent{[]byte(key), a.name, a.since})
		}
	}
	for _, key := range changed {
		if a := r.agents[key]; a != nil {
			list.Agents = append(list.Agents, peerAgent{[]byte(key), a.name, a.since})
		} else {
			list.Gone = append(list.Gone, []byte(key))
		}
	}
	return list
}

// applyList updates the copy of a peer's agents.
func (r *Relay) applyList(p *peer, list peerList) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.peers[p] || list.Whole || len(list.Agents)+len(list.Gone) > 0 {
		r.names = nil
	}
	r.peers[p] = true
	if list.Whole || p.agents == nil {
		p.agents = make(map[string]peerAgent, len(list.Agents))
	}
	for _, key := range list.Gone {
		delete(p.agents, string(key))
	}
	for _, a := range list.Agents {
		p.agents[string(a.Key)] = a
		r.arrived(a.Key)
	}
}
