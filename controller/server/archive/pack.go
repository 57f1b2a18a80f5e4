package archive

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"volant/controller/record"
	"volant/controller/server/store"
	"volant/internal/atomicfile"
)

// Pack adds the records and facts of a directory to an export. It returns the names of the
// files that are no usable records.
func Pack(ctx context.Context, export *store.DB, dir record.Dir) (skipped []string, err error) {
	a := New(export, dir)
	ids, err := a.Pending(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if _, _, err := a.upload(ctx, id); errors.Is(err, ErrUnusable) {
			skipped = append(skipped, dir.Path(id))
		} else if err != nil {
			return nil, err
		}
	}
	names, err := dir.FactNames()
	if err == nil {
		err = a.uploadFacts(ctx, names)
	}
	if err != nil {
		return nil, err
	}
	_, err = a.update(ctx, `UPDATE records SET index_due = 0 WHERE index_due > 0 AND state = 'closed'
		AND EXISTS (SELECT 1 FROM runs r WHERE r.id = records.id AND r.modified = records.modified AND r.state <> 'running') RETURNING id`)
	return skipped, err
}

// Unpack moves the records and facts of an export into a directory. A file that is newer than
// the export's record stays.
func Unpack(ctx context.Context, export *store.DB, dir record.Dir) error {
	a := New(export, dir)
	list, err := a.entries(ctx, "true")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(string(dir), 0o700); err != nil {
		return err
	}
	for _, e := range list {
		if err := a.unpack(ctx, e); err != nil {
			return fmt.Errorf("writing the record %.100q: %w", e.id, err)
		}
	}
	if err := store.Each(ctx, export.Read(), a.unpackFacts, "SELECT name, used, body FROM record_facts"); err != nil {
		return fmt.Errorf("writing facts: %w", err)
	}
	return export.Write(ctx, func(tx *sql.Tx) error {
		// A single server indexes a record again when its time is not that in the index.
		_, err := tx.ExecContext(ctx, `UPDATE runs SET modified = 0 WHERE id IN (SELECT id FROM records WHERE state = 'open' OR index_due > 0);
			DELETE FROM records; DELETE FROM record_chunks; DELETE FROM record_facts`)
		return err
	})
}

func (a *Archive) unpack(ctx context.Context, e entry) error {
	if !validName(e.id) {
		return errors.New("this is not the name of a run")
	}
	path := a.own.Path(e.id)
	if st, err := os.Stat(path); err == nil && st.ModTime().UnixNano() > e.modified || record.Going(path) {
		return nil
	}
	if !e.exists() {
		if err := a.own.Remove(e.id); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	f, err := os.CreateTemp(string(a.own), ".import-")
	if err != nil {
		return err
	}
	err = a.fetch(ctx, e, f, 0)
	if err == nil && e.stripped {
		err = f.Chmod(record.StrippedMode)
	}
	if err = errors.Join(err, f.Close(), a.own.SetOrigin(e.id, e.origin)); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return os.Rename(f.Name(), path)
}

func (a *Archive) unpackFacts(row *sql.Rows) error {
	var name string
	var used int64
	var body []byte
	if err := row.Scan(&name, &used, &body); err != nil {
		return err
	}
	path, ok := a.own.FactsPath(name)
	if !ok {
		return fmt.Errorf("%.100q is not the name of facts", name)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := atomicfile.Replace(path, body, 0o600); err != nil {
		return err
	}
	return os.Chtimes(path, time.Time{}, time.UnixMilli(used))
}
