package files

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
)

// maxHashed is the size up to which Kind.Metadata still reads the content.
const maxHashed = 1 << 20

var buffers = sync.Pool{New: func() any { return new([64 << 10]byte) }}

// Read returns the state of the file at an absolute path. A final link is not followed. content
// receives the bytes of a regular file. If no content is asked for, a file that the user may not
// read has a shallow state.
func (k Kind) Read(ctx context.Context, name string, content io.Writer) (resource.State, error) {
	if !filepath.IsAbs(name) {
		return resource.State{}, fmt.Errorf("reading %q: the path is not absolute", name)
	}
	h, err := hold(unix.AT_FDCWD, name)
	if absent(err) {
		return resource.State{}, nil
	}
	var f *file
	if err == nil {
		defer h.close()
		f, err = k.read(ctx, h, name, content)
	}
	if err != nil {
		return resource.State{}, fmt.Errorf("reading %s: %w", name, err)
	}
	return f.state(), nil
}

func (k Kind) read(ctx context.Context, h *handle, name string, content io.Writer) (*file, error) {
	f := h.status()
	at, err := os.Readlink(h.path())
	if err != nil {
		return nil, err
	}
	if dir := filepath.Dir(at); dir != filepath.Dir(name) {
		f.Parent = []byte(dir)
	}
	if f.Xattrs, err = h.xattrs(); err != nil {
		return nil, err
	}
	in, errOpen := h.openDescriptor(unix.O_RDONLY)
	if errOpen == nil {
		defer in.close()
		f.Flags = in.flags() & settableFlags
	}
	hash := func(content io.Writer) error {
		if errOpen != nil {
			return errOpen
		}
		return f.hash(ctx, h, in, content)
	}
	switch f.kind() {
	case unix.S_IFLNK:
		b := make([]byte, unix.PathMax)
		n, err := unix.Readlinkat(h.fd, "", b)
		if err != nil {
			return nil, err
		}
		f.Target = b[:n]
	case unix.S_IFREG:
		f.Keys = k.Keys || NamedForKeys(name)
		if f.Keys && f.Size <= maxKeyFile {
			var b bytes.Buffer
			err := hash(io.MultiWriter(&b, cmp.Or(content, io.Discard)))
			f.Lines = keyLines(b.Bytes())
			return f, err
		}
		if k.Metadata {
			f.Unsaved, content = true, nil
			if f.Size > maxHashed {
				break
			}
		}
		if err := hash(content); err != nil && (content != nil || !errors.Is(err, unix.EACCES)) {
			return nil, err
		}
	}
	return f, nil
}

// hash sets the digest and size of f from the content of h, which is open as in.
func (f *file) hash(ctx context.Context, h *handle, in descriptor, content io.Writer) (err error) {
	if content == nil {
		content = io.Discard
	}
	if f.Size, f.Digest, err = copyHashed(ctx, content, in); err != nil {
		return err
	}
	var now unix.Stat_t
	if unix.Fstat(h.fd, &now) == nil && (now.Size != h.st.Size || now.Mtim != h.st.Mtim) {
		return errors.New("it changed while it was read")
	}
	if h.st.Blocks*512 < h.st.Size {
		f.Holes = in.holes(f.Size)
	}
	return nil
}

// copyHashed copies until the end of r or ctx, and returns the length and the digest.
func copyHashed(ctx context.Context, w io.Writer, r io.Reader) (size int64, digest []byte, err error) {
	b := buffers.Get().(*[64 << 10]byte)
	defer buffers.Put(b)
	sum := sha256.New()
	for ctx.Err() == nil {
		n, err := r.Read(b[:])
		if n > 0 {
			size += int64(n)
			sum.Write(b[:n])
			if _, err := w.Write(b[:n]); err != nil {
				return 0, nil, err
			}
		}
		if errors.Is(err, io.EOF) {
			return size, sum.Sum(nil), nil
		}
		if err != nil {
			return 0, nil, err
		}
	}
	return 0, nil, ctx.Err()
}

func absent(err error) bool { return errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) }
