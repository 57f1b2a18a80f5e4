package store

import (
	"path/filepath"
	"testing"
)

func TestNewReaderDoesNotWaitForAWriter(t *testing.T) {
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close() //nolint:errcheck // the test is over
	db.read.SetMaxIdleConns(0)
	var mode int
	err = db.Update(t.Context(), func(*Tx) error { return db.read.QueryRowContext(t.Context(), "PRAGMA auto_vacuum").Scan(&mode) })
	if err != nil || mode != 2 {
		t.Errorf("got auto_vacuum %d and %v during a transaction, want 2 and no error", mode, err)
	}
}
