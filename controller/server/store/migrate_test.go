package store_test

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/store"
	"volant/internal/testkit/storetest"
)

// TestDatabaseOfLaterReleaseIsUsable uses a database that a later release has migrated.
func TestDatabaseOfLaterReleaseIsUsable(t *testing.T) {
	t.Parallel()
	url, path := storetest.URL(t), filepath.Join(t.TempDir(), "volant.db")
	for _, open := range []func() (*store.DB, error){
		func() (*store.DB, error) { return store.Open(t.Context(), path) },
		func() (*store.DB, error) { return store.Connect(t.Context(), url, "") },
	} {
		const insert = "INSERT INTO pause (id, who, reason, since) VALUES ($1, '', '', 0)"
		running, err := open()
		must(t, err)
		must(t, exec(t, running, insert, 1))
		must(t, exec(t, running, "ALTER TABLE pause ADD COLUMN later TEXT NOT NULL DEFAULT ''; INSERT INTO goose_db_version (version_id, is_applied) VALUES (9999, true)"))
		must(t, exec(t, running, insert, 2))
		restarted, err := open()
		must(t, err)
		must(t, exec(t, restarted, insert, 3))
		if err := store.Transfer(t.Context(), running, restarted, nil); err == nil || !strings.Contains(err.Error(), "newer release") {
			t.Errorf("an export that would lack a column: %v", err)
		}
		must(t, errors.Join(exec(t, running, "UPDATE compatibility SET oldest = 9999"), running.Close(), restarted.Close()))
		if _, err := open(); err == nil || !strings.Contains(err.Error(), "newer release") {
			t.Errorf("after a migration that is not compatible: %v", err)
		}
	}
}

// TestMigrationsOnlyAdd checks that the previous release can run on the migrated schema.
func TestMigrationsOnlyAdd(t *testing.T) {
	comment := regexp.MustCompile(`--.*`)
	additive := regexp.MustCompile(`^($|CREATE TABLE |CREATE INDEX |DROP INDEX |UPDATE |ALTER TABLE \w+ ADD COLUMN \w+ (\S+$|.* DEFAULT ))`)
	files, err := filepath.Glob("migrations/*.sql")
	must(t, err)
	for _, file := range files[16:] {
		text, err := os.ReadFile(file)
		must(t, err)
		for statement := range strings.SplitSeq(comment.ReplaceAllString(string(text), ""), ";") {
			if !additive.MatchString(strings.TrimSpace(statement)) && !strings.Contains(string(text), "UPDATE compatibility") {
				t.Errorf("%s may break the release before; see 00016_compatibility.sql: %s", file, statement)
			}
		}
	}
}

func TestLeftoversOfStoredPipelinesAreMigrated(t *testing.T) {
	t.Parallel()
	body, err := os.ReadFile("../pipeline/testdata/leftovers-1.json")
	must(t, err)
	url, path := storetest.MigratedURL(t), filepath.Join(t.TempDir(), "volant.db")
	for _, open := range []func() (*store.DB, error){
		func() (*store.DB, error) { return storetest.OpenFile(t, path) },
		func() (*store.DB, error) { return store.Connect(t.Context(), url, "") },
	} {
		db, err := open()
		must(t, err)
		q := &model.Request{State: model.RequestFinished}
		q.Content.Commit = "abc"
		must(t, db.Update(t.Context(), func(tx *store.Tx) error { return tx.AddRequest(t.Context(), q) }))
		must(t, exec(t, db, "INSERT INTO pipelines (id, project, job, kind, state, version, body) VALUES (8, 'infra', 'site', 'rollout', 'rolled_back', 1, $1)", string(body)))
		must(t, exec(t, db, "UPDATE requests SET id = 8; DROP TABLE leftovers; ALTER TABLE runs DROP COLUMN started_set; DELETE FROM goose_db_version WHERE version_id >= 46"))
		must(t, db.Close())

		db, err = open()
		must(t, err)
		list, err := db.Leftovers(t.Context(), "infra", "site")
		must(t, errors.Join(err, db.Close()))
		revisions := map[string]string{}
		for _, l := range list {
			revisions[l.Host] = l.Revisions
		}
		if id := revision.ID(q.RunSpec); !maps.Equal(revisions, map[string]string{"a": id, "b": id}) {
			t.Errorf("expected leftovers of revision %s on a and b, got %+v", id, list)
		}
	}
}
