package cluster

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"

	"volant/controller/server/storage/store"
	"volant/internal/atomicfile"
)

// revocationsFile is each server's own copy of the revocations. Deleting them from the
// database therefore lets nobody back in, and they outlast a change of the seal key.
const revocationsFile = "shut-out.json"

// revocation has the controller keys of a server that was shut out, by user.
type revocation struct {
	At   int64                        `json:"at"` // Unix nanoseconds
	Keys map[string]ed25519.PublicKey `json:"keys"`
}

// ShutOut ends the lease of a server permanently, and has the others remove its keys from the hosts. It
// returns these keys. There are none if the server has another seal key.
func ShutOut(ctx context.Context, db *store.DB, sealer *Sealer, id string) (keys map[string]ed25519.PublicKey, err error) {
	defer db.Notify(Topic)
	defer db.Notify(valuesTopic)
	err = db.Update(ctx, func(tx *store.Tx) error {
		cards, _, err := values[announcement](ctx, sealer, tx.Reader, kindCard, 0)
		if err != nil {
			return err
		}
		keys = cards[id].Keys
		delete(cards, id)
		for _, other := range cards { // a key that was copied to another server is still in use
			maps.DeleteFunc(keys, func(user string, k ed25519.PublicKey) bool { return k.Equal(other.Keys[user]) })
		}
		if err := tx.EvictServer(ctx, id); err != nil {
			return err
		}
		return sealer.put(ctx, tx, kindRevoked, id, revocation{time.Now().UnixNano(), keys})
	})
	return keys, err
}

// revocations are those of the database and of this server's file, by server id. It gives
// the database those that it lacks.
func (m *Member) revocations(ctx context.Context) (map[string]revocation, error) {
	all, _, err := values[revocation](ctx, m.Sealer, m.DB.Reader, kindRevoked, 0)
	known, kerr := m.remembered()
	if err := errors.Join(err, kerr); err != nil {
		return nil, err
	}
	for id, r := range known {
		if _, ok := all[id]; !ok {
			if err := m.DB.Update(ctx, func(tx *store.Tx) error { return m.Sealer.put(ctx, tx, kindRevoked, id, r) }); err != nil {
				return nil, err
			}
		}
		all[id] = r
	}
	return all, nil
}

func (m *Member) remembered() (known map[string]revocation, err error) {
	b, err := os.ReadFile(filepath.Join(m.Dir, revocationsFile))
	if err == nil {
		err = json.Unmarshal(b, &known)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("reading %s: %w", revocationsFile, err)
	}
	return known, nil
}

// remember writes new revocations to the file, and has them sent to the hosts.
func (m *Member) remember(all map[string]revocation) error {
	known, err := m.remembered()
	if err != nil || len(known) == len(all) {
		return err
	}
	b, err := json.Marshal(all)
	if err == nil {
		err = atomicfile.Write(filepath.Join(m.Dir, revocationsFile), b, atomicfile.Options{Mode: 0o600, Anew: true, Sync: true})
	}
	if _, self := all[m.ID]; err == nil && !self && m.Revoked != nil {
		m.Revoked()
	}
	return err
}
