package backup

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"volant/controller/report/record"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/recordsync"
	"volant/controller/server/storage/secrets"
	"volant/controller/server/storage/store"
)

// An export moves a server's data from one database to another. It is an SQLite file with the
// tables of the migrations. Records, facts and sealed secrets are in tables too, as they are in
// PostgreSQL, so a later release reads an export by migrating it.

// exportIDOffset is where an SQLite file has its application_id.
const exportIDOffset = 68

// IsExport tells an export from a record and from other files.
func IsExport(path string) bool {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0) // does not block on a pipe
	if err != nil {
		return false
	}
	defer f.Close() //nolint:errcheck // only read
	var head [exportIDOffset + 4]byte
	_, err = f.ReadAt(head[:], 0)
	return err == nil && string(head[:16]) == "SQLite format 3\x00" && binary.BigEndian.Uint32(head[exportIDOffset:]) == store.ExportID
}

// Export writes the database and the records of a data directory to a new file. Servers may
// run. It returns the files that were left out because they are no usable records.
func Export(ctx context.Context, db *store.DB, dir, path string) (skipped []string, err error) {
	if _, err := os.Lstat(path); err == nil {
		return nil, fmt.Errorf("%s already exists; specify a new file", path)
	}
	scratch, remove, err := datadir.WorkDir(filepath.Dir(path))
	if err != nil {
		return nil, fmt.Errorf("exporting: %w", err)
	}
	defer func() { err = errors.Join(err, remove()) }()
	unfinished := filepath.Join(scratch, datadir.Database)
	export, err := store.Open(ctx, unfinished)
	if err != nil {
		return nil, err
	}
	skipped, err = fill(ctx, export, db, dir)
	if err = errors.Join(err, closeDatabase(export, unfinished)); err != nil {
		return nil, fmt.Errorf("exporting: %w", err)
	}
	return skipped, os.Rename(unfinished, path)
}

// closeDatabase closes an SQLite database that is about to be moved. Closing merges the log into
// the file, and reports no error when there is no space for that.
func closeDatabase(db *store.DB, path string) error {
	err := db.Close()
	if _, missing := os.Stat(path + "-wal"); err == nil && missing == nil {
		return fmt.Errorf("completing the file: %w", unix.ENOSPC)
	}
	return err
}

func fill(ctx context.Context, export, db *store.DB, dir string) (skipped []string, err error) {
	if err := store.Transfer(ctx, db, export, nil); err != nil {
		return nil, err
	}
	if !db.Shared() {
		if err := secrets.Pack(ctx, export, dir); err != nil {
			return nil, err
		}
	}
	if skipped, err = recordsync.Pack(ctx, export, record.Dir(filepath.Join(dir, datadir.Records))); err != nil {
		return nil, err
	}
	return skipped, export.Update(ctx, func(tx *store.Tx) error { return tx.MarkExport(ctx) })
}

// Import loads an export into the empty database of a data directory, which the caller has
// locked. open is called once the export is known to be sound. After an error the database is
// still empty.
func Import(ctx context.Context, dir, path string, open func() (*store.DB, error)) (err error) {
	marker := filepath.Join(dir, datadir.Importing)
	resumed := datadir.Has(dir, datadir.Importing)
	if err := errors.Join(os.WriteFile(marker, nil, 0o600), datadir.Own(dir, marker)); err != nil {
		return err
	}
	started := false
	defer func() {
		if err == nil || errors.Is(err, store.ErrNotEmpty) || !started && !resumed {
			err = errors.Join(err, os.Remove(marker))
		}
	}()
	scratch, remove, err := datadir.WorkDir(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, remove()) }()
	export, err := openCopy(ctx, path, filepath.Join(scratch, datadir.Database)) // migrating and unpacking change it
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, export.Close()) }()
	db, err := open()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	started = true
	if db.Shared() {
		return store.Transfer(ctx, export, db, nil)
	}
	if err := datadir.Own(dir, filepath.Join(dir, datadir.Database)); err != nil {
		return err
	}
	return store.Transfer(ctx, export, db, func() error { return unpackFiles(ctx, export, dir) })
}

// openCopy copies an export, checks the copy and opens it.
func openCopy(ctx context.Context, from, to string) (*store.DB, error) {
	if err := copyFile(ctx, from, to); err != nil {
		return nil, err
	}
	st, err := os.Stat(to)
	if err != nil {
		return nil, err
	}
	err = store.Verify(ctx, to)
	const pageSize = 4096 // SQLite pads a short last page with zeros
	if store.FaultOf(err) == store.Damaged || st.Size()%pageSize != 0 {
		return nil, errors.New("the export is truncated or damaged, and nothing was imported; copy it again or create a new one")
	}
	if err != nil {
		return nil, err
	}
	return store.Open(ctx, to)
}

// unpackFiles moves to the data directory what a single server keeps in files.
func unpackFiles(ctx context.Context, export *store.DB, dir string) error {
	if err := secrets.Unpack(ctx, export, dir); err != nil {
		return err
	}
	records := filepath.Join(dir, datadir.Records)
	if err := recordsync.Unpack(ctx, export, record.Dir(records)); err != nil {
		return err
	}
	return filepath.WalkDir(records, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, datadir.Own(dir, path))
	})
}

func copyFile(ctx context.Context, from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close() //nolint:errcheck // only read
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, reader{ctx, in})
	if err = errors.Join(err, out.Sync(), out.Close()); err != nil {
		return errors.Join(err, os.Remove(to))
	}
	return nil
}
