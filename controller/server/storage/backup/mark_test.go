package backup

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

// The mark is that of 0.5.0, which names an entry of the audit log.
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

func TestLosingOneCommitIsARestore(t *testing.T) {
	d := newDetector(t)
	checkRestore(t, d)
	pause(t, d.DB)

	// The server was killed before its next check.
	loseLatestCommit(t, d.DB)
	if at := checkRestore(t, &Detector{DB: d.DB, Dir: d.Dir, Log: d.Log}); at.IsZero() {
		t.Error("expected a restore after the loss of a commit that no check has seen")
	}
}

func TestNothingIsWrittenBeforeALossIsNoted(t *testing.T) {
	d := newDetector(t)
	checkRestore(t, d)
	pause(t, d.DB)
	loseLatestCommit(t, d.DB)

	err := d.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.SetPause(t.Context(), nil) })
	if !errors.Is(err, store.ErrWentBack) {
		t.Errorf("expected the write to be refused, got %v", err)
	}
	if at := checkRestore(t, d); at.IsZero() {
		t.Error("expected a restore")
	}
	pause(t, d.DB)
}

func TestLostCommitOfAnotherProcessIsNoticedAfterLaterWrites(t *testing.T) {
	d := newDetector(t)
	other, err := store.Open(t.Context(), filepath.Join(d.Dir, datadir.Database))
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close() //nolint:errcheck // the test is over
	pause(t, other)
	checkRestore(t, d)

	// A new row gets the ID of the lost one, but not its time.
	loseLatestCommit(t, other)
	lostAt := time.Now()
	testwait.Until(t, "the clock to advance", func() bool { return time.Since(lostAt) > time.Millisecond })
	pause(t, other)
	pause(t, other)
	if at := checkRestore(t, d); at.IsZero() {
		t.Error("expected a restore")
	}
}

func TestOnlyChangesMoveTheMark(t *testing.T) {
	d := newDetector(t)
	checkRestore(t, d)
	noChange := d.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.SetPause(t.Context(), nil) })
	likeALease := d.DB.UpdateUnlocked(t.Context(), func(tx *store.Tx) error { return tx.SetPause(t.Context(), &model.Pause{}) })
	mark, err := readMark(d.Dir)
	if err := errors.Join(noChange, likeALease, err); err != nil || mark != d.synced {
		t.Errorf("expected the mark %v, got %v, %v", d.synced, mark, err)
	}
}

// pause makes one commit that changes the database.
func pause(t *testing.T, db *store.DB) {
	t.Helper()
	err := db.Update(t.Context(), func(tx *store.Tx) error {
		return errors.Join(tx.SetPause(t.Context(), nil), tx.SetPause(t.Context(), &model.Pause{Who: "ana"}))
	})
	if err != nil {
		t.Fatal(err)
	}
}

func loseLatestCommit(t *testing.T, db *store.DB) {
	t.Helper()
	storetest.Exec(t, db, "DELETE FROM commits WHERE id = (SELECT max(id) FROM commits)")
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
