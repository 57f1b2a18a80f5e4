package backup

import (
	"archive/tar"
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"

	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
)

// Errors about a backup or its passphrase.
var (
	ErrPassphrase = errors.New("incorrect passphrase for this backup")
	ErrDamaged    = errors.New("the backup is damaged or incomplete")
	ErrNoBackup   = errors.New("the file is not a Volant server backup")
	ErrNotEmpty   = errors.New("the directory is not empty; restore into a new directory")
)

// minFreeSpace is the free space that a restored server needs to start.
const minFreeSpace = 16 << 20

// Restored describes a finished restore.
type Restored struct {
	Files int
	// Replaced is the directory with what was there besides an unfinished restore, or "" if there was nothing.
	Replaced string
}

// Restore restores a data directory from a backup that one of the passphrases opens. The directory must be
// missing, empty, or left by an unfinished restore. After an error it is unchanged, or has datadir.Restoring.
func Restore(ctx context.Context, in io.Reader, dir string, passphrases ...string) (r Restored, err error) {
	var identities []age.Identity
	for _, passphrase := range passphrases {
		identity, err := age.NewScryptIdentity(passphrase)
		if err != nil {
			return r, fmt.Errorf("restoring: %w", err)
		}
		identities = append(identities, identity)
	}
	resumed := datadir.Has(dir, datadir.Restoring)
	if names := contents(dir); len(names) > 0 && !resumed {
		return r, fmt.Errorf("%s: %w", dir, ErrNotEmpty)
	}
	lock, err := datadir.Lock(dir)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	staging := filepath.Join(dir, datadir.Restoring)
	source := &errorRecorder{r: reader{ctx, in}}
	if err = errors.Join(os.MkdirAll(staging, 0o700), removeContents(staging)); err == nil {
		r.Files, err = unpack(source, identities, dir)
	}
	if err == nil {
		err = prepareDatabase(ctx, staging)
	}
	if err != nil && resumed {
		return r, errors.Join(source.cause(err), removeContents(staging))
	}
	if err != nil {
		return r, errors.Join(source.cause(err), os.RemoveAll(staging), os.Remove(lock.Name()))
	}
	if r.Replaced, err = install(dir, int(lock.Fd())); err != nil {
		return r, fmt.Errorf("restoring: %w", err)
	}
	return r, nil
}

// install moves the unpacked files into place. Existing files are usually from an earlier attempt, but a
// server of an earlier release may have used them since, so they are only moved aside.
func install(dir string, fd int) (replaced string, err error) {
	if old := contents(dir); len(old) > 0 {
		if replaced, err = os.MkdirTemp(dir, datadir.Restoring+"-replaced-"); err != nil {
			return "", err
		}
		if err := move(old, dir, replaced); err != nil {
			return "", err
		}
	}
	staging := filepath.Join(dir, datadir.Restoring)
	names, err := fs.Glob(os.DirFS(staging), "*")
	if err = errors.Join(err, unix.Syncfs(fd)); err == nil { // once for all files
		err = move(names, staging, dir)
	}
	if err != nil {
		return "", err
	}
	return replaced, os.Remove(staging)
}

func move(names []string, from, to string) error {
	for _, name := range names {
		if err := os.Rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return nil
}

// contents returns the names of the data in a directory. A log of SQLite counts, because it would
// be applied to the restored database.
func contents(dir string) []string {
	names, _ := fs.Glob(os.DirFS(dir), "*") // the pattern is valid
	return slices.DeleteFunc(names, func(name string) bool {
		return name == "lost+found" || datadir.Scratch(name) && name != datadir.Database+"-wal"
	})
}

func removeContents(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}

// ageIntro is how every backup starts.
const ageIntro = "age-encryption.org/v1\n"

// unpack writes the files of a backup below datadir.Restoring.
func unpack(in io.Reader, identities []age.Identity, dir string) (files int, err error) {
	buffered := bufio.NewReader(in)
	intro, _ := buffered.Peek(len(ageIntro)) // Decrypt gets the error too
	if len(intro) == 0 {
		return 0, fmt.Errorf("%w: it is empty", ErrNoBackup)
	}
	isAge := strings.HasPrefix(ageIntro, string(intro))
	opened, err := age.Decrypt(buffered, identities...)
	switch {
	case errors.Is(err, age.ErrIncorrectIdentity):
		return 0, ErrPassphrase
	case err != nil && isAge:
		return 0, damaged(err)
	case err != nil:
		return 0, fmt.Errorf("%w (%w)", ErrNoBackup, err)
	}
	const window = 64 << 20 // more than our own encoder uses
	packed, err := zstd.NewReader(opened, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(window))
	if err != nil {
		return 0, fmt.Errorf("restoring: %w", err)
	}
	defer packed.Close()
	root, err := os.OpenRoot(filepath.Join(dir, datadir.Restoring)) // no name leads out of it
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
	// Only the authentication of the last chunk detects a file that is truncated after the archive.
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
		return fmt.Errorf("%w: it contains the unexpected file %q", ErrDamaged, h.Name)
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
	if free := int64(disk.Bavail)*disk.Bsize - minFreeSpace; h.Size > free {
		return fmt.Errorf("not enough disk space for the backup: %s needs %d MB, but only %d MB are free", h.Name, h.Size>>20, max(free, 0)>>20)
	}
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600|fs.FileMode(h.Mode&0o100))
	if err != nil {
		return fmt.Errorf("restoring: %w", err)
	}
	c := &errorRecorder{r: content}
	_, err = io.Copy(f, c)
	if c.err != nil {
		err = damaged(c.err)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("restoring %s: %w", h.Name, err)
	}
	// The index detects changed records by their modification times.
	if err := root.Chtimes(name, h.ModTime, h.ModTime); err != nil {
		return fmt.Errorf("restoring: %w", err)
	}
	return datadir.Own(dir, filepath.Join(root.Name(), name))
}

// prepareDatabase refuses a database that this release cannot use, and notes the restore in it.
// An export carries the note to the database into which it is imported.
func prepareDatabase(ctx context.Context, dir string) error {
	path := filepath.Join(dir, datadir.Database)
	if export := filepath.Join(dir, datadir.Export); IsExport(export) {
		path = export
	}
	if _, err := os.Stat(path); err != nil {
		return fmt.Errorf("%w: it has no database", ErrDamaged)
	}
	err := store.Verify(ctx, path)
	if store.FaultOf(err) == store.Damaged {
		return fmt.Errorf("%w: its database fails the integrity check", ErrDamaged)
	}
	if err != nil {
		return fmt.Errorf("restoring: %w", err)
	}
	db, err := store.Open(ctx, path)
	if err != nil {
		return fmt.Errorf("restoring: %w", err)
	}
	if err := errors.Join(NoteRestore(ctx, db, "from a backup"), closeDatabase(db, path)); err != nil {
		return fmt.Errorf("restoring: %w", err)
	}
	return nil
}

// errorRecorder remembers the last read error, to distinguish a failing disk from a damaged backup.
type errorRecorder struct {
	r   io.Reader
	err error
}

// Read implements io.Reader.
func (n *errorRecorder) Read(b []byte) (int, error) {
	c, err := n.r.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		n.err = err
	}
	return c, err
}

// cause returns the read error if there was one, and err otherwise.
func (n *errorRecorder) cause(err error) error {
	if n.err != nil {
		return fmt.Errorf("reading the backup: %w", n.err)
	}
	return err
}
