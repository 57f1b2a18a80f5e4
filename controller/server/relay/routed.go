package relay

import (
	"context"
	"slices"
	"time"

	"volant/controller/link/fleet"
	"volant/controller/server/storage/store"
)

// LeftTopic is notified when an agent that a run has installed leaves. See NameLeftAgents.
const LeftTopic = "left agents"

// nameWithin is how long after the departure of an agent a server adds the names that it knows.
// Later, another server may have found that a name belongs to a new machine.
const nameWithin = time.Minute

// NameLeftAgents relates the departures of agents that runs have installed to the names of
// inventories, and ends their connections. routed returns what the runs of this server know.
func (r *Relay) NameLeftAgents(ctx context.Context, routed func() ([]fleet.RoutedHost, error)) error {
	left, err := r.Hosts.DB.LeftAgents(ctx)
	if len(left) == 0 {
		return err
	}
	for _, a := range left {
		if here := r.agent(a.Agent); here != nil && here.since.Before(a.Left) {
			r.Withdraw(a.Agent)
		}
	}
	hosts, err := routed()
	if err != nil {
		return err
	}
	added, removed := nameChanges(left, hosts, r.Hosts.Now())
	if len(added) == 0 && len(removed) == 0 {
		return nil
	}
	return r.Hosts.DB.UpdateEnrolled(ctx, func(tx *store.Tx) error {
		for _, a := range added {
			if err := tx.NameLeftAgent(ctx, a); err != nil {
				return err
			}
		}
		for _, a := range removed {
			if err := tx.UnnameLeftAgent(ctx, a); err != nil {
				return err
			}
		}
		return nil
	})
}

// nameChanges returns the names that departures lack, and those that have gone to a newer agent.
func nameChanges(left []store.LeftAgent, hosts []fleet.RoutedHost, now time.Time) (added, removed []store.LeftAgent) {
	latest := map[string]fleet.RoutedHost{}
	for _, h := range hosts {
		if h.Since.After(latest[h.Name].Since) {
			latest[h.Name] = h
		}
	}
	recent := map[string]store.LeftAgent{} // by key
	stored := map[string][]string{}        // names by key
	for _, a := range left {
		stored[string(a.Agent)] = append(stored[string(a.Agent)], a.Name)
		if now.Sub(a.Left) < nameWithin {
			recent[string(a.Agent)] = a
		}
		h, known := latest[a.Name]
		if known && !h.Agent.Equal(a.Agent) && h.Since.After(a.Enrolled) {
			removed = append(removed, a)
		}
	}
	for name, h := range latest {
		a, hasLeft := recent[string(h.Agent)]
		if hasLeft && !slices.Contains(stored[string(h.Agent)], store.CleanText(name)) {
			a.Name = name
			added = append(added, a)
		}
	}
	return added, removed
}
