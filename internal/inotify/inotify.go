// Package inotify opens inotify(7) instances and decodes their events. It starts no goroutine. The kernel queues
// an event before the system call that caused it returns, so a caller that reads the descriptor until EAGAIN has
// seen every change.
package inotify

import (
	"bytes"
	"encoding/binary"
	"os"

	"golang.org/x/sys/unix"
)

// Open returns the descriptor of a new instance. It does not block, and is closed on exec.
func Open() (fd int, err error) { return unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK) }

// OpenFile returns a new instance that watches one path. Reading it waits for events.
func OpenFile(path string, mask uint32) (*os.File, error) {
	fd, err := Open()
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(fd), "inotify") //nolint:gosec // a descriptor is not negative
	if _, err := Add(fd, path, mask); err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}

// Add watches a path and returns the watch descriptor that its events have.
func Add(fd int, path string, mask uint32) (wd int, err error) {
	return unix.InotifyAddWatch(fd, path, mask)
}

// Remove ends a watch. It fails if the watched file is gone.
func Remove(fd, wd int) error {
	_, err := unix.InotifyRmWatch(fd, uint32(wd)) //nolint:gosec // a watch descriptor is positive
	return err
}

// Event is a change of a watched file, or of an entry in a watched directory.
type Event struct {
	WD   int // -1 if the queue overflowed
	Mask uint32
	Name []byte // of the entry, or empty; it is part of the decoded buffer
}

// Decode returns the first event in b and its size, which is 0 if b has no complete event.
// It is not an iterator, because that would move the caller's buffer to the heap.
func Decode(b []byte) (e Event, size int) {
	const head = unix.SizeofInotifyEvent
	if len(b) < head {
		return Event{}, 0
	}
	length := int32At(b, 12)
	if length < 0 || length > len(b)-head {
		return Event{}, 0
	}
	name, _, _ := bytes.Cut(b[head:head+length], []byte{0})
	return Event{WD: int32At(b, 0), Mask: binary.NativeEndian.Uint32(b[4:]), Name: name}, head + length
}

func int32At(b []byte, at int) int { return int(int32(binary.NativeEndian.Uint32(b[at:]))) } //nolint:gosec // read as signed
