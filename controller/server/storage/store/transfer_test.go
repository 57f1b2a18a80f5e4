package store_test

import (
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

// TestTransferCopiesEveryColumn fills every column of every table that PostgreSQL knows, also of future
// migrations, and copies them to SQLite and back.
func TestTransferCopiesEveryColumn(t *testing.T) {
	t.Parallel()
	from, to := storetest.Connect(t, storetest.URL(t)), storetest.Connect(t, storetest.URL(t))
	file, err := store.Open(t.Context(), filepath.Join(t.TempDir(), "volant.db"))
	must(t, err)
	values := map[string]string{"bigint": "5000000000 + n", "text": "repeat('ü', n)", "boolean": "n % 2 = 0", "bytea": "decode(repeat('00ff', n), 'hex')", "double precision": "n / 7.0"}
	tables := map[string][]string{}
	must(t, store.Each(t.Context(), from.Read(), func(r *sql.Rows) error {
		var table, kind, nullable string
		err := r.Scan(&table, &kind, &nullable)
		tables[table] = append(tables[table], fmt.Sprintf("CASE WHEN n <> 1 OR %t THEN %s END", nullable == "NO", values[kind]))
		return err
	}, `SELECT table_name, data_type, is_nullable FROM information_schema.columns WHERE table_schema = 'public'
		AND table_name NOT IN ('goose_db_version', 'compatibility') ORDER BY ordinal_position`))
	for table, columns := range tables {
		must(t, exec(t, from, "INSERT INTO "+table+" SELECT "+strings.Join(columns, ", ")+" FROM generate_series(0, 20) n"))
	}
	must(t, store.Transfer(t.Context(), from, file, nil))
	must(t, store.Transfer(t.Context(), file, to, nil))
	if err := store.Transfer(t.Context(), file, to, nil); !errors.Is(err, store.ErrNotEmpty) {
		t.Errorf("a second time: %v", err)
	}
	for table := range tables {
		query := "SELECT CAST(t AS TEXT) FROM " + table + " t ORDER BY 1"
		want, err := store.Strings(t.Context(), from.Read(), query)
		got, gerr := store.Strings(t.Context(), to.Read(), query)
		must(t, errors.Join(err, gerr))
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s:\n%s", table, diff)
		}
	}
	for _, db := range []*store.DB{file, to} {
		must(t, exec(t, db, "INSERT INTO host_sets (digest) VALUES ('next')"))
		if id, err := store.Strings(t.Context(), db.Read(), "SELECT id FROM host_sets WHERE digest = 'next'"); err != nil || id[0] != "5000000021" {
			t.Errorf("the next id is %v, %v", id, err)
		}
	}
	must(t, file.Close())
}
