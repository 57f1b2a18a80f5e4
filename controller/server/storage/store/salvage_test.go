package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

const (
	pageSize  = 4096
	auditRows = 2000
)

// filledFile returns an SQLite file with a user, a token and an audit log, and the root pages of
// its tables.
func filledFile(t *testing.T) (file []byte, roots map[string]int) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "volant.db")
	db, err := store.Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	storetest.Exec(t, db, fmt.Sprintf(`INSERT INTO people (name, role, password, made) VALUES ('ana', 'administrator', 'x', 1);
		INSERT INTO tokens (digest, person, name, scope, made, expires) VALUES ('d', 1, 'ci', 'all', 1, 0);
		WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d)
		INSERT INTO audit (at, who, token, address, action, target, detail) SELECT i, 'ana', '', '', 'login', '', 'entry ' || i || '.' FROM n`, auditRows))
	roots = map[string]int{}
	for _, name := range []string{"runs", "people"} {
		roots[name] = storetest.Value[int](t, db, "SELECT rootpage FROM sqlite_schema WHERE name = $1", name)
	}
	if err = db.Close(); err == nil {
		file, err = os.ReadFile(path)
	}
	if err != nil {
		t.Fatal(err)
	}
	return file, roots
}

func overwritten(file []byte, page int) []byte {
	file = bytes.Clone(file)
	copy(file[(page-1)*pageSize:], bytes.Repeat([]byte{0xa5}, pageSize))
	return file
}

func TestSalvageKeepsReadableRows(t *testing.T) {
	file, roots := filledFile(t)
	leaf := bytes.Index(file, []byte("entry 1000."))/pageSize + 1
	onLeaf := bytes.Count(file[(leaf-1)*pageSize:leaf*pageSize], []byte("entry "))
	cut := bytes.Index(file, []byte("entry 1900.")) / pageSize * pageSize
	for name, c := range map[string]struct {
		file                 []byte
		users, tokens, audit int
		incomplete           []string
	}{
		"the index":       {overwritten(file, roots["runs"]), 1, 1, auditRows, nil},
		"the first page":  {overwritten(file, 1), 1, 1, auditRows, nil},
		"the users":       {overwritten(file, roots["people"]), 0, 0, auditRows, []string{"people", "tokens"}},
		"part of the log": {overwritten(file, leaf), 1, 1, auditRows - onLeaf, []string{"audit"}},
		"the file's end":  {file[:cut], 1, 1, auditRows - bytes.Count(file[cut:], []byte("entry ")), []string{"audit"}},
		"the entire file": {bytes.Repeat([]byte{0xa5}, len(file)), 0, 0, 0, []string{"people", "tokens", "audit"}},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "damaged.db")
			if err := os.WriteFile(path, c.file, 0o600); err != nil {
				t.Fatal(err)
			}
			if err := store.Verify(t.Context(), path); store.FaultOf(err) != store.Damaged {
				t.Errorf("Verify = %v, want damage", err)
			}
			db, err := store.Open(t.Context(), filepath.Join(t.TempDir(), "volant.db"))
			if err != nil {
				t.Fatal(err)
			}
			saved, err := db.Salvage(t.Context(), path)
			want := map[string]int{"people": c.users, "tokens": c.tokens, "audit": c.audit}
			for table, rows := range want {
				if got := storetest.Value[int](t, db, "SELECT count(*) FROM "+table); got != rows {
					t.Errorf("%s has %d rows, want %d", table, got, rows)
				}
			}
			for _, s := range saved {
				if _, filled := want[s.Table]; filled && s.Complete == slices.Contains(c.incomplete, s.Table) {
					t.Errorf("got %+v, want only %v to be incomplete", s, c.incomplete)
				}
			}
			if err := errors.Join(err, db.Damage(t.Context()), db.Close()); err != nil {
				t.Error(err)
			}
		})
	}
}
