package backup

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/controller/server/datadir"
	"volant/controller/server/store"
	"volant/internal/testkit/storetest"
)

func TestDetectorNotesOnlyADatabaseThatWentBack(t *testing.T) {
	const reused = "UPDATE audit SET at = 5000 WHERE id = 2"
	for name, c := range map[string]struct {
		change   string
		restored bool
	}{
		"unchanged":                   {"UPDATE audit SET who = who", false},
		"put back":                    {"DELETE FROM audit WHERE id = 2", true},
		"put back and written since":  {reused, true},
		"old entries deleted":         {"DELETE FROM audit WHERE at < 3000", false},
		"only the oldest one deleted": {"DELETE FROM audit WHERE at < 2000", false},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDetector(t)
			if err := os.WriteFile(filepath.Join(d.Dir, datadir.DatabaseMark), []byte("2 2000\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			storetest.Exec(t, d.DB, c.change)

			first := checkRestore(t, d)
			if first.IsZero() == c.restored {
				t.Errorf("expected restored = %t, got the time %v", c.restored, first)
			}
			checkRestore(t, d)
			if n := storetest.Value[int](t, d.DB, "SELECT count(*) FROM audit WHERE action = 'database restored'"); n > 1 {
				t.Errorf("expected the restore to be noted once, got %d entries", n)
			}
		})
	}
}

func TestLosingTheLatestCommitsIsNoRestore(t *testing.T) {
	d := newDetector(t)
	checkRestore(t, d)
	storetest.Exec(t, d.DB, "INSERT INTO audit (at, who, token, address, action, target, detail) VALUES (3000, '', '', '', '', '', '')")
	checkRestore(t, d)

	storetest.Exec(t, d.DB, "DELETE FROM audit WHERE id = 3")
	if at := checkRestore(t, &Detector{DB: d.DB, Dir: d.Dir, Log: d.Log}); !at.IsZero() {
		t.Error("expected no restore after the loss of an entry that only one check has seen")
	}
	storetest.Exec(t, d.DB, "DELETE FROM audit WHERE id = 2")
	if at := checkRestore(t, &Detector{DB: d.DB, Dir: d.Dir, Log: d.Log}); at.IsZero() {
		t.Error("expected a restore after the loss of an entry that two checks have seen")
	}
}

// newDetector returns a detector whose database has the audit entries 1 and 2, of the times 1000
// and 2000.
func newDetector(t *testing.T) *Detector {
	t.Helper()
	dir := t.TempDir()
	db, err := store.Open(t.Context(), filepath.Join(dir, datadir.Database))
	if err != nil {
		t.Fatal(err)
	}
	storetest.Exec(t, db, "INSERT INTO audit (at, who, token, address, action, target, detail) VALUES (1000, '', '', '', '', '', ''), (2000, '', '', '', '', '', '')")
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	return &Detector{DB: db, Dir: dir, Log: slog.New(slog.DiscardHandler)}
}

// checkRestore checks once, and returns the time of the latest restore.
func checkRestore(t *testing.T, d *Detector) time.Time {
	t.Helper()
	if err := d.Check(t.Context()); err != nil {
		t.Fatal(err)
	}
	at, err := d.DB.LatestRestore(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return at
}
