package relay

import (
	"context"
	"crypto/ed25519"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/wire/session"
)

// roster is a relay's copy of the enrolled hosts. It follows their changes, and also decides about
// access while the database is down. Relay.mu guards the maps.
type roster struct {
	version store.EnrolledVersion // only enforce uses it
	hosts   map[string]assignment // by key
	// unchecked has the keys of agents that have connected while they were not in hosts. Each has
	// either just enrolled, or was removed right after it had been admitted.
	unchecked map[string]bool
}

// assignment is the part of a host that decides who reaches it.
type assignment struct {
	project string
	byRun   bool
}

func assignmentOf(h model.EnrolledHost) assignment { return assignment{h.Project, h.ByRun} }

// assignment reports false if the host of an agent is unknown or cannot be looked up.
func (r *Relay) assignment(ctx context.Context, key ed25519.PublicKey) (assignment, bool) {
	r.mu.Lock()
	known, ok := r.roster.hosts[string(key)]
	r.mu.Unlock()
	if ok {
		return known, true
	}
	h, _ := r.Hosts.DB.EnrolledHost(ctx, key) // nil on an error
	if h == nil {
		return assignment{}, false
	}
	return assignmentOf(*h), true
}

// checkLater has enforce look at a connected agent that is not in the roster. The caller holds mu.
func (r *Relay) checkLater(key string) {
	r.roster.unchecked[key] = true
	r.Recheck()
}

// updateRoster applies the changes of enrolled hosts, and ends the connections of those that were
// removed or replaced. It returns the connected agents whose assignment may have changed.
func (r *Relay) updateRoster(ctx context.Context) (reassigned []*agent, _ error) {
	read := time.Now()
	changes, err := r.Hosts.DB.EnrolledChanges(ctx, r.roster.version)
	if err != nil {
		return nil, err
	}
	reassigned, removed := r.applyChanges(changes, read)
	for _, a := range removed {
		a.withdraw()
	}
	return reassigned, nil
}

// applyChanges takes changes whose reading began at a time.
func (r *Relay) applyChanges(changes store.EnrolledChanges, read time.Time) (reassigned, removed []*agent) {
	r.mu.Lock()
	defer r.mu.Unlock()
	affected := r.roster.unchecked
	r.roster.version, r.roster.unchecked = changes.Version, map[string]bool{}
	if changes.Complete {
		r.roster.hosts = make(map[string]assignment, len(changes.Hosts))
		for key := range r.agents {
			affected[key] = true
		}
	}
	for _, h := range changes.Removed {
		delete(r.roster.hosts, string(h.Agent))
		affected[string(h.Agent)] = true
	}
	for _, h := range changes.Hosts {
		key := string(h.Agent)
		if old, known := r.roster.hosts[key]; !known || old != assignmentOf(h) {
			r.roster.hosts[key] = assignmentOf(h)
			affected[key] = true
		}
	}

	for key := range affected {
		_, enrolled := r.roster.hosts[key]
		switch a := r.agents[key]; {
		case a == nil:
		case enrolled:
			reassigned = append(reassigned, a)
		case a.since.Before(read):
			removed = append(removed, a)
		default: // it may have enrolled after the changes were read
			r.checkLater(key)
		}
	}
	return reassigned, removed
}

// withdraw closes the connection of an agent whose host is not enrolled any more.
func (a *agent) withdraw() {
	_ = a.conn.Close(session.CodeRefused, "this host was removed from the server")
}
