package relay

import (
	"crypto/ed25519"
	"maps"
	"time"
)

// moveWithin is how long the agents of a dead server take to reach another: 40 seconds to notice,
// and time for further attempts, since they all arrive at once.
const moveWithin = 90 * time.Second

// movingAgent is an agent that was connected to a peer when that stopped answering.
type movingAgent struct {
	key   ed25519.PublicKey
	until time.Time
}

// Whereabouts returns for each connected host the address of the peer that has its agent, or "" if
// this relay has it.
func (r *Relay) Whereabouts() map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	addresses := make(map[string]string, len(r.agents))
	for _, a := range r.agents {
		addresses[a.name] = ""
	}
	for p := range r.peers {
		for _, a := range p.agents {
			if _, latest, _ := r.locate(a.Key); latest == p {
				addresses[a.Name] = p.address
			}
		}
	}
	return addresses
}

// Moving reports whether the agent of one of the hosts has just lost its server, and has not
// reached another yet.
func (r *Relay) Moving(hosts []string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if now.Sub(r.peerLost) >= moveWithin {
		r.moving = nil
		return false
	}
	for _, host := range hosts {
		if a, ok := r.moving[host]; ok && now.Before(a.until) {
			if _, _, since := r.locate(a.key); since.IsZero() {
				return true
			}
		}
	}
	return false
}

// noteMoving remembers the agents of a peer that has stopped answering. The caller holds mu.
func (r *Relay) noteMoving(p *peer, now time.Time) {
	maps.DeleteFunc(r.moving, func(_ string, a movingAgent) bool { return !now.Before(a.until) })
	if r.moving == nil {
		r.moving = make(map[string]movingAgent, len(p.agents))
	}
	for _, a := range p.agents {
		r.moving[a.Name] = movingAgent{a.Key, now.Add(moveWithin)}
	}
}
