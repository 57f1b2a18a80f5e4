package cluster

import (
	"context"

	"volant/controller/server/osuser"
	"volant/controller/server/store"
)

// Reload replaces Slots, StateDirs and Projects, and tells the other servers.
func (m *Member) Reload(ctx context.Context, slots int, stateDirs map[string]*osuser.User, projects map[string]bool) error {
	m.mu.Lock()
	m.Slots, m.StateDirs, m.Projects = slots, stateDirs, projects
	m.mu.Unlock()
	m.DB.Notify(valuesTopic)
	defer m.DB.Notify(Topic)
	return m.DB.Update(ctx, func(tx *store.Tx) error { return tx.SetServerSlots(ctx, m.ID, slots) })
}

// config returns a copy of Config, whose fields Reload may change.
func (m *Member) config() Config {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.Config
}
