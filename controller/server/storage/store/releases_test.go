package store_test

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

const (
	databaseNow = "CAST(extract(epoch FROM clock_timestamp()) * 1000 AS BIGINT)"
	// heartbeatOf050 is how 0.5.0 renews its lease.
	heartbeatOf050 = "UPDATE servers SET seen = " + databaseNow + " WHERE id = 'old' AND lease = 1 AND place = 'here' AND expired < lease"
)

// withOldServer returns a database of 0.5.0 whose server has been silent for some time.
func withOldServer(t *testing.T, silence time.Duration) oldDatabase {
	t.Helper()
	old := oldPostgres(t, schemaOf050)
	old.exec(`INSERT INTO servers (id, name, place, release, key_id, slots, started, seen, lease)
		VALUES ('old', 'ctl1:8440', 'here', '0.5.0', '', 1, 0, `+databaseNow+" - $1, 1)", silence.Milliseconds())
	return old
}

func TestMigrationIsRefusedBesideAnOlderServer(t *testing.T) {
	t.Parallel()
	old := withOldServer(t, 0)
	opened := make(chan error)
	go func() { // ends when the database is refused or opened
		db, err := old.open()
		if err == nil {
			err = db.Close()
		}
		opened <- err
	}()

	for {
		select {
		case <-time.After(20 * time.Millisecond):
			old.exec(heartbeatOf050)
		case err := <-opened:
			if !errors.Is(err, store.ErrOtherRelease) || !strings.Contains(err.Error(), "ctl1:8440 is running Volant 0.5.0") {
				t.Errorf("expected a refusal that names the server, got %v", err)
			}
			if version := old.number("SELECT max(version_id) FROM goose_db_version"); version != schemaOf050 {
				t.Errorf("expected the schema to stay, got version %d", version)
			}
			return
		}
	}
}

// A crashed server keeps its lease, because no other one is left to expire it.
func TestNewServersStartTogetherAfterACrash(t *testing.T) {
	t.Parallel()
	old := withOldServer(t, model.LeaseTimeout-500*time.Millisecond)

	var servers sync.WaitGroup
	for _, id := range []string{"a", "b"} {
		servers.Go(func() {
			db, err := old.open()
			if err != nil {
				t.Errorf("expected server %s to open the database, got %v", id, err)
				return
			}
			err = db.UpdateUnlocked(t.Context(), func(tx *store.Tx) error {
				_, err := tx.RegisterServer(t.Context(), model.Server{ID: id, Release: "0.6.0"})
				return err
			})
			if err := errors.Join(err, db.Close()); err != nil {
				t.Errorf("expected server %s to register, got %v", id, err)
			}
		})
	}
	servers.Wait()

	if old.number("SELECT count(*) FROM servers WHERE id = 'old' AND expired < lease") != 1 {
		t.Error("expected the old server to keep its lease, which its runs need after its upgrade")
	}
	if _, err := old.ExecContext(t.Context(), heartbeatOf050); err == nil {
		t.Error("expected a server of 0.5.0 that was only frozen to be unable to renew its lease")
	}
}

func TestOnlyAnOlderFileIsOutdated(t *testing.T) {
	t.Parallel()
	old := oldSQLite(t, schemaOf050)
	old.exec("INSERT INTO servers (id, name, place, release, key_id, slots, started, seen, lease) VALUES ('local', 'ctl1:8440', '', '0.5.0', '', 1, 0, 0, 1)")
	if last, outdated := store.Outdated(t.Context(), old.location); !outdated || last.Name != "ctl1:8440" || last.Release != "0.5.0" {
		t.Errorf("expected an outdated file and its server, got %t, %+v", outdated, last)
	}

	old.migrated()
	for _, path := range []string{old.location, old.location + ".missing"} {
		if _, outdated := store.Outdated(t.Context(), path); outdated {
			t.Errorf("expected %s not to be outdated", path)
		}
	}
}
