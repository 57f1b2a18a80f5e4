package server

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/datadir"
)

func TestServerNoticesADatabaseThatWasPutBack(t *testing.T) {
	o := Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Settings: settings.Defaults()}
	restoredAtStart := func() bool {
		t.Helper()
		s, err := Open(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		at, err := s.db.LatestRestore(t.Context())
		s.access.Log(t.Context(), "run approved", "shop/web", "")
		if err := errors.Join(err, s.Close()); err != nil {
			t.Fatal(err)
		}
		return !at.IsZero()
	}

	restoredAtStart()
	path := filepath.Join(o.Dir, datadir.Database)
	earlier, err := os.ReadFile(path)
	if restoredAtStart() {
		t.Error("expected a restart to be no restore")
	}
	if err := errors.Join(err, os.WriteFile(path, earlier, 0o600)); err != nil {
		t.Fatal(err)
	}
	if !restoredAtStart() {
		t.Error("expected the earlier file to count as a restore")
	}
}
