package relay

import (
	"context"
	"crypto/ed25519"
	"errors"
	"maps"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/wait"
)

// An ephemeral host has a lease in the database, by a clock that only running relays advance.
// Each relay renews the leases of the hosts that it knows to be connected, far enough that a host
// has its full time left if that relay is killed. Any relay removes the hosts whose leases have run out.

// Limits of Enrollment.Ephemeral.
const (
	shortestEphemeral = 10 * time.Second
	longestEphemeral  = LongestTime
)

const (
	// stepsPerLease is how often leases are looked at within the shortest one.
	stepsPerLease = 10
	shortestStep  = time.Second
	longestStep   = time.Minute
	// staleInventory is how long after its removal a run may still start with a host.
	staleInventory = 5 * time.Second
	// reconnectWithin is how long agents may take to notice that their relay is gone, and to find another.
	reconnectWithin = 2 * reconnectGrace
)

// expiry is what one relay remembers from step to step.
type expiry struct {
	at     time.Time     // of the last step; zero if the time since does not count
	uptime time.Duration // of the shared clock at that step
}

// keepLeases renews and ends leases until ctx ends.
func (r *Relay) keepLeases(ctx context.Context) {
	var last expiry
	var extended time.Time
	for wait.Sleep(ctx, shortestStep) {
		shortest, err := r.Hosts.DB.ShortestEphemeral(ctx)
		if err == nil && shortest > 0 {
			extended, err = r.extendLeases(ctx, extended)
		} else if err == nil {
			extended = time.Now()
			r.Hosts.takeConnectionChanges()
		}
		step := min(max(shortest/stepsPerLease, shortestStep), longestStep)
		switch {
		case err != nil || shortest == 0: // the heartbeat reports a database that fails
			last = expiry{}
		case time.Since(last.at) >= step:
			if last, err = r.Hosts.expire(ctx, last, step, r.Connected); err != nil && ctx.Err() == nil {
				r.Log.Warn("Checking ephemeral hosts failed", "error", err)
			}
		}
	}
}

// extendLeases gives all hosts the time to reconnect if this relay has started, or has lost a peer,
// since the last call. It returns the argument for the next call.
func (r *Relay) extendLeases(ctx context.Context, last time.Time) (time.Time, error) {
	r.mu.Lock()
	now, due := time.Now(), r.Begun.After(last) || r.peerLost.After(last)
	r.mu.Unlock()
	if !due {
		return now, nil
	}
	if err := r.Hosts.DB.UpdateEnrolled(ctx, func(tx *store.Tx) error { return tx.ExtendHostLeases(ctx, reconnectWithin) }); err != nil {
		return last, err
	}
	return now, nil
}

// expire advances the clock, renews leases and removes the hosts whose leases have run out.
func (h *Hosts) expire(ctx context.Context, last expiry, step time.Duration, connected func(ed25519.PublicKey) time.Time) (expiry, error) {
	var next expiry
	var expired []string
	changed := h.takeConnectionChanges()
	err := h.DB.UpdateEnrolled(ctx, func(tx *store.Tx) (err error) {
		var elapsed time.Duration
		next.at = h.Now()
		if !last.at.IsZero() {
			elapsed = min(next.at.Sub(last.at), 2*step) // beyond that, this server was stalled
		}
		if next.uptime, err = tx.AdvanceRelayClock(ctx, last.uptime+elapsed); err != nil {
			return err
		}
		renewals := map[time.Duration][]ed25519.PublicKey{} // by extra time; a statement for each host would hold up all writers
		leases, err := tx.HostLeases(ctx, 2*step, publicKeys(changed))
		for _, l := range leases {
			here := !connected(l.Agent).IsZero()
			// This is read after here. In the other order, a host that disconnects between the two
			// would count as neither, and could expire at once.
			left := changed[string(l.Agent)] || h.hasConnectionChange(l.Agent)
			switch {
			case err != nil:
				return err
			case here && l.Remaining < l.Ephemeral+2*step:
				more := 2*step + l.Ephemeral/4
				renewals[more] = append(renewals[more], l.Agent)
			case here:
			case left:
				renewals[0] = append(renewals[0], l.Agent)
			case l.Remaining <= 0:
				expired = append(expired, l.Name)
				err = errors.Join(tx.ExpireHost(ctx, l.Name, next.at, next.at.Add(staleInventory)),
					auth.Audit(auth.With(ctx, &model.User{Name: "server"}), tx, "host expired", l.Name, "it was away for "+l.Ephemeral.String()))
			}
		}
		for more, agents := range renewals {
			err = errors.Join(err, tx.RenewHostLeases(ctx, more, agents...))
		}
		return err
	})
	if err != nil {
		h.returnConnectionChanges(changed)
		return expiry{}, err
	}
	if len(expired) > 0 {
		h.Log.Info("Ephemeral hosts were removed", "hosts", model.HostList(expired))
		h.Changed()
	}
	return next, nil
}

// takeConnectionChanges returns the keys of the agents that have connected or disconnected here
// since the last call.
func (h *Hosts) takeConnectionChanges() map[string]bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	changed := h.connectionChanges
	h.connectionChanges = map[string]bool{}
	return changed
}

// returnConnectionChanges reverses takeConnectionChanges.
func (h *Hosts) returnConnectionChanges(changed map[string]bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.Copy(h.connectionChanges, changed)
}

// hasConnectionChange reports whether the next takeConnectionChanges will have an agent.
func (h *Hosts) hasConnectionChange(key ed25519.PublicKey) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.connectionChanges[string(key)]
}

func publicKeys(set map[string]bool) (keys []ed25519.PublicKey) {
	for key := range set {
		keys = append(keys, ed25519.PublicKey(key))
	}
	return keys
}

// resume renews the lease of a returning host if another relay could end it before the next step of this one.
func (h *Hosts) resume(ctx context.Context, host *model.EnrolledHost) error {
	if host.Ephemeral == 0 || host.Remaining > host.Ephemeral/2 {
		return nil
	}
	return h.writeForAgent(ctx, func(ctx context.Context, tx *store.Tx) error {
		if still, err := tx.EnrolledHost(ctx, host.Agent); still == nil {
			return errors.Join(err, postpone("this host has just expired"))
		}
		return tx.RenewHostLeases(ctx, 0, host.Agent)
	})
}
