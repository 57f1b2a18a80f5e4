package files

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

var errDamaged = errors.New("the saved content is missing or damaged")

// tempName is the same for each attempt, so that the next one removes what a killed one left.
func (x *restorer) tempName() string {
	sum := sha256.Sum256([]byte(x.base))
	return ".volant-undo-" + hex.EncodeToString(sum[:8])
}

func (x *restorer) removeTemp() {
	_ = x.dir.asOwner(func() error {
		err := unix.Unlinkat(x.dir.fd, x.tempName(), 0)
		if errors.Is(err, unix.EISDIR) {
			err = unix.Unlinkat(x.dir.fd, x.tempName(), unix.AT_REMOVEDIR)
		}
		return err
	})
}

// replace builds the file under a temporary name and renames it.
func (x *restorer) replace(ctx context.Context) error {
	x.removeTemp()
	defer x.removeTemp()
	inPlace := func(err error) bool {
		return x.from.regular() && x.to.regular() && (x.from.Links == 1 || x.sameInode()) &&
			(errors.Is(err, unix.EACCES) || errors.Is(err, unix.EPERM) || errors.Is(err, unix.EROFS) || errors.Is(err, unix.EBUSY))
	}
	tmp, err := x.create()
	if inPlace(err) {
		return x.overwrite(ctx, x.content)
	}
	if err != nil {
		return fmt.Errorf("creating a temporary file: %w", err)
	}
	defer tmp.close()
	var saved *os.File
	if x.to.regular() {
		_ = tmp.setFlags(x.to.Flags &^ lockFlags) // some only apply to an empty file; apply reports the error
		if saved, err = tmp.open(unix.O_RDWR); err != nil {
			return err
		}
		defer saved.Close() //nolint:errcheck // synced
		if err := saved.Truncate(x.to.Size); err != nil {
			return fmt.Errorf("writing the old content: %w", err)
		}
		if err := x.fill(ctx, &sparseWriter{file: saved, holes: x.to.Holes}, x.content); err != nil {
			return err
		}
		if err := saved.Sync(); err != nil {
			return fmt.Errorf("writing the old content: %w", err)
		}
	}
	if err = tmp.apply(x.to); err == nil {
		err = x.dir.asOwner(x.rename)
	}
	if inPlace(err) {
		return x.overwrite(ctx, io.NewSectionReader(saved, 0, x.to.Size))
	}
	if err != nil {
		return err
	}
	return tmp.setFlags(x.to.Flags)
}

// create makes an empty file of the wanted type, for the user alone, under the temporary name.
func (x *restorer) create() (*handle, error) {
	name := x.tempName()
	err := x.dir.asOwner(func() error {
		switch x.to.kind() {
		case unix.S_IFDIR:
			return unix.Mkdirat(x.dir.fd, name, 0o700)
		case unix.S_IFLNK:
			return unix.Symlinkat(string(x.to.Target), x.dir.fd, name)
		}
		return unix.Mknodat(x.dir.fd, name, x.to.kind()|0o600, int(x.to.Device))
	})
	if err != nil {
		return nil, err
	}
	h, err := hold(x.dir.fd, name)
	if err != nil {
		return nil, err
	}
	// Whoever may write the directory could have put another file there.
	if h.kind() != x.to.kind() || h.kind() != unix.S_IFDIR && h.st.Nlink != 1 || h.kind() == unix.S_IFREG && h.st.Size != 0 ||
		int(h.st.Uid) != os.Geteuid() && h.st.Uid != x.to.UID {
		h.close()
		return nil, errChanged
	}
	return h, nil
}

// fill copies the saved content, and fails unless it is what the state describes.
func (x *restorer) fill(ctx context.Context, w io.Writer, content io.Reader) error {
	_, digest, err := copyHashed(ctx, w, io.LimitReader(content, x.to.Size+1))
	if err != nil {
		return fmt.Errorf("writing the old content: %w", err)
	}
	if !bytes.Equal(digest, x.to.Digest) {
		return errDamaged
	}
	return nil
}

// rename puts the temporary file in the place of the present one.
func (x *restorer) rename() error {
	err := x.unchanged()
	if err == nil && x.from.exists() && (x.from.kind() == unix.S_IFDIR || x.to.kind() == unix.S_IFDIR) {
		err = x.remove()
	}
	if err != nil {
		return err
	}
	if err := unix.Renameat(x.dir.fd, x.tempName(), x.dir.fd, x.base); err != nil {
		return fmt.Errorf("renaming the temporary file: %w", err)
	}
	return nil
}

// overwrite writes the content into the present file. It first verifies the content and reserves
// the space, so that neither damage nor a full disk leaves half a file.
func (x *restorer) overwrite(ctx context.Context, content io.Reader) error {
	var b bytes.Buffer
	if err := x.fill(ctx, &b, content); err != nil {
		return err
	}
	var f *os.File
	err := x.held.asOwner(func() (err error) {
		f, err = x.held.open(unix.O_WRONLY)
		return err
	})
	if err != nil {
		return fmt.Errorf("opening it for writing: %w", err)
	}
	defer f.Close() //nolint:errcheck // synced
	if err := x.unchanged(); err != nil {
		return err
	}
	if err := x.writeInPlace(f, b.Bytes()); err != nil {
		return fmt.Errorf("writing the old content: %w", err)
	}
	return x.finish(x.held)
}

func (x *restorer) writeInPlace(f *os.File, content []byte) error {
	err := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, x.to.Size)
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return err
	}
	if x.to.Holes != nil { // ext4 frees no block past the end
		if err := f.Truncate(x.to.Size); err != nil {
			return err
		}
	}
	if _, err := (&sparseWriter{file: f, holes: x.to.Holes}).Write(content); err != nil {
		return err
	}
	return errors.Join(f.Truncate(x.to.Size), f.Sync())
}
