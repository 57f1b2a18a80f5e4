package server

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"volant/controller/record"
	"volant/controller/server/datadir"
	"volant/controller/server/history"
	"volant/controller/server/settings"
)

// Reindex makes the index of the records again, while no server runs. Accounts, tokens
// and what else is no index stay. done is told how many runs are in it.
func Reindex(ctx context.Context, dir string, environ []string, done func(n, of int)) (err error) {
	set, err := settings.Read(dir)
	if err != nil {
		return err
	}
	lock, err := datadir.Lock(dir)
	if err != nil {
		return err
	}
	db, err := OpenDatabase(ctx, dir, set, environ)
	if err != nil {
		return errors.Join(err, lock.Close())
	}
	h := history.New(db, record.Dir(filepath.Join(dir, datadir.Records)))
	if err = h.Reindex(ctx, done); db.Shared() {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, datadir.RecordCache))) // it may be root's
	} else {
		err = errors.Join(err, datadir.Own(dir, filepath.Join(dir, datadir.Database)))
	}
	return errors.Join(err, db.Close(), lock.Close())
}
