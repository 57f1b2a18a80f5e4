package cluster

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"volant/controller/link/fleet"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestDetectorIgnoresOwnOutage: time without the database does not count against another server.
func TestDetectorIgnoresOwnOutage(t *testing.T) {
	for _, c := range []struct{ from, to, want time.Duration }{{0, 0, 7}, {2, 300, 320}} {
		var d detector
		at := time.Duration(0)
		for ; at < 1000; at++ {
			if (at < c.from || at >= c.to) && len(d.silent([]model.Server{{ID: "a", Lease: 1, Silence: at * time.Second}}, at*time.Second)) > 0 {
				break
			}
		}
		if at != c.want {
			t.Errorf("with an outage from second %d to %d, the lease expires at %d, want %d", c.from, c.to, at, c.want)
		}
	}
}

func join(t *testing.T, url, dir, secret string) (*Member, error) {
	t.Helper()
	sealer, err := NewSealer([]byte(secret))
	must(t, err)
	m := New(Config{DB: storetest.Connect(t, url), Dir: dir, Name: "ctl", Slots: 1, Sealer: sealer, Log: slog.New(slog.DiscardHandler), StateDirs: map[string]*osuser.User{dir: nil}})
	t.Cleanup(func() { must(t, m.Close()) })
	return m, m.Join(t.Context())
}

// TestOnlyExpiryRaisesLeaseNumber: a restart keeps the number, and an expiry raises it.
func TestOnlyExpiryRaisesLeaseNumber(t *testing.T) {
	url, dir := storetest.MigratedURL(t), t.TempDir()
	first, err := join(t, url, dir, "key")
	must(t, err)
	m, err := join(t, url, dir, "key")
	must(t, err)
	if m.number() != first.number() {
		t.Error("a restart has changed the lease")
	}
	storetest.Exec(t, m.DB, "UPDATE servers SET expired = lease")
	must(t, m.DB.Update(t.Context(), func(tx *store.Tx) error {
		f, err := m.Fence(t.Context(), tx)
		if f != nil {
			t.Error("an expired lease starts runs")
		}
		return err
	}))
	must(t, m.renew(t.Context()))
	if m.number() <= first.number() {
		t.Error("an expired lease was renewed")
	}
	storetest.Exec(t, m.DB, "UPDATE servers SET location = 'elsewhere'")
	if err := m.renew(t.Context()); !errors.Is(err, ErrCopy) {
		t.Errorf("beside a copy: %v", err)
	}
}

// TestNameOfReplacement: a server that was shut out gives up its name.
func TestNameOfReplacement(t *testing.T) {
	url := storetest.MigratedURL(t)
	old, err := join(t, url, t.TempDir(), "key")
	must(t, err)
	storetest.Exec(t, old.DB, "UPDATE servers SET shut_out = TRUE")
	m, err := join(t, url, t.TempDir(), "key")
	must(t, err)
	if s, err := Find(t.Context(), m.DB, "ctl"); err != nil || s.ID != m.ID {
		t.Errorf("%+v, %v", s, err)
	}
}

// TestDatabaseIsNotTrusted: rows alone get nobody a voucher, and undo no shut-out.
func TestDatabaseIsNotTrusted(t *testing.T) {
	url, ctx := storetest.MigratedURL(t), t.Context()
	var all []*Member
	for _, secret := range []string{"key", "key", "another key"} {
		m, err := join(t, url, t.TempDir(), secret)
		must(t, err)
		must(t, m.exchangeKeys(ctx))
		all = append(all, m)
	}
	a, b := all[0], all[1]
	storetest.Exec(t, a.DB, "UPDATE shared_values SET key_id = $1", a.Sealer.ID())
	must(t, a.exchangeKeys(ctx))
	if len(a.cards) != 1 || a.cards[b.ID].Keys == nil || len(fleet.ReadCluster(a.Dir).Vouchers) != 1 {
		t.Errorf("it vouches for %v", a.cards)
	}
	_, err := ShutOut(ctx, a.DB, a.Sealer, b.ID)
	must(t, errors.Join(err, a.exchangeKeys(ctx)))
	if _, err := join(t, url, b.Dir, "key"); !errors.Is(err, ErrShutOut) {
		t.Errorf("joining again: %v", err)
	}
	storetest.Exec(t, a.DB, "DELETE FROM shared_values WHERE kind = $1", kindRevoked)
	storetest.Exec(t, a.DB, "UPDATE servers SET shut_out = FALSE")
	must(t, a.exchangeKeys(ctx))
	if len(a.cards) != 0 || len(fleet.ReadCluster(a.Dir).Revoked) != 1 {
		t.Errorf("after the rows were deleted, it vouches for %v", a.cards)
	}
}

// TestOneRelayKey: servers take the key of the first, and never make a second one.
func TestOneRelayKey(t *testing.T) {
	url := storetest.MigratedURL(t)
	key := func(secret string) (string, error) {
		m, err := join(t, url, t.TempDir(), secret)
		must(t, err)
		k, err := m.RelayKey(t.Context(), m.Dir+"/relay.key")
		return string(k), err
	}
	first, err := key("key")
	must(t, err)
	if second, err := key("key"); err != nil || second != first {
		t.Errorf("the second server has another key: %v", err)
	}
	if _, err := key("another key"); err == nil {
		t.Error("a server without the seal key serves a relay that agents do not know")
	}
}
