package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
)

// Repair describes how a damaged database was replaced.
type Repair struct {
	Cause  error
	Kept   string // the path of the damaged file; "" if it was missing
	Tables []store.Salvaged
}

// LostData reports whether a table could not be read completely.
func (r *Repair) LostData() bool {
	return slices.ContainsFunc(r.Tables, func(t store.Salvaged) bool { return !t.Complete })
}

// RepairDatabase replaces the SQLite database of a locked data directory by a new one with all
// readable rows and an empty index. The new file gets its name last, so a repair that is killed
// can be repeated.
func RepairDatabase(ctx context.Context, dir string, cause error) (r *Repair, err error) {
	work, remove, err := datadir.WorkDir(dir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, remove()) }()
	path, damaged, repaired := filepath.Join(dir, datadir.Database), filepath.Join(work, "damaged.db"), filepath.Join(work, datadir.Database)
	r = &Repair{Cause: cause}
	if err := copyDatabase(ctx, path, damaged); err != nil {
		return nil, err
	}
	db, err := store.Open(ctx, repaired)
	if err != nil {
		return nil, err
	}
	r.Tables, err = db.Salvage(ctx, damaged)
	if err == nil && r.LostData() {
		err = NoteRestore(ctx, db, "by a repair that lost data")
	}
	if err = errors.Join(err, closeDatabase(db, repaired), datadir.Own(dir, repaired)); err != nil {
		return nil, err
	}
	_ = os.Remove(damaged) // makes room; remove reports errors
	if datadir.Has(dir, datadir.Database) || datadir.Has(dir, datadir.Database+"-wal") {
		r.Kept = filepath.Join(dir, datadir.DamagedDatabase+time.Now().UTC().Format("20060102-150405.000"))
		if err := copyDatabase(ctx, path, r.Kept); err != nil {
			return nil, err
		}
	}
	for _, suffix := range []string{"-wal", "-shm"} {
		if err := os.Remove(path + suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return r, os.Rename(repaired, path)
}

// copyDatabase copies those files of a database that exist, byte for byte.
func copyDatabase(ctx context.Context, from, to string) error {
	for _, suffix := range []string{"", "-wal"} {
		if err := copyFile(ctx, from+suffix, to+suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("copying the damaged database: %w", err)
		}
	}
	return nil
}
