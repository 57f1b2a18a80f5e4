package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/secrets"
	"volant/controller/server/storage/store"
)

// OpenDatabase opens the database that the settings name, or else the file in the data
// directory. environ is the environment of the process.
func OpenDatabase(ctx context.Context, dir string, set *settings.Settings, environ []string) (*store.DB, error) {
	if set.Database == "" {
		db, err := store.Open(ctx, filepath.Join(dir, datadir.Database))
		if err != nil && datadir.Full(dir) { // SQLite may report only an I/O error
			err = fmt.Errorf("the disk of %s is full; free some space and try again: %w", dir, err)
		}
		return db, err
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

// lockData locks the data directory. If an older server is using its SQLite database, the error
// names that server.
func lockData(ctx context.Context, dir string, set *settings.Settings) (*os.File, error) {
	lock, err := datadir.Lock(dir)
	if errors.Is(err, datadir.ErrInUse) && set.Database == "" {
		if older, outdated := store.Outdated(ctx, filepath.Join(dir, datadir.Database)); outdated {
			return nil, store.OtherReleaseError(older)
		}
	}
	return lock, err
}

// openBesideServer is OpenDatabase without the lock of the data directory. It takes that lock only
// to migrate SQLite, so that the schema never changes under an older server.
func openBesideServer(ctx context.Context, dir string, set *settings.Settings, environ []string) (*store.DB, error) {
	if set.Database != "" {
		return OpenDatabase(ctx, dir, set, environ)
	}

	if _, outdated := store.Outdated(ctx, filepath.Join(dir, datadir.Database)); outdated {
		lock, err := lockData(ctx, dir, set)
		if err != nil {
			return nil, err
		}
		defer lock.Close() //nolint:errcheck // only locked
	}
	return OpenDatabase(ctx, dir, set, environ)
}

// openData locks the data directory and opens the database. It refuses to start as a new server
// when data is missing.
func (s *Server) openData(ctx context.Context) (err error) {
	sqlite := s.Settings.Database == ""
	if err := datadir.Check(s.Dir, sqlite); err != nil {
		return err
	}
	if s.lock, err = lockData(ctx, s.Dir, s.Settings); err != nil {
		return err
	}
	datadir.CleanWorkDirs(s.Dir)
	if sqlite {
		if err := datadir.CheckLocal(s.Dir); err != nil {
			return errors.Join(err, s.lock.Close())
		}
	}
	if s.db, err = OpenDatabase(ctx, s.Dir, s.Settings, s.Environ); err != nil {
		return errors.Join(err, s.lock.Close())
	}
	if err = checkImportFinished(ctx, s.db, s.Dir); err == nil {
		err = s.checkImported(ctx)
	}
	if err == nil {
		err = s.detectRestore(ctx)
	}
	if err != nil {
		return errors.Join(err, s.db.Close(), s.lock.Close())
	}
	if sqlite {
		if err := s.db.DeleteStaleOwners(ctx); err != nil { // a server with a full disk or a damaged database must start
			s.Log.Error("Checking the projects of hosts failed; run volant serve reindex", "error", err)
		}
	}
	return nil
}

// detectRestore notes a database that was put back, before any service acts on it.
func (s *Server) detectRestore(ctx context.Context) error {
	s.restores = &backup.Detector{DB: s.db, Dir: s.Dir, Log: s.Log}
	err := s.restores.Check(ctx)
	if err != nil && !errors.Is(err, backup.ErrNotNoted) { // a server with a damaged database must start
		s.Log.Error("Checking whether the database was restored failed", "error", err)
		return nil
	}
	return err
}

// OpenExistingDatabase is OpenDatabase for commands that work beside a server. flag is the option
// that names the directory.
func OpenExistingDatabase(ctx context.Context, dir string, set *settings.Settings, environ []string, flag string) (*store.DB, error) {
	if err := datadir.Check(dir, set.Database == ""); err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(dir, datadir.Database)); err != nil && set.Database == "" {
		return nil, fmt.Errorf("%s contains no server data; start the server first, or use %s to specify another directory: %w", dir, flag, err)
	}
	db, err := openBesideServer(ctx, dir, set, environ)
	if err != nil {
		return nil, err
	}
	if err := checkImportFinished(ctx, db, dir); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

// checkImportFinished refuses the empty database of an import that was killed or failed.
func checkImportFinished(ctx context.Context, db *store.DB, dir string) error {
	if !datadir.Has(dir, datadir.Importing) {
		return nil
	}
	if used, err := db.Used(ctx); err != nil || used { // it was killed after its commit
		return err
	}
	return fmt.Errorf("an import into %s has not finished, so the database is empty: run `volant serve import` again; or remove %s to start without that data",
		dir, filepath.Join(dir, datadir.Importing))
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
		datadir.Database: "run `volant serve export FILE` without the database setting, then `volant serve import FILE` with it",
		datadir.Export:   "load it with `volant serve import`",
	} {
		path := filepath.Join(s.Dir, name)
		if _, err := os.Stat(path); err == nil {
			return fmt.Errorf("the PostgreSQL database is empty, but %s has data: %s; or move the file elsewhere", path, advice)
		}
	}
	return nil
}
