package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// States are all values of Server.State.
var States = []string{"up", "draining", "drained", "down", "evicted"}

// ByID finds a server in a list. It returns the zero value if there is none.
func ByID(list []model.Server, id string) model.Server {
	if i := slices.IndexFunc(list, func(s model.Server) bool { return s.ID == id }); i >= 0 {
		return list[i]
	}
	return model.Server{}
}

// ErrUnknown says that a name does not stand for exactly one server.
var ErrUnknown = errors.New("run volant serve servers to list names and IDs")

// Find finds a server by its id or its name.
func Find(ctx context.Context, db *store.DB, name string) (model.Server, error) {
	list, err := db.Servers(ctx)
	if err != nil {
		return model.Server{}, err
	}
	list = slices.DeleteFunc(list, func(s model.Server) bool { return s.ID != name && s.Name != name })
	if slices.ContainsFunc(list, func(s model.Server) bool { return !s.Evicted }) { // a replacement has taken the name
		list = slices.DeleteFunc(list, func(s model.Server) bool { return s.Evicted })
	}
	switch len(list) {
	case 0:
		return model.Server{}, fmt.Errorf("unknown server %.100q; %w", name, ErrUnknown)
	case 1:
		return list[0], nil
	}
	return model.Server{}, fmt.Errorf("%d servers are named %q, so specify an ID; %w", len(list), name, ErrUnknown)
}

// Drain keeps a server from starting runs, also after a restart, or lets it start them again.
func Drain(ctx context.Context, db *store.DB, id string, drain bool) error {
	defer db.Notify(Topic)
	return db.Update(ctx, func(tx *store.Tx) error { return tx.SetServerDraining(ctx, id, drain) })
}

// Forget removes servers that have been down for as long as their vouchers last.
func (m *Member) Forget(ctx context.Context, _ time.Time) error {
	if !m.DB.Shared() {
		return nil
	}
	return m.DB.Update(ctx, func(tx *store.Tx) error {
		return errors.Join(tx.DeleteServersDownFor(ctx, voucherLife), tx.DeleteOrphanedSharedValues(ctx, kindCard))
	})
}

// Lease returns the fencing number of this server's latest lease.
func (m *Member) Lease() int64 { return m.number() }
