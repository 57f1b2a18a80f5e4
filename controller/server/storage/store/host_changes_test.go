package store

import (
	"database/sql"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestHostChangesNameTheirHostsOrAll(t *testing.T) {
	ctx := t.Context()
	db, err := Open(ctx, filepath.Join(t.TempDir(), "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close() //nolint:errcheck // it is temporary
	update := func(do func(*Tx) error) {
		t.Helper()
		if err := db.Update(ctx, do); err != nil {
			t.Fatal(err)
		}
	}
	add := func(names ...string) {
		t.Helper()
		update(func(tx *Tx) error {
			_, err := tx.EnsureHosts(ctx, names, time.Now())
			return err
		})
	}
	var version HostsVersion
	expect := func(when string, want Among) {
		t.Helper()
		var got Among
		if version, got, err = db.HostsChangedSince(ctx, version); err != nil || !slices.Equal(got, want) || (got == nil) != (want == nil) {
			t.Fatalf("%s: expected %#v, got %#v, %v", when, want, got, err)
		}
	}

	expect("at first", nil)
	add("a", "b")
	add("b", "c")
	expect("after new hosts", Among{1, 2, 3})
	update(func(tx *Tx) error { return tx.SetHostFacts(ctx, "", "a", "facts", "Debian", "6.1") })
	expect("after new facts", Among{})
	update(func(tx *Tx) error { return tx.execute(ctx, "UPDATE hosts SET name = 'z' WHERE id = 1") })
	add("d")
	expect("after a statement that names no hosts", nil)

	update(func(tx *Tx) error {
		return tx.execute(ctx, "DELETE FROM host_changes WHERE version = $1", version.number)
	})
	add("e")
	expect("after a restore has given the version again", nil)

	for range keptHostChanges {
		update(func(tx *Tx) error { return tx.onHosts(func() ([]int, error) { return []int{1}, nil }) })
	}
	expect("after more changes than are kept", nil)
	add("f")
	expect("after the next one", Among{6})
}

func TestHostsOutOfSyncAreReadThroughTheirIndex(t *testing.T) {
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close() //nolint:errcheck // only read
	for _, condition := range []string{"TRUE", "h.job = 1", "h.job = 1 AND h.run = 'a' AND h.state = 'drifted'"} {
		steps, err := selectAll(t.Context(), db.Reader, func(rows *sql.Rows, text *string) error {
			return rows.Scan(new(any), new(any), new(any), text)
		}, "EXPLAIN QUERY PLAN SELECT "+factsColumns+hostJobsWithInventories+" WHERE "+outOfSyncInJob+" AND "+currentResult+" AND "+condition)
		if plan := strings.Join(steps, "\n"); err != nil || !strings.Contains(plan, "host_jobs_out_of_sync") {
			t.Errorf("%s: expected the index, got %v:\n%s", condition, err, plan)
		}
	}
}
