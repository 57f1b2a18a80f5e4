// Package backup writes the server's data directory to one encrypted file, also while the server
// runs, and restores a data directory from such a file.
//
// The file is a tar archive, compressed by zstd and encrypted by age with a passphrase.
// So it can be opened without Volant, too: age -d FILE | zstd -d | tar -x
//
// [Restore] needs a directory that is missing, empty or left by an unfinished restore. After an
// error, the directory is unchanged or marked as unfinished, which package datadir detects.
//
// [Export] and [Import] move the data from one database to another, and [RepairDatabase] saves the
// readable rows of a damaged SQLite file. Package store has the SQL for them.
//
// Whatever takes the database back in time calls [NoteRestore]. A [Detector] does so for what
// happened without Volant.
package backup

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/secrets"
	"volant/controller/server/storage/store"
)

// Write writes a backup of the data directory to out, and returns the number of files.
func Write(ctx context.Context, dir string, out io.Writer, passphrase string) (files int, err error) {
	database := filepath.Join(dir, datadir.Database)
	if _, err := os.Stat(database); err != nil {
		return 0, fmt.Errorf("creating the backup: %s contains no server data: %w", dir, err)
	}
	w := &writer{ctx: ctx, database: datadir.Database}
	return w.all(dir, out, passphrase, func(path string) error {
		if err := store.Copy(ctx, database, path); err != nil {
			return err
		}
		return store.Verify(ctx, path) // a restore would refuse it
	})
}

// WriteShared is Write for a server on PostgreSQL. The backup has an export in place of the
// database file, the records and the sealed secrets.
func WriteShared(ctx context.Context, db *store.DB, dir string, out io.Writer, passphrase string) (files int, err error) {
	w := &writer{ctx: ctx, database: datadir.Export}
	return w.all(dir, out, passphrase, func(path string) error {
		_, err := Export(ctx, db, dir, path)
		return err
	})
}

// all writes the backup. copyTo writes the database to a new file.
func (w *writer) all(dir string, out io.Writer, passphrase string, copyTo func(path string) error) (files int, err error) {
	recipient, err := age.NewScryptRecipient(passphrase)
	if err != nil {
		return 0, fmt.Errorf("creating the backup: %w", err)
	}
	database, err := copyOf(dir, copyTo)
	if err != nil {
		return 0, fmt.Errorf("creating the backup: %w", err)
	}
	defer database.Close() //nolint:errcheck // only read
	sealed, err := age.Encrypt(out, recipient)
	if err != nil {
		return 0, fmt.Errorf("creating the backup: %w", err)
	}
	packed, err := zstd.NewWriter(sealed, zstd.WithEncoderConcurrency(1))
	if err != nil {
		return 0, fmt.Errorf("creating the backup: %w", err)
	}
	w.tar = tar.NewWriter(packed)
	// The database comes first: what runs add meanwhile is in the records, from which the index catches up.
	err = w.file(w.database, database)
	if err == nil {
		err = w.tree(dir)
	}
	if err == nil {
		err = w.sealKey(dir)
	}
	if err == nil {
		err = w.users(dir)
	}
	if err = errors.Join(err, w.tar.Close(), packed.Close(), sealed.Close()); err != nil {
		return 0, fmt.Errorf("creating the backup: %w", err)
	}
	return w.files, nil
}

// copyOf returns a consistent copy of the database as an unlinked file.
func copyOf(dir string, copyTo func(path string) error) (*os.File, error) {
	work, remove, err := datadir.WorkDir(dir)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(work, datadir.Database)
	var f *os.File
	if err = copyTo(path); err == nil {
		f, err = os.Open(path)
	}
	if rerr := remove(); err == nil && rerr != nil {
		err = errors.Join(rerr, f.Close())
	}
	return f, err
}

type writer struct {
	ctx      context.Context //nolint:containedctx // of the one call that it is made for
	tar      *tar.Writer
	files    int
	database string // its name in the backup
}

// tree writes everything else of the data directory.
func (w *writer) tree(dir string) error {
	omitted := []string{datadir.Database, datadir.Export, datadir.Projects}
	if w.database == datadir.Export {
		omitted = append(omitted, datadir.Records, secrets.SealedName)
	}
	return w.walk(dir, "", func(name string) bool { return !slices.Contains(omitted, name) })
}

func (w *writer) walk(dir, under string, wanted func(name string) bool) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if w.ctx.Err() != nil {
			return w.ctx.Err()
		}
		name, rerr := filepath.Rel(dir, path)
		switch {
		case errors.Is(err, fs.ErrNotExist): // removed meanwhile
			return nil
		case err != nil || rerr != nil:
			return errors.Join(err, rerr)
		case name == "." && under == "":
			return nil
		case (!wanted(name) || datadir.Scratch(name)) && d.IsDir():
			return fs.SkipDir
		case !wanted(name) || datadir.Scratch(name):
			return nil
		case d.IsDir():
			return w.directory(filepath.Join(under, name))
		}
		st, err := os.Stat(path) // server.yml may be a link to a file elsewhere
		if err != nil || !st.Mode().IsRegular() {
			return nil //nolint:nilerr // removed meanwhile, or a socket
		}
		f, err := os.Open(path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		return errors.Join(w.file(filepath.Join(under, name), f), f.Close())
	})
}

func (w *writer) directory(name string) error {
	return w.tar.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: name + "/", Mode: 0o700, Format: tar.FormatPAX})
}

// sealKey writes the seal key if it is outside the data directory. The sealed secrets would be lost without it.
func (w *writer) sealKey(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, secrets.SealedName)); errors.Is(err, fs.ErrNotExist) && w.database != datadir.Export {
		return nil
	}
	set, err := settings.Read(dir)
	if err != nil {
		return err
	}
	path := secrets.NewSealed(dir, set).Key()
	if below, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(below) {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("reading the encryption key: %w", err)
	}
	return errors.Join(w.file(settings.SealKeyName, f), f.Close())
}

// file writes a file up to its current size. What a running job appends later is not part of the backup.
func (w *writer) file(name string, f *os.File) error {
	st, err := f.Stat()
	if err != nil {
		return err
	}
	h := &tar.Header{Typeflag: tar.TypeReg, Name: name, Size: st.Size(), Mode: 0o600 | int64(st.Mode()&0o100), ModTime: st.ModTime(), Format: tar.FormatPAX}
	if err := w.tar.WriteHeader(h); err != nil {
		return err
	}
	n, err := io.Copy(w.tar, io.LimitReader(reader{w.ctx, f}, st.Size()))
	if err != nil {
		return fmt.Errorf("reading %s: %w", f.Name(), err)
	}
	if n < st.Size() {
		return fmt.Errorf("%s was truncated while it was being read; try again", f.Name())
	}
	w.files++
	return nil
}

// reader stops reading when its context ends.
type reader struct {
	ctx context.Context //nolint:containedctx // of the one call that it is made for
	r   io.Reader
}

// Read implements io.Reader.
func (r reader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.r.Read(b)
}
