package archive

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"volant/controller/record"
	"volant/controller/server/store"
)

// Remove removes the record of a run that has ended, from the database and from all servers.
// also is run in the same transaction.
func (a *Archive) Remove(ctx context.Context, id string, also func(tx *sql.Tx) error) error {
	err := a.db.Write(ctx, func(tx *sql.Tx) error {
		e, err := lockEntry(ctx, tx, id)
		if err != nil {
			return err
		}
		if e.state == open {
			return record.ErrRunning
		}
		e = entry{id: id, state: removed, modified: max(e.modified, time.Now().UnixNano()), generation: e.generation}
		_, err = tx.ExecContext(ctx, "UPDATE records SET index_due = 0 WHERE id = $1", id)
		return errors.Join(err, e.truncate(ctx, tx), a.save(ctx, tx, &e, 0), also(tx))
	})
	if err != nil {
		return err
	}
	a.db.NotifyOthers(topicRemoved)
	return a.removeFiles(ctx)
}

// removeFiles removes this server's files of removed records.
func (a *Archive) removeFiles(ctx context.Context) error {
	list, err := a.entries(ctx, "state = 'removed'")
	for _, e := range list {
		if _, missing := os.Stat(a.own.Path(e.id)); missing != nil && a.copyOf(e.id) == nil {
			continue
		}
		if _, lerr := a.Locate(ctx, e.id); !errors.Is(lerr, fs.ErrNotExist) {
			err = errors.Join(err, lerr)
		}
	}
	return err
}

// Clean is record.Dir.Clean for the database. Several servers may call it at the same time.
func (a *Archive) Clean(ctx context.Context, keep record.Keep, now time.Time) error {
	for statement, before := range map[string]int64{
		`WITH old AS (DELETE FROM records WHERE id IN (SELECT id FROM records WHERE state <> 'open' AND modified < $1 LIMIT 1000 FOR UPDATE SKIP LOCKED) RETURNING id),
			chunks AS (DELETE FROM record_chunks WHERE run IN (SELECT id FROM old)) SELECT id FROM old`: now.Add(-keep.Runs).UnixNano(),
		"DELETE FROM record_facts WHERE name IN (SELECT name FROM record_facts WHERE used < $1 LIMIT 1000 FOR UPDATE SKIP LOCKED) RETURNING name": now.Add(-keep.Results).UnixMilli(),
	} {
		for more := true; more; {
			deleted, err := a.update(ctx, statement, before)
			if err != nil {
				return err
			}
			more = len(deleted) > 0
		}
	}
	ids, err := store.Strings(ctx, a.db.Read(), `SELECT id FROM (SELECT id, state, stripped, modified, index_due, sum(size) OVER (ORDER BY id DESC) AS total FROM records) r
		WHERE state IN ('closed', 'abandoned') AND NOT stripped AND index_due = 0 AND (modified < $1 OR total > $2) ORDER BY id`, now.Add(-keep.Results).UnixNano(), keep.Size)
	if err != nil {
		return fmt.Errorf("listing old records: %w", err)
	}
	var failed error
	for _, id := range ids {
		if err := a.strip(ctx, id); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil && !errors.Is(err, errRaced) && !errors.Is(err, errReplaced) {
			failed = fmt.Errorf("removing the results of %s: %w", id, err)
		}
	}
	return failed
}

// strip replaces a stored record by one without results.
func (a *Archive) strip(ctx context.Context, id string) (err error) {
	defer a.lock(id)()
	e, err := a.entry(ctx, id)
	if err != nil || !e.exists() || e.stripped || e.state == open || !validName(id) {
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
	return a.write(ctx, func(tx *sql.Tx) error {
		was, err := lockEntry(ctx, tx, id)
		if err != nil {
			return err
		}
		if was != e {
			return errRaced
		}
		e.state, e.stripped = closed, true
		return errors.Join(e.truncate(ctx, tx), e.append(ctx, tx, body), a.save(ctx, tx, &e, 0))
	})
}
