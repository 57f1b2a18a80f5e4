package cluster

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

// memberOf returns a server of a release, which has not joined yet.
func memberOf(t *testing.T, url, dir, release string) *Member {
	t.Helper()
	sealer, err := NewSealer([]byte("key"))
	must(t, err)
	m := New(Config{DB: storetest.Connect(t, url), Dir: dir, Name: "ctl", Release: release, Slots: 1, Sealer: sealer, Log: slog.New(slog.DiscardHandler)})
	t.Cleanup(func() { must(t, m.Close()) })
	return m
}

// silenceAll moves the last heartbeats back, so that the servers count as stopped in a moment.
func silenceAll(t *testing.T, db *store.DB) {
	t.Helper()
	storetest.Exec(t, db, "UPDATE servers SET seen = seen - $1", (model.LeaseTimeout - 300*time.Millisecond).Milliseconds())
}

func TestAnotherReleaseIsRefusedWhileAServerRuns(t *testing.T) {
	url := storetest.MigratedURL(t)
	running, other := memberOf(t, url, t.TempDir(), "1.0.0"), memberOf(t, url, t.TempDir(), "1.0.1")
	must(t, running.Join(t.Context()))

	joined := make(chan error, 1)
	go func() { joined <- other.Join(t.Context()) }() // ends with the refusal
	for {
		select {
		case <-time.After(20 * time.Millisecond):
			must(t, running.renew(t.Context()))
		case err := <-joined:
			if !errors.Is(err, store.ErrOtherRelease) || !strings.Contains(err.Error(), "ctl is running Volant 1.0.0") {
				t.Errorf("expected a refusal that names the server, got %v", err)
			}
			return
		}
	}
}

// Runs stop when the lease number of their server changes.
func TestUpgradeOfAllServersKeepsTheirLeases(t *testing.T) {
	url := storetest.MigratedURL(t)
	old := []*Member{memberOf(t, url, t.TempDir(), "1.0.0"), memberOf(t, url, t.TempDir(), "1.0.0")}
	for _, m := range old {
		must(t, m.Join(t.Context()))
	}
	upgraded := []*Member{memberOf(t, url, old[0].Dir, "1.0.1"), memberOf(t, url, old[1].Dir, "1.0.1")}
	silenceAll(t, old[0].DB)

	joined := make(chan error, len(upgraded))
	for _, m := range upgraded {
		go func() { joined <- m.Join(t.Context()) }() // ends when the old servers count as stopped
	}
	must(t, errors.Join(<-joined, <-joined))

	for i, m := range upgraded {
		must(t, m.renew(t.Context()))
		if m.number() != old[i].number() {
			t.Errorf("expected server %d to keep the lease %d, got %d", i, old[i].number(), m.number())
		}
	}
}

func TestFrozenServerEndsAfterAnUpgrade(t *testing.T) {
	for want, upgrade := range map[error]func(url string, db *store.DB){
		store.ErrOtherRelease: func(url string, db *store.DB) {
			silenceAll(t, db)
			must(t, memberOf(t, url, t.TempDir(), "1.0.1").Join(t.Context()))
		},
		store.ErrNewerSchema: func(_ string, db *store.DB) {
			storetest.Exec(t, db, "INSERT INTO goose_db_version (version_id, is_applied) VALUES (9999, true)")
		},
	} {
		url := storetest.MigratedURL(t)
		frozen := memberOf(t, url, t.TempDir(), "1.0.0")
		must(t, frozen.Join(t.Context()))
		upgrade(url, frozen.DB)

		if err := frozen.renew(t.Context()); !errors.Is(err, want) || !endsServer(err) || frozen.number() != 0 {
			t.Errorf("expected the server to lose its lease and end with %q, got the lease %d and %v", want, frozen.number(), err)
		}
	}
}
