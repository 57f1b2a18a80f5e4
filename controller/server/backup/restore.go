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
	"strings"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"

	"volant/controller/server/datadir"
	"volant/controller/server/store"
)

// What is wrong with a backup, or with how it is opened.
var (
	ErrPassphrase = errors.New("this is not the passphrase of this backup")
	ErrDamaged    = errors.New("this backup is damaged or not complete")
	ErrNoBackup   = errors.New("this file is no backup of a server")
	ErrNotEmpty   = errors.New("this directory is not empty; a backup is restored into a new one")
)

// restoringName is where files are until all of them are there and checked.
const restoringName = ".restoring"

// keepFree is room that a restored server needs to begin with.
const keepFree = 16 << 20

// Restore makes a data directory of a backup. The directory is empty or not there; after
// an error it is as before.
func Restore(ctx context.Context, in io.Reader, dir, passphrase string) (files int, err error) {
	identity, err := age.NewScryptIdentity(passphrase)
	if err != nil {
		return 0, fmt.Errorf("restoring: %w", err)
	}
	if err := empty(dir); err != nil {
		return 0, err
	}
	lock, err := datadir.Lock(dir)
	if err != nil {
		return 0, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, restoringName)), os.Remove(lock.Name()))
		}
		err = errors.Join(err, lock.Close())
	}()
	source := &noted{r: reader{ctx, in}}
	if files, err = unpack(source, identity, dir); err != nil {
		return 0, source.cause(err)
	}
	restored := filepath.Join(dir, restoringName)
	if err := checked(ctx, restored); err != nil {
		return 0, err
	}
	names, err := os.ReadDir(restored)
	if err == nil {
		err = unix.Syncfs(int(lock.Fd())) // once for all files
	}
	if err != nil {
		return 0, fmt.Errorf("restoring: %w", err)
	}
	for _, d := range names {
		if err := os.Rename(filepath.Join(restored, d.Name()), filepath.Join(dir, d.Name())); err != nil {
			return 0, fmt.Errorf("restoring: %w", err)
		}
	}
	return files, os.Remove(restored)
}

// empty refuses a directory that has something. What is left of a restore that was killed
// is removed.
func empty(dir string) error {
	names, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("restoring: %w", err)
	}
	for _, d := range names {
		if d.Name() != restoringName && d.Name() != "lost+found" && !datadir.Scratch(d.Name()) {
			return fmt.Errorf("%s: %w", dir, ErrNotEmpty)
		}
	}
	return os.RemoveAll(filepath.Join(dir, restoringName))
}

// unpack writes the files of a backup below restoringName.
func unpack(in io.Reader, identity age.Identity, dir string) (files int, err error) {
	opened, err := age.Decrypt(in, identity)
	switch {
	case errors.Is(err, age.ErrIncorrectIdentity):
		return 0, ErrPassphrase
	case err != nil:
		return 0, fmt.Errorf("%w (%w)", ErrNoBackup, err)
	}
	const window = 64 << 20 // more than our own encoder uses
	packed, err := zstd.NewReader(opened, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(window))
	if err != nil {
		return 0, fmt.Errorf("restoring: %w", err)
	}
	defer packed.Close()
	if err := os.Mkdir(filepath.Join(dir, restoringName), 0o700); err != nil {
		return 0, fmt.Errorf("restoring: %w", err)
	}
	root, err := os.OpenRoot(filepath.Join(dir, restoringName)) // no name leads out of it
	if err != nil {
		return 0, fmt.Errorf("restoring: %w", err)
	}
	defer root.Close() //nolint:errcheck // nothing is written through it
	t := tar.NewReader(packed)
	for {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return 0, damaged(err)
		}
		if err := put(root, dir, h, t); err != nil {
			return 0, err
		}
		if h.Typeflag == tar.TypeReg {
			files++
		}
	}
	// The seal of the last piece says whether anything is missing behind the archive.
	if _, err := io.Copy(io.Discard, packed); err != nil {
		return 0, damaged(err)
	}
	if _, err := io.Copy(io.Discard, opened); err != nil {
		return 0, damaged(err)
	}
	return files, nil
}

func damaged(err error) error { return fmt.Errorf("%w (%w)", ErrDamaged, err) }

// put writes one file or makes one directory.
func put(root *os.Root, dir string, h *tar.Header, content io.Reader) error {
	name := filepath.FromSlash(strings.TrimSuffix(h.Name, "/"))
	switch {
	case !filepath.IsLocal(name) || h.Typeflag != tar.TypeReg && h.Typeflag != tar.TypeDir:
		return fmt.Errorf("%w: it has %q, which no server keeps", ErrDamaged, h.Name)
	case h.Typeflag == tar.TypeDir:
		if err := root.MkdirAll(name, 0o700); err != nil {
			return fmt.Errorf("restoring: %w", err)
		}
		return datadir.Own(dir, filepath.Join(root.Name(), name))
	}
	var disk unix.Statfs_t
	if err := unix.Statfs(root.Name(), &disk); err != nil {
		return fmt.Errorf("restoring: %w", err)
	}
	if free := int64(disk.Bavail)*disk.Bsize - keepFree; h.Size > free {
		return fmt.Errorf("there is no room for the backup: %s takes %d MB, and %d MB are free", h.Name, h.Size>>20, max(free, 0)>>20)
	}
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("restoring: %w", err)
	}
	c := &noted{r: content}
	_, err = io.Copy(f, c)
	if c.err != nil {
		err = damaged(c.err)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("restoring %s: %w", h.Name, err)
	}
	// The index knows records by their times.
	if err := root.Chtimes(name, h.ModTime, h.ModTime); err != nil {
		return fmt.Errorf("restoring: %w", err)
	}
	return datadir.Own(dir, filepath.Join(root.Name(), name))
}

// checked opens the database once, which refuses one that this release cannot use.
func checked(ctx context.Context, dir string) error {
	path := filepath.Join(dir, datadir.Database)
	if export := filepath.Join(dir, datadir.Export); IsExport(export) {
		path = export
	}
	if _, err := os.Stat(path); err != nil {
		return fmt.Errorf("%w: it has no database", ErrDamaged)
	}
	db, err := store.Open(ctx, path)
	if err != nil {
		return fmt.Errorf("restoring: %w", err)
	}
	return errors.Join(db.Sound(ctx), db.Close())
}

// noted remembers why reading ended, to tell a broken disk from a damaged backup.
type noted struct {
	r   io.Reader
	err error
}

// Read implements io.Reader.
func (n *noted) Read(b []byte) (int, error) {
	c, err := n.r.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		n.err = err
	}
	return c, err
}

// cause is why the file could not be read, if that was it, else err.
func (n *noted) cause(err error) error {
	if n.err != nil {
		return fmt.Errorf("reading the backup: %w", n.err)
	}
	return err
}
