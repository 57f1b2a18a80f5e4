package relay

import (
	"context"
	"crypto/ed25519"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/wait"
)

const (
	// flushEvery is how often a relay stores which hosts it has seen. After a restore, load
	// balancers drop a host that is disconnected and has not been seen since.
	flushEvery = 20 * time.Second
	// hostsPerFlush bounds a transaction of flush, for which enrollments wait.
	hostsPerFlush = 1000
	// keepRelays is how long the database keeps a relay that no host refers to.
	keepRelays = 24 * time.Hour
)

// confirmation is the last time that a relay has stored for all its connections.
type confirmation struct {
	relay int64 // its ID in the database, or 0 if it has none yet
	at    time.Time
}

// markSeen notes that an agent has connected or disconnected here.
func (h *Hosts) markSeen(key ed25519.PublicKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.seen[string(key)], h.connectionChanges[string(key)] = h.Now(), true
}

// lastSeen includes what the database does not know yet.
func (h *Hosts) lastSeen(host model.EnrolledHost) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	if at := h.seen[string(host.Agent)]; at.After(host.Seen) {
		return at
	}
	return host.Seen
}

// keepSeen stores when hosts were last seen, until ctx ends.
func (r *Relay) keepSeen(ctx context.Context) {
	for running := true; running; {
		running = wait.Sleep(ctx, flushEvery)
		if err := r.flush(context.WithoutCancel(ctx)); err != nil {
			r.Log.Warn("Recording when hosts were last seen failed and will be retried", "error", err)
		}
	}
}

// flush stores the hosts that have connected or disconnected since the last call, and then confirms
// the connections of the others with one row. What it fails to store waits for the next call.
func (r *Relay) flush(ctx context.Context) error {
	h := r.Hosts
	if err := h.storeUnsaved(ctx); err != nil {
		return err
	}
	now, seen := h.Now(), h.takeSeen()
	if len(seen) == 0 && r.Count() == 0 {
		return nil
	}
	defer h.returnSeen(seen)

	last, err := r.resumeConfirming(ctx, seen, now)
	if err != nil {
		return err
	}
	for keys := range slices.Chunk(slices.Collect(maps.Keys(seen)), hostsPerFlush) {
		sightings := r.sightings(keys, seen)
		if err := h.DB.UpdateEnrolled(ctx, func(tx *store.Tx) error { return tx.AddSightings(ctx, last.relay, sightings) }); err != nil {
			return err
		}
		for _, key := range keys {
			delete(seen, key)
		}
	}
	if err := h.DB.UpdateUnlocked(ctx, func(tx *store.Tx) error { return tx.ConfirmConnections(ctx, last.relay, now) }); err != nil {
		return err
	}
	r.confirmed = confirmation{last.relay, now}
	return nil
}

// resumeConfirming returns the last confirmation if the database has it. Otherwise the database may
// have lost a disconnection, as in a failover, and that host would count as seen for good. The
// relay then takes a new ID, and adds all connected hosts to seen.
func (r *Relay) resumeConfirming(ctx context.Context, seen map[string]time.Time, now time.Time) (confirmation, error) {
	db, last := r.Hosts.DB, r.confirmed
	if intact, err := db.HasConfirmation(ctx, last.relay, last.at); intact || err != nil {
		return last, err
	}
	for _, key := range r.present() {
		seen[key] = now
	}
	err := db.UpdateUnlocked(ctx, func(tx *store.Tx) error { return tx.DeleteUnusedRelays(ctx, now.Add(-keepRelays)) })
	return confirmation{relay: 1 + rand.Int64N(math.MaxInt64)}, err //nolint:gosec // it is no secret
}

func (r *Relay) sightings(keys []string, seen map[string]time.Time) []store.Sighting {
	list := make([]store.Sighting, len(keys))
	for i, key := range keys {
		list[i] = store.Sighting{Agent: []byte(key), At: seen[key]}
		if a := r.agent(list[i].Agent); a != nil {
			list[i].Connected = a.since
		}
	}
	return list
}

// takeSeen returns the times that the database does not know yet, and forgets them.
func (h *Hosts) takeSeen() map[string]time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	seen := h.seen
	h.seen = map[string]time.Time{}
	return seen
}

// returnSeen reverses takeSeen, except for the hosts that were seen again.
func (h *Hosts) returnSeen(seen map[string]time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for key, at := range seen {
		if _, again := h.seen[key]; !again {
			h.seen[key] = at
		}
	}
}

// storeUnsaved stores the details that update could not store.
func (h *Hosts) storeUnsaved(ctx context.Context) error {
	h.mu.Lock()
	keys := slices.Collect(maps.Keys(h.unsaved))
	h.mu.Unlock()
	for batch := range slices.Chunk(keys, maxBatch) {
		var hosts []model.EnrolledHost
		err := h.DB.UpdateEnrolled(ctx, func(tx *store.Tx) error {
			hosts = h.unsavedHosts(batch) // in the transaction, or it could overwrite newer details
			for _, host := range hosts {
				if err := tx.UpdateEnrolledHost(ctx, host); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		h.markSaved(hosts)
		h.Changed()
	}
	return nil
}

func (h *Hosts) unsavedHosts(keys []string) (hosts []model.EnrolledHost) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, key := range keys {
		if host, ok := h.unsaved[key]; ok {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// markSaved leaves the newer entry of a host that has connected again in the meantime.
func (h *Hosts) markSaved(hosts []model.EnrolledHost) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, host := range hosts {
		if h.unsaved[string(host.Agent)].Seen.Equal(host.Seen) {
			delete(h.unsaved, string(host.Agent))
		}
	}
}
