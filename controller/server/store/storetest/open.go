package storetest

import (
	"os"
	"sync"
	"testing"

	"volant/controller/server/store"
)

// shared is one server for all tests of the process. It ends with the process.
var shared = sync.OnceValues(start)

// URL creates an empty database on a server that the tests of this process share.
func URL(t testing.TB) string {
	t.Helper()
	p, err := shared()
	check(t, err)
	return p.Database(t)
}

// OnPostgres tells whether VOLANT_TEST_POSTGRES asks for PostgreSQL in tests that run on
// either engine.
func OnPostgres() bool { return os.Getenv("VOLANT_TEST_POSTGRES") != "" }

// Open opens the SQLite file at path, or an empty PostgreSQL database if OnPostgres. The
// caller closes it. It is not for synctest, whose clock stands still beside a socket.
func Open(t testing.TB, path string) (*store.DB, error) {
	t.Helper()
	if OnPostgres() {
		return store.Connect(t.Context(), URL(t), "")
	}
	return store.Open(t.Context(), path)
}

// Connect opens a database until the test ends.
func Connect(t testing.TB, url string) *store.DB {
	t.Helper()
	db, err := store.Connect(t.Context(), url, "")
	check(t, err)
	t.Cleanup(func() { check(t, db.Close()) })
	return db
}
