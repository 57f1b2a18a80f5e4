package cluster

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"volant/controller/link/fleet"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/store"
	"volant/internal/atomicfile"
	"volant/internal/keyfile"
	"volant/internal/source"
	"volant/wire"
	"volant/wire/outbound"
	"volant/wire/session"
)

const (
	day = 24 * time.Hour
	// voucherLife is how long other servers can still reach the hosts that a server enrolled before it left.
	voucherLife = 30 * day
	// exchangeEvery is how often shared values are read without a notification.
	exchangeEvery = 30 * time.Second
	maxFile       = 1 << 20 // bytes of a file in a state directory
)

// announcement is the information that a server publishes to the others.
type announcement struct {
	Name  string `json:"name"`
	Relay string `json:"relay,omitempty"`
	// Keys are its controller keys, by the user that projects run as; "" is the server's own.
	Keys map[string]ed25519.PublicKey `json:"keys"`
	// Vouchers are those that it has signed, by server id and user.
	Vouchers map[string]session.Voucher `json:"vouchers"`
	// Projects are those that it can run, or nil if that is unknown.
	Projects map[string]bool `json:"projects"`
}

func userName(u *osuser.User) string {
	if u == nil {
		return ""
	}
	return u.Name
}

// keyName is the name under which agents list a key of the server.
func (c announcement) keyName(user string) string { return cmp.Or(user, "server") + "@" + c.Name }

// exchange shares keys and pins with the other servers until ctx ends.
func (m *Member) exchange(ctx context.Context) {
	changed, stop := m.DB.Listen(valuesTopic)
	defer stop()
	tick := time.NewTicker(model.HeartbeatInterval)
	defer tick.Stop()
	pins := newPins(m)
	var due time.Time
	for failing := false; ; {
		var err error
		if time.Now().After(due) {
			if err = errors.Join(m.exchangeKeys(ctx), pins.pull(ctx)); err == nil {
				due = time.Now().Add(exchangeEvery)
			}
		}
		if err = errors.Join(err, pins.push(ctx)); err != nil && !failing && ctx.Err() == nil {
			m.Log.Warn("Sharing keys and pins with other servers failed", "error", err)
		}
		failing = err != nil
		select {
		case <-changed:
			due = time.Time{}
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// exchangeKeys vouches for the other servers, and gives their vouchers to this one's runs.
func (m *Member) exchangeKeys(ctx context.Context) error {
	cards, _, err := values[announcement](ctx, m.Sealer, m.DB.Reader, kindCard, 0)
	if err != nil {
		return err
	}
	revoked, err := m.revocations(ctx)
	if err != nil {
		return err
	}
	trusted := maps.Clone(cards)
	maps.DeleteFunc(trusted, func(id string, _ announcement) bool { _, out := revoked[id]; return out || id == m.ID })
	m.mu.Lock()
	m.cards = trusted
	m.mu.Unlock()
	own, err := m.ownAnnouncement(trusted) // one project's broken key does not stop the others
	if !reflect.DeepEqual(own, cards[m.ID]) {
		if err := m.DB.Update(ctx, func(tx *store.Tx) error { return m.Sealer.put(ctx, tx, kindCard, m.ID, own) }); err != nil {
			return err
		}
		m.DB.Notify(valuesTopic)
	}
	for dir, u := range m.config().StateDirs {
		err = errors.Join(err, writeChanged(u, filepath.Join(dir, fleet.ClusterFile), m.forRuns(userName(u), cards, revoked)))
	}
	return errors.Join(err, m.remember(revoked))
}

// ownAnnouncement signs a voucher for each key that another server has for the same user.
func (m *Member) ownAnnouncement(others map[string]announcement) (own announcement, failed error) {
	own = announcement{Name: m.Name, Relay: m.Relay, Projects: m.config().Projects, Keys: map[string]ed25519.PublicKey{}, Vouchers: map[string]session.Voucher{}}
	expires := time.Now().Truncate(day).Add(voucherLife) // the announcement changes once a day
	for dir, u := range m.config().StateDirs {
		key, err := ControllerKey(dir, u)
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		user := userName(u)
		own.Keys[user] = key.Public().(ed25519.PublicKey)
		for id, other := range others {
			if holder := other.Keys[user]; holder != nil {
				own.Vouchers[id+"/"+user] = session.Vouch(key, holder, other.keyName(user), expires)
			}
		}
	}
	return own, failed
}

// ControllerKey returns the key in a state directory, which it creates if there is none.
func ControllerKey(dir string, u *osuser.User) (key ed25519.PrivateKey, err error) {
	path := filepath.Join(dir, "controller.key")
	err = u.Do(func() (err error) {
		if _, err := readFile(path); err != nil && !os.IsNotExist(err) {
			return err
		}
		key, err = keyfile.Load(path)
		return err
	})
	return key, err
}

// forRuns returns what the runs of a user present to agents. Vouchers of a server that was shut out stay: they
// give access to the hosts on which its key is to be revoked.
func (m *Member) forRuns(user string, cards map[string]announcement, revoked map[string]revocation) fleet.Cluster {
	out := fleet.Cluster{DigestKey: m.Sealer.Derive("digests " + user)}
	for _, id := range slices.Sorted(maps.Keys(cards)) {
		if v, ok := cards[id].Vouchers[m.ID+"/"+user]; ok && v.Expires > time.Now().Unix() {
			out.Vouchers = append(out.Vouchers, v)
		}
	}
	slices.SortStableFunc(out.Vouchers, func(a, b session.Voucher) int { return cmp.Compare(b.Expires, a.Expires) })
	for _, r := range slices.SortedFunc(maps.Values(revoked), func(a, b revocation) int { return cmp.Compare(b.At, a.At) }) {
		if key := r.Keys[user]; key != nil && len(out.Revoked) < wire.MaxRevoked {
			out.Revoked = append(out.Revoked, key)
		}
	}
	return out
}

// Controllers are the keys of the other servers' runs, by user; "" is a server's own.
func (m *Member) Controllers() map[string][]outbound.Controller {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := map[string][]outbound.Controller{}
	for id, c := range m.cards {
		if !ByID(m.servers, id).Up() {
			continue
		}
		for user, key := range c.Keys {
			out[user] = append(out[user], outbound.Controller{Key: key, Name: c.keyName(user)})
		}
	}
	return out
}

// Vouchers are those that the other servers have signed for this one's own key.
func (m *Member) Vouchers() (out []session.Voucher) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.cards {
		if v, ok := c.Vouchers[m.ID+"/"]; ok && v.Expires > time.Now().Unix() {
			out = append(out, v)
		}
	}
	return out
}

// LacksProject reports whether another server is known to be unable to run a project.
func (m *Member) LacksProject(id, project string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	projects := m.cards[id].Projects
	return projects != nil && !projects[project]
}

// readFile reads a small file that a project's user may have replaced by something else.
func readFile(path string) ([]byte, error) {
	st, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !st.Mode().IsRegular() || st.Size() > maxFile {
		return nil, errors.New(path + " is not a regular file or is too large")
	}
	return source.Read(nil, path, maxFile)
}

// writeChanged writes a value as JSON, as a user, unless the file has it.
func writeChanged(u *osuser.User, path string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return u.Do(func() error {
		if had, err := readFile(path); err == nil && bytes.Equal(had, text) {
			return nil
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		return atomicfile.Replace(path, text, 0o600)
	})
}
