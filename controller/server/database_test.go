package server_test

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/internal/filelock"
	"volant/internal/testkit/storetest"
)

func TestSQLiteIsNotMigratedUnderAnOlderServer(t *testing.T) {
	o := options(t)
	path := filepath.Join(o.Dir, datadir.Database)
	db, err := storetest.OpenFile(t, path)
	check(t, err)
	storetest.Exec(t, db, "INSERT INTO servers (id, name, location, release, key_id, slots, started, seen, lease) VALUES ('local', 'ctl1:8440', '', '0.5.0', '', 1, 0, 0, 1)")
	lock, err := datadir.Lock(o.Dir) // as a running server does
	check(t, err)

	command := func() error {
		db, err := server.OpenExistingDatabase(t.Context(), o.Dir, o.Settings, nil, "--dir")
		if err != nil {
			return err
		}
		return db.Close()
	}
	if err := command(); err != nil {
		t.Errorf("expected a command to work beside a server with the same schema, got %v", err)
	}

	// This takes back the migrations from 60 on.
	storetest.Exec(t, db, `DROP INDEX callers_made; DROP INDEX callers_renewed;
		ALTER TABLE callers DROP COLUMN relay; ALTER TABLE callers DROP COLUMN connected;
		ALTER TABLE callers ADD COLUMN version BIGINT NOT NULL DEFAULT 0; CREATE INDEX callers_version ON callers (version);
		DROP TABLE caller_changes; DROP TABLE caller_relays;
		DROP INDEX host_jobs_out_of_sync; DROP INDEX host_jobs_events; DROP TABLE table_stamps; DROP TABLE host_changes`)
	for _, index := range []string{"requests_parts", "runs_parts", "requests_work", "runs_work"} {
		storetest.Exec(t, db, "DROP INDEX "+index)
	}
	for _, table := range []string{"requests", "runs"} {
		storetest.Exec(t, db, "DROP INDEX "+table+"_work_checks; DROP INDEX "+table+"_work_without_checks; ALTER TABLE "+table+" DROP COLUMN part_of")
	}
	storetest.Exec(t, db, `ALTER TABLE requests DROP COLUMN checked; ALTER TABLE requests DROP COLUMN empty_plan; ALTER TABLE pipelines DROP COLUMN duration;
		ALTER TABLE schedule_pauses DROP COLUMN schedules; DELETE FROM goose_db_version WHERE version_id >= 60`)
	check(t, db.Close())
	_, serveErr := server.Open(t.Context(), o)
	for name, err := range map[string]error{"serve": serveErr, "a command": command(), "reindex": server.Reindex(t.Context(), o.Dir, nil, nil, nil)} {
		if !errors.Is(err, store.ErrOtherRelease) || !strings.Contains(err.Error(), "ctl1:8440 is running Volant 0.5.0") {
			t.Errorf("%s: expected a refusal that names the server, got %v", name, err)
		}
	}
	if _, outdated := store.Outdated(t.Context(), path); !outdated {
		t.Error("expected the schema to stay while the server runs")
	}

	check(t, errors.Join(filelock.Unlock(lock), lock.Close()))
	check(t, command())
	if _, outdated := store.Outdated(t.Context(), path); outdated {
		t.Error("expected a command to migrate after the server has stopped")
	}
}
