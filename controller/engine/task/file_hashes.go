package task

import (
	"bytes"
	"crypto/sha1" //nolint:gosec // what ansible-core's modules compare
	"encoding/hex"
	"errors"
	"io"
	"os"
	"sync"

	"lukechampine.com/blake3"

	"volant/internal/fileid"
	"volant/internal/fileio"
	"volant/internal/lfs"
	"volant/stage"
)

// fileHashes remembers what controller files hash to, so that a file that goes to
// many hosts is read for this once. A file that changed is read again.
type fileHashes struct {
	mu    sync.Mutex // guards files
	files map[string]*hashed
}

// hashed is one file; its mutex lets one caller read it.
type hashed struct {
	mu    sync.Mutex
	stamp fileid.ID // zero: not known
	size  int64
	hash  stage.Hash
	sha1  string
	plain bool // see isPlain
}

const (
	vaultMark     = "$ANSIBLE_VAULT"
	maxHashes     = 100_000
	maxPrefetched = 1 << 20 // bytes of one file
)

// file makes a staged file of the one at path, and its SHA-1.
func (c *fileHashes) file(path string) (stage.File, string, error) {
	h := c.entry(path)
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.update(path); err != nil {
		return stage.File{}, "", err
	}
	return h.staged(path), h.sha1, nil
}

// prefetch hashes a small file with few system calls, so that plain knows it. It skips
// files that plain could not use.
func (c *fileHashes) prefetch(path string) {
	st, err := os.Stat(path)
	if err != nil || !st.Mode().IsRegular() || st.Size() > maxPrefetched {
		return
	}
	now := fileid.Of(st)
	h := c.entry(path)
	h.mu.Lock()
	defer h.mu.Unlock()
	if !now.Settled() || now == h.stamp {
		return
	}
	b := bytes.NewBuffer(make([]byte, 0, now.Size))
	if err := fileio.CopyFile(b, path, now.Size+1); err != nil || int64(b.Len()) != now.Size {
		return
	}
	sum := sha1.Sum(b.Bytes()) //nolint:gosec // as above
	h.stamp, h.size, h.hash, h.sha1 = now, now.Size, stage.HashBytes(b.Bytes()), hex.EncodeToString(sum[:])
	h.plain = isPlain(b.Bytes())
}

// isPlain reports whether the start of a file shows that it is neither encrypted nor a Git LFS
// pointer. Only such a file may be sent without a further look.
func isPlain(head []byte) bool {
	return !bytes.HasPrefix(head, []byte(vaultMark)) && !bytes.HasPrefix(head, []byte(lfs.Signature))
}

func (c *fileHashes) entry(path string) *hashed {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.files[path]
	if h == nil {
		if c.files == nil || len(c.files) >= maxHashes {
			c.files = map[string]*hashed{}
		}
		h = new(hashed)
		c.files[path] = h
	}
	return h
}

// plain is file without reading, for a file that is known to be unchanged and plain.
func (c *fileHashes) plain(path string, st os.FileInfo) (_ stage.File, sum string, known bool) {
	c.mu.Lock()
	h := c.files[path]
	c.mu.Unlock()
	if h == nil {
		return stage.File{}, "", false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.staged(path), h.sha1, h.plain && fileid.Of(st) == h.stamp
}

func (h *hashed) staged(path string) stage.File {
	return stage.File{Hash: h.hash, Size: h.size, Open: func() (io.ReadCloser, error) { return fileio.Open(path) }}
}

func (h *hashed) update(path string) error {
	f, err := fileio.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	st, err := f.Stat()
	if err != nil {
		return err
	}
	now := fileid.Of(st).Key()
	if now == h.stamp {
		return nil
	}
	old, name := sha1.New(), blake3.New(len(h.hash), nil) //nolint:gosec // as above
	h.stamp = fileid.ID{}
	n, err := feed(f, st.Size(), old, name)
	if err != nil {
		return err
	}
	var head [max(len(vaultMark), len(lfs.Signature))]byte
	_, err = f.ReadAt(head[:], 0)
	h.plain = (err == nil || errors.Is(err, io.EOF)) && isPlain(head[:])
	if n != st.Size() { // a file of /proc or /sys, whose content changes while its ID does not
		now = fileid.ID{}
	}
	h.size = n
	h.stamp, h.sha1 = now, hex.EncodeToString(old.Sum(nil))
	name.Sum(h.hash[:0])
	return nil
}

// feed copies r to both writers. For a large file each writer has its own goroutine, which ends before
// feed returns.
func feed(r io.Reader, size int64, a, b io.Writer) (n int64, err error) {
	const piece = 1 << 20
	if size < 4*piece {
		return fileio.Copy(io.MultiWriter(a, b), r)
	}
	pieces, free := make(chan []byte), make(chan []byte, 2)
	free <- make([]byte, piece)
	free <- make([]byte, piece)
	var written sync.WaitGroup
	written.Go(func() {
		for p := range pieces {
			_, _ = b.Write(p) // a hash: it cannot fail
			free <- p
		}
	})
	defer written.Wait()
	defer close(pieces)
	for {
		p := (<-free)[:piece]
		m, err := io.ReadFull(r, p)
		n += int64(m)
		if m > 0 {
			pieces <- p[:m]
			_, _ = a.Write(p[:m])
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return n, nil
		}
		if err != nil {
			return n, err
		}
	}
}
