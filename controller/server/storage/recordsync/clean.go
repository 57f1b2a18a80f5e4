package recordsync

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
)

// Remove removes the record of a run that has ended, from the database and from all servers.
// also is run in the same transaction, which has locked the index.
func (a *Archive) Remove(ctx context.Context, id string, also func(tx *store.Tx) error) error {
	err := a.db.UpdateIndex(ctx, func(tx *store.Tx) error {
		e, err := tx.LockRecord(ctx, id)
		if err != nil {
			return err
		}
		if e.State == store.RecordOpen {
			return record.ErrRunning
		}
		e = store.Record{ID: id, State: store.RecordRemoved, Modified: max(e.Modified, time.Now().UnixNano()), Generation: e.Generation}
		return errors.Join(tx.TruncateRecord(ctx, &e), tx.SaveRecord(ctx, &e, 0), also(tx))
	})
	if err != nil {
		return err
	}
	a.db.NotifyOthers(topicRemoved)
	return a.removeFiles(ctx)
}

// removeFiles removes this server's files of removed records.
func (a *Archive) removeFiles(ctx context.Context) error {
	ids, err := a.db.RemovedRecordIDs(ctx)
	for _, id := range ids {
		if _, missing := os.Stat(a.own.Path(id)); missing != nil && a.copyOf(id) == nil {
			continue
		}
		if _, lerr := a.Locate(ctx, id); !errors.Is(lerr, fs.ErrNotExist) {
			err = errors.Join(err, lerr)
		}
	}
	return err
}

// Clean is record.Dir.Clean for the database. Several servers may call it at the same time.
func (a *Archive) Clean(ctx context.Context, keep record.Keep, now time.Time) error {
	if err := errors.Join(a.db.DeleteRecordsBefore(ctx, now.Add(-keep.Runs)), a.db.DeleteRecordFactsBefore(ctx, now.Add(-keep.Results))); err != nil {
		return err
	}
	ids, err := a.db.RecordsToStrip(ctx, now.Add(-keep.Results), keep.Size)
	if err != nil {
		return fmt.Errorf("listing old records: %w", err)
	}
	var failed error
	for _, id := range slices.DeleteFunc(ids, func(id string) bool { return slices.Contains(keep.Needed, id) }) {
		err := a.strip(ctx, id)
		if ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil && !errors.Is(err, errRaced) && !errors.Is(err, errReplaced) && !record.IsDamaged(err) {
			failed = fmt.Errorf("removing the results of %s: %w", id, err)
		}
	}
	return failed
}

// strip replaces a stored record by one without results.
func (a *Archive) strip(ctx context.Context, id string) (err error) {
	defer a.lock(id)()
	e, err := a.db.Record(ctx, id)
	if err != nil || !e.Exists() || e.Stripped || e.State == store.RecordOpen || !validName(id) {
		return err
	}
	defer func() { err = errors.Join(err, a.drop(id)) }()
	if err := a.download(ctx, e); err != nil {
		return err
	}
	if err := a.cache.Strip(id); err != nil {
		return err
	}
	body, err := os.ReadFile(a.cache.Path(id))
	if err != nil {
		return err
	}
	return a.write(ctx, func(tx *store.Tx) error {
		was, err := tx.LockRecord(ctx, id)
		if err != nil {
			return err
		}
		if was != e {
			return errRaced
		}
		e.State, e.Stripped = store.RecordClosed, true
		return errors.Join(tx.TruncateRecord(ctx, &e), tx.AppendRecord(ctx, &e, body), tx.SaveRecord(ctx, &e, 0))
	})
}
