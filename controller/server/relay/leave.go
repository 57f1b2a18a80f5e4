package relay

import (
	"context"
	"crypto/ed25519"
	"errors"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/wire/outbound"
)

// stayAway is how long a host cannot return after it has left. The agent does not connect again
// before the next boot, but a Hello may have been on its way. It also bounds how often a host can
// cause the writes and runs of an arrival.
const stayAway = outbound.AnswerWithin

// leave answers an agent that announces the departure of its host. A repetition changes nothing.
func (h *Hosts) leave(ctx context.Context, key ed25519.PublicKey, from string) (outbound.Welcome, error) {
	left := outbound.Welcome{Left: true}
	if at, err := h.DB.LeftAt(ctx, key); err != nil || !at.IsZero() {
		return left, err
	}
	host, err := h.DB.EnrolledHost(ctx, key)
	if err != nil || host == nil {
		return outbound.Welcome{Gone: true, Refused: "this host is not enrolled"}, err
	}
	err = h.writeForAgent(ctx, func(ctx context.Context, tx *store.Tx) error { return storeDeparture(ctx, tx, key, from, h.Now()) })
	if refused, ok := errors.AsType[refusal](err); ok {
		return outbound.Welcome(refused), nil
	}
	if err != nil {
		return outbound.Welcome{}, err
	}
	h.Log.Info("A host has left", "host", host.Name, "from", from)
	h.Changed()
	if host.ByRun {
		h.DB.Notify(LeftTopic)
	}
	return left, nil
}

func storeDeparture(ctx context.Context, tx *store.Tx, key ed25519.PublicKey, from string, now time.Time) error {
	host, err := tx.EnrolledHost(ctx, key)
	if err != nil {
		return err
	}
	if host == nil {
		return postpone("this host has just left, expired or been removed")
	}
	if err := tx.AddLeftHost(ctx, *host, now, LongestTime); err != nil {
		return err
	}
	if !host.ByRun {
		if err := tx.ExpireHost(ctx, host.Name, now, now.Add(staleInventory)); err != nil {
			return err
		}
	}
	return auth.Audit(auth.With(ctx, &model.User{Name: "server"}), tx, "host left", host.Name, "announced by its agent from "+from)
}

// checkReturn postpones an agent that has only just left. It ends the departure of a host that has
// stayed enrolled, which known is then; enrolling ends that of the others.
func (h *Hosts) checkReturn(ctx context.Context, key ed25519.PublicKey, known *model.EnrolledHost) error {
	if known != nil && !known.ByRun {
		return nil
	}
	left, err := h.DB.LeftAt(ctx, key)
	switch {
	case err != nil || left.IsZero():
		return err
	case h.Now().Sub(left).Abs() < stayAway:
		return postpone("this host has just left")
	case known == nil:
		return nil
	}
	return h.writeForAgent(ctx, func(ctx context.Context, tx *store.Tx) error { return tx.ForgetLeftHost(ctx, key) })
}
