package recordsync

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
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
	return skipped, export.Update(ctx, func(tx *store.Tx) error { return tx.MarkExportIndexed(ctx) })
}

// Unpack moves the records and facts of an export into a directory. A file that is newer than
// the export's record stays.
func Unpack(ctx context.Context, export *store.DB, dir record.Dir) error {
	a := New(export, dir)
	list, err := export.Records(ctx)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(string(dir), 0o700); err != nil {
		return err
	}
	for _, e := range list {
		if err := a.unpack(ctx, e); err != nil {
			return fmt.Errorf("writing the record %.100q: %w", e.ID, err)
		}
	}
	if err := export.EachRecordFacts(ctx, a.unpackFacts); err != nil {
		return fmt.Errorf("writing facts: %w", err)
	}
	return export.Update(ctx, func(tx *store.Tx) error { return tx.DeleteUnpackedRecords(ctx) })
}

func (a *Archive) unpack(ctx context.Context, e store.Record) error {
	if !validName(e.ID) {
		return errors.New("invalid run name")
	}
	path := a.own.Path(e.ID)
	if st, err := os.Stat(path); err == nil && st.ModTime().UnixNano() > e.Modified || record.Going(path) {
		return nil
	}
	if !e.Exists() {
		if err := a.own.Remove(e.ID); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	mode := fs.FileMode(0o600)
	if e.Stripped {
		mode = record.StrippedMode
	}
	return atomicfile.ReplaceWith(path, mode, func(f *os.File) error {
		err := a.fetch(ctx, e, f, 0)
		return errors.Join(err, a.own.SetOrigin(e.ID, record.Origin{From: e.From, Started: e.Started}))
	})
}

func (a *Archive) unpackFacts(name string, used time.Time, body []byte) error {
	path, ok := a.own.FactsPath(name)
	if !ok {
		return fmt.Errorf("invalid facts digest %.100q", name)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := atomicfile.Replace(path, body, 0o600); err != nil {
		return err
	}
	return os.Chtimes(path, time.Time{}, used)
}
