package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"volant/controller/report/record"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
)

// Reindex rebuilds the index of the records while no server runs. All other data stays. A damaged
// or lost SQLite database is replaced first, which is reported to repaired. progress is called
// with the number of runs in the index.
func Reindex(ctx context.Context, dir string, environ []string, repaired func(*backup.Repair), progress func(n, of int)) (err error) {
	if err := datadir.CheckRestored(dir); err != nil {
		return err
	}
	set, err := settings.Read(dir)
	if err != nil {
		return err
	}
	lost := datadir.LostDatabase(dir)
	lock, err := lockData(ctx, dir, set)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if set.Database == "" {
		if err := repair(ctx, dir, lost, repaired); err != nil {
			return fmt.Errorf("repairing the database: %w", err)
		}
	}
	db, err := OpenDatabase(ctx, dir, set, environ)
	if err != nil {
		return err
	}
	if err = checkImportFinished(ctx, db, dir); err == nil {
		err = runindex.New(db, record.Dir(filepath.Join(dir, datadir.Records))).Reindex(ctx, progress)
	}
	if db.Shared() {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, datadir.RecordCache))) // it may be root's
	} else {
		err = errors.Join(err, datadir.Own(dir, filepath.Join(dir, datadir.Database)))
	}
	return errors.Join(err, db.Close())
}

// repair replaces the SQLite database if it is damaged or lost.
func repair(ctx context.Context, dir, lost string, repaired func(*backup.Repair)) error {
	var cause error
	if lost != "" {
		cause = errors.New("the file is " + lost)
	} else if datadir.Has(dir, datadir.Database) {
		if cause = store.Verify(ctx, filepath.Join(dir, datadir.Database)); store.FaultOf(cause) != store.Damaged {
			return cause
		}
	}
	if cause == nil {
		return nil
	}
	r, err := backup.RepairDatabase(ctx, dir, cause)
	if err == nil {
		repaired(r)
	}
	return err
}
