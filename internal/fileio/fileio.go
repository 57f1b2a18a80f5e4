// Package fileio opens, reads and copies small files with few system calls and no garbage.
// os.Open offers each file to the network poller, which takes five system calls, and io.Copy
// allocates 32 KB. Both cost more than reading a small file does.
package fileio

import (
	"io"
	"os"
	"sync"
	"syscall"
)

var buffers = sync.Pool{New: func() any { return new([32 << 10]byte) }}

// Open is os.Open for a file that needs no deadlines.
func Open(path string) (*os.File, error) { return OpenFile(path, os.O_RDONLY, 0) }

// OpenFile is os.OpenFile for a file that needs no deadlines.
func OpenFile(path string, flag int, perm uint32) (*os.File, error) {
	fd, err := open(path, flag, perm)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), path), nil
}

func open(path string, flag int, perm uint32) (int, error) {
	for {
		fd, err := syscall.Open(path, flag|syscall.O_CLOEXEC, perm)
		if err == nil {
			return fd, nil
		}
		if err != syscall.EINTR {
			return -1, &os.PathError{Op: "open", Path: path, Err: err}
		}
	}
}

// Copy is io.Copy with a pooled buffer.
func Copy(w io.Writer, r io.Reader) (int64, error) {
	b := buffers.Get().(*[32 << 10]byte)
	defer buffers.Put(b)
	return io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{r}, b[:]) // WriteTo and ReadFrom would allocate their own
}

// CopyFile writes the first limit bytes of a file to w.
func CopyFile(w io.Writer, path string, limit int64) error {
	fd, err := open(path, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(fd) //nolint:errcheck // only read
	b := buffers.Get().(*[32 << 10]byte)
	defer buffers.Put(b)
	for limit > 0 {
		n, err := syscall.Read(fd, b[:min(limit, int64(len(b)))])
		switch {
		case err == syscall.EINTR:
			continue
		case err != nil:
			return &os.PathError{Op: "read", Path: path, Err: err}
		case n == 0:
			return nil
		}
		if _, err := w.Write(b[:n]); err != nil {
			return err
		}
		limit -= int64(n)
	}
	return nil
}
