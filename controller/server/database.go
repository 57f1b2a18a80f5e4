package server

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"volant/controller/server/datadir"
	"volant/controller/server/secrets"
	"volant/controller/server/settings"
	"volant/controller/server/store"
)

// OpenDatabase opens the database that the settings name, or else the file in the data
// directory. environ is the environment of the process.
func OpenDatabase(ctx context.Context, dir string, set *settings.Settings, environ []string) (*store.DB, error) {
	if set.Database == "" {
		return store.Open(ctx, filepath.Join(dir, datadir.Database))
	}
	var password string
	if set.DatabaseSecret != "" {
		var err error
		if password, err = secrets.New(dir, set, environ).Own(ctx, set.DatabaseSecret); err != nil {
			return nil, err
		}
	}
	return store.Connect(ctx, set.Database, password)
}

// checkImported refuses to begin a new PostgreSQL database while the data directory has older
// data. Accounts and schedules would seem lost, and nothing could be imported afterwards.
func (s *Server) checkImported(ctx context.Context) error {
	if !s.db.Shared() {
		return nil
	}
	if used, err := s.db.Used(ctx); err != nil || used {
		return err
	}
	for name, advice := range map[string]string{
		datadir.Database: "run `volant serve export FILE` without the setting database, then `volant serve import FILE` with it",
		datadir.Export:   "load it with `volant serve import`",
	} {
		path := filepath.Join(s.Dir, name)
		if _, err := os.Stat(path); err == nil {
			return fmt.Errorf("the PostgreSQL database is empty, but %s has data: %s; or move the file away", path, advice)
		}
	}
	return nil
}
