package actions

import (
	"context"
	"crypto/md5" //nolint:gosec // the result's md5sum is part of the contract
	"crypto/rand"
	"crypto/sha1" //nolint:gosec // the checksum playbooks compare
	"errors"
	"hash"
	"io"
	"io/fs"
	"os"
	"path"
)

// fetchWriter holds a fetched file until its checksum has been compared. A new file is then
// renamed into place. An existing destination is overwritten, as by sftp, because a rename would
// lose its owner, group, ACL and hard links, or replace a link, a pipe or a device.
type fetchWriter struct {
	dest *fetchDest
	mode fs.FileMode // of a new file, before the umask
	root *os.Root    // nil after discard
	file *os.File
	tmp  string // name of file below root; empty if the destination exists, and file has no name
	sha1 hash.Hash
	md5  hash.Hash
}

// create returns a writer for the destination, which gets mode if it is new. The content is at no
// time readable by more users than the destination.
func (d *fetchDest) create(mode fs.FileMode) (*fetchWriter, error) {
	if err := os.MkdirAll(d.root, 0o777); err != nil { //nolint:gosec // the umask applies
		return nil, Fail("making %s: %v", d.root, err)
	}
	root, err := d.openRoot()
	if err != nil {
		return nil, err
	}
	dir := path.Dir(d.name)
	if err := root.MkdirAll(dir, 0o777); err != nil {
		_ = root.Close()
		return nil, Fail("making %s: %v", path.Join(d.root, dir), err)
	}

	w := &fetchWriter{dest: d, mode: mode, root: root, sha1: sha1.New(), md5: md5.New()} //nolint:gosec // see import
	if old, statErr := root.Lstat(d.name); statErr == nil {
		w.file, err = unnamedFile(path.Dir(d.path), old.Mode().IsRegular())
	} else {
		w.tmp = path.Join(dir, ".volant-"+rand.Text())
		w.file, err = root.OpenFile(w.tmp, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	}
	if err != nil {
		_ = root.Close()
		return nil, Fail("Failed to fetch the file. %v", err)
	}
	return w, nil
}

// unnamedFile returns a private file that disappears when it is closed. It is in dir if that is
// meant for files and can be written, because the temporary directory may be too small.
func unnamedFile(dir string, holdsFiles bool) (*os.File, error) {
	if !holdsFiles {
		dir = os.TempDir()
	}
	f, err := os.CreateTemp(dir, ".volant-")
	if err != nil && holdsFiles {
		f, err = os.CreateTemp("", ".volant-")
	}
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Write takes the next piece of the file.
func (w *fetchWriter) Write(p []byte) (int, error) {
	n, err := w.file.Write(p)
	w.sha1.Write(p[:n])
	w.md5.Write(p[:n])
	return n, err
}

// Close ends the stream: with an error the file is thrown away. A complete one
// is put in place by commit, after its checksum was compared.
func (w *fetchWriter) Close(err error) error {
	if err != nil {
		return errors.Join(err, w.discard())
	}
	return nil
}

// commit puts the file in place and releases the writer.
func (w *fetchWriter) commit(ctx context.Context) error {
	if w.tmp == "" {
		return errors.Join(w.overwrite(ctx), w.discard())
	}
	defer w.root.Close() //nolint:errcheck // a directory has nothing to write
	err := w.file.Close()
	if err == nil {
		err = w.root.Rename(w.tmp, w.dest.name)
	}
	if err != nil {
		_ = w.root.Remove(w.tmp)
	}
	return err
}

// overwrite copies the file into the destination.
func (w *fetchWriter) overwrite(ctx context.Context) error {
	if _, err := w.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	release, err := claimDestination(ctx, w.dest.path)
	if err != nil {
		return err
	}
	defer release()
	out, err := w.dest.openForWriting(ctx, w.mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, w.file)
	return errors.Join(err, out.Close())
}

// discard removes what was written; a second call does nothing.
func (w *fetchWriter) discard() error {
	if w.root == nil {
		return nil
	}
	err := w.file.Close()
	if w.tmp != "" {
		err = errors.Join(err, w.root.Remove(w.tmp))
	}
	err = errors.Join(err, w.root.Close())
	w.root = nil
	return err
}
