package cluster

import (
	"context"
	"crypto/ed25519"
	"errors"
	"io/fs"
	"os"

	"volant/controller/server/storage/store"
	"volant/internal/keyfile"
)

// RelayKey returns the key by which agents know the relay, and keeps it in a file. It is the
// same on all servers, since a load balancer may send an agent to any. The first one's counts.
func (m *Member) RelayKey(ctx context.Context, path string) (ed25519.PrivateKey, error) {
	if !m.DB.Shared() {
		return keyfile.Load(path)
	}
	_, err := os.Stat(path)
	isNew := errors.Is(err, fs.ErrNotExist)
	_, own, err := ed25519.GenerateKey(nil)
	if !isNew {
		own, err = keyfile.Load(path)
	}
	if err != nil {
		return nil, err
	}
	key, err := m.agreeOnRelayKey(ctx, own, isNew)
	if err != nil || !isNew && key.Equal(own) {
		return key, err
	}
	if !isNew {
		m.Log.Warn("The relay is switching to the key of the other servers", "former_key", path+".old")
		if err := os.Rename(path, path+".old"); err != nil {
			return nil, err
		}
	}
	return key, keyfile.Replace(path, key)
}

func (m *Member) agreeOnRelayKey(ctx context.Context, own ed25519.PrivateKey, isNew bool) (key ed25519.PrivateKey, err error) {
	err = m.DB.Update(ctx, func(tx *store.Tx) error {
		shared, _, err := values[ed25519.PrivateKey](ctx, m.Sealer, tx.Reader, kindRelay, 0)
		if key = shared["key"]; err != nil || key != nil {
			return err
		}
		hosts, hostsErr := tx.HasEnrolledHosts(ctx)
		otherKey, err := tx.HasSharedValues(ctx, kindRelay)
		if err := errors.Join(hostsErr, err); err != nil {
			return err
		}
		if isNew && (hosts || otherKey) {
			return errors.New("agents use a relay key that this server cannot decrypt: first start the server that has relay.key, and copy its seal.key to this server")
		}
		key = own
		return m.Sealer.put(ctx, tx, kindRelay, "key", key)
	})
	return key, err
}

// Relays are the addresses of the relays of other servers that held a lease at the last heartbeat.
func (m *Member) Relays() (out []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.servers {
		if address := m.cards[s.ID].Relay; address != "" && s.HasLease() {
			out = append(out, address)
		}
	}
	return out
}

// ServersByRelay returns the ID of the server at each address of Relays.
func (m *Member) ServersByRelay() map[string]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	ids := map[string]string{}
	for _, s := range m.servers {
		if address := m.cards[s.ID].Relay; address != "" && s.HasLease() {
			ids[address] = s.ID
		}
	}
	return ids
}
