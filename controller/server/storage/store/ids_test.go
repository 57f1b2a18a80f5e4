package store_test

import (
	"context"
	"crypto/rand"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

// namedRows adds a row to each table whose IDs pages or the API name.
var namedRows = map[string]func(context.Context, *store.Tx) error{
	"tokens": func(ctx context.Context, tx *store.Tx) error {
		return tx.AddToken(ctx, 1, rand.Text(), model.Token{Name: rand.Text()})
	},
	"sessions": func(ctx context.Context, tx *store.Tx) error {
		return tx.AddSession(ctx, 1, model.Session{Digest: rand.Text()})
	},
	"invitations": func(ctx context.Context, tx *store.Tx) error {
		return tx.PutInvitation(ctx, rand.Text(), model.Invitation{Name: "ben"})
	},
	"enrolments": func(ctx context.Context, tx *store.Tx) error {
		return tx.AddEnrollment(ctx, rand.Text(), &model.Enrollment{})
	},
	"holds":    func(ctx context.Context, tx *store.Tx) error { return tx.AddHold(ctx, &model.Hold{}, nil) },
	"marks":    func(ctx context.Context, tx *store.Tx) error { return tx.AddMark(ctx, &model.Mark{}) },
	"requests": func(ctx context.Context, tx *store.Tx) error { return tx.AddRequest(ctx, &model.Request{}) },
	"notices":  func(ctx context.Context, tx *store.Tx) error { return tx.AddNotification(ctx, store.Notification{}) },
}

// givenIDs has the IDs that each table has had.
type givenIDs map[string]map[int64]bool

// addAndDelete adds a row to each table, expects a new ID, and deletes the row.
func (given givenIDs) addAndDelete(t *testing.T, db *store.DB, when string) {
	t.Helper()
	for table, add := range namedRows {
		must(t, db.Update(t.Context(), func(tx *store.Tx) error { return add(t.Context(), tx) }))
		id := storetest.Value[int64](t, db, "SELECT id FROM "+table)
		if given[table][id] {
			t.Errorf("%s: the table %s has reused the ID %d", when, table, id)
		}
		if given[table] == nil {
			given[table] = map[int64]bool{}
		}
		given[table][id] = true
		storetest.Exec(t, db, "DELETE FROM "+table)
	}
}

func TestIDsAreNeverReused(t *testing.T) {
	t.Parallel()
	ctx, given := t.Context(), givenIDs{}
	sqlite := func() *store.DB {
		db, err := storetest.OpenFile(t, filepath.Join(t.TempDir(), "volant.db"))
		must(t, err)
		t.Cleanup(func() { must(t, db.Close()) })
		return db
	}
	postgres := func() *store.DB { return storetest.Connect(t, storetest.MigratedURL(t)) }
	copied := func(from, to *store.DB) *store.DB {
		must(t, store.Transfer(ctx, from, to, nil))
		return to
	}

	db := sqlite()
	given.addAndDelete(t, db, "at first")
	backup := copied(db, sqlite())
	given.addAndDelete(t, db, "after a deletion")
	must(t, db.Update(ctx, func(tx *store.Tx) error { return tx.ClearIndex(ctx) }))
	given.addAndDelete(t, db, "after a reindex")
	db = copied(db, postgres())
	given.addAndDelete(t, db, "after a transfer to PostgreSQL")
	given.addAndDelete(t, db, "after a deletion on PostgreSQL")
	given.addAndDelete(t, copied(db, sqlite()), "after a transfer to SQLite")

	at := time.Now()
	for _, empty := range []*store.DB{sqlite(), postgres()} { // the same backup twice
		at = at.Add(time.Second)
		db := copied(backup, empty)
		must(t, db.Update(ctx, func(tx *store.Tx) error {
			return errors.Join(tx.NoteRestore(ctx, at), tx.AddAuditEntry(ctx, model.AuditEntry{}),
				tx.SkipLostAuditIDs(ctx), tx.AddAuditEntry(ctx, model.AuditEntry{}))
		}))
		given.addAndDelete(t, db, "after a restore")
		if id := storetest.Value[int64](t, db, "SELECT min(id) FROM audit"); id != at.UnixMilli() {
			t.Errorf("the audit log continues with the ID %d, want %d", id, at.UnixMilli())
		}
	}
}

func TestIDsOfAnEarlierReleaseAreNotReused(t *testing.T) {
	t.Parallel()
	onOldDatabases(t, schemaOf050, func(t *testing.T, old oldDatabase) {
		for range 2 {
			old.exec("INSERT INTO tokens (digest, person, name, scope, made, expires) VALUES ($1, 1, $1, 'read', 0, 0)", rand.Text())
			old.exec("INSERT INTO audit (at, who, token, address, action, target, detail) VALUES (1, 'ana', '', '', 'token made', '', '')")
		}
		old.exec("DELETE FROM tokens")
		old.exec("INSERT INTO people (name, role, password, subject, made) VALUES ('ben', 'viewer', '', 'https://sso.example.com 1', 0)")
		db, err := old.open()
		must(t, err)
		t.Cleanup(func() { must(t, db.Close()) })

		givenIDs{"tokens": {1: true, 2: true}}.addAndDelete(t, db, "after the upgrade")
		if verified := time.UnixMilli(old.number("SELECT verified FROM people")); time.Since(verified).Abs() > time.Hour {
			t.Errorf("the OIDC user counts as verified at %v, want the time of the upgrade", verified)
		}
	})
}
