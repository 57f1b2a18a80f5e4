package storetest

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"volant/controller/server/storage/store"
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

// Open opens the SQLite file at path, or an empty PostgreSQL database if OnPostgres. The caller
// closes it. For simulated time, use it with Simulate.
func Open(t testing.TB, path string) (*store.DB, error) {
	t.Helper()
	if OnPostgres() {
		return store.Connect(t.Context(), MigratedURL(t), "")
	}
	return OpenFile(t, path)
}

// MigratedURL is URL for a database that already has its tables.
func MigratedURL(t testing.TB) string {
	t.Helper()
	p, err := shared()
	check(t, err)
	template, err := migratedTemplate()
	check(t, err)
	name, err := p.copyDatabase(template)
	check(t, err)
	return p.url(name)
}

// OpenFile is Open for a test that always uses SQLite.
func OpenFile(t testing.TB, path string) (*store.DB, error) {
	t.Helper()
	EnsureFile(t, path)
	return store.Open(t.Context(), path)
}

// EnsureFile writes a SQLite database with empty tables to path, unless that file exists.
func EnsureFile(t testing.TB, path string) {
	t.Helper()
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		content, err := migrated()
		check(t, err)
		check(t, os.MkdirAll(filepath.Dir(path), 0o700))
		check(t, os.WriteFile(path, content, 0o600))
	}
}

// migrated is the content of a new SQLite database. The migrations take longer than most tests, so they run once.
var migrated = sync.OnceValues(func() ([]byte, error) {
	dir, err := os.MkdirTemp("", "storetest")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // a temporary directory
	path := filepath.Join(dir, "volant.db")
	db, err := store.Open(context.Background(), path)
	if err != nil {
		return nil, err
	}
	if err := db.Close(); err != nil { // it empties the write-ahead log
		return nil, err
	}
	return os.ReadFile(path) //nolint:gosec // created above
})

// migratedTemplate is the name of a new database on the shared server, which Open copies for the same reason.
var migratedTemplate = sync.OnceValues(func() (string, error) {
	p, err := shared()
	if err != nil {
		return "", err
	}
	name, err := p.copyDatabase("template1")
	if err != nil {
		return "", err
	}
	db, err := store.Connect(context.Background(), p.url(name), "")
	if err != nil {
		return "", err
	}
	return name, db.Close()
})

// Connect opens a database until the test ends.
func Connect(t testing.TB, url string) *store.DB {
	t.Helper()
	db, err := store.Connect(t.Context(), url, "")
	check(t, err)
	t.Cleanup(func() { check(t, db.Close()) })
	return db
}
