package callhome

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"

	"volant/internal/wait"
)

// watch signals when a file in a directory is written or replaced, until ctx ends. It uses inotify instead of
// polling, so that an idle agent takes no CPU time.
func watch(ctx context.Context, dir, name string) (<-chan struct{}, error) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("watching %s: %w", dir, err)
	}
	f := os.NewFile(uintptr(fd), "inotify")
	if _, err := unix.InotifyAddWatch(fd, dir, unix.IN_MOVED_TO|unix.IN_CLOSE_WRITE|unix.IN_DELETE); err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("watching %s: %w", dir, err)
	}
	context.AfterFunc(ctx, func() { _ = f.Close() })
	changed := make(chan struct{}, 1)
	go func() { // ends with f
		buf := make([]byte, 16*(unix.SizeofInotifyEvent+unix.NAME_MAX+1))
		for {
			n, err := f.Read(buf)
			if err != nil {
				return
			}
			if !names(buf[:n], name) {
				continue
			}
			wait.Signal(changed)
		}
	}()
	return changed, nil
}

// names reports whether one of the events is about the file.
func names(events []byte, file string) bool {
	for len(events) >= unix.SizeofInotifyEvent {
		e := (*unix.InotifyEvent)(unsafe.Pointer(&events[0])) //nolint:gosec // as the kernel writes them
		end := unix.SizeofInotifyEvent + int(e.Len)
		if end > len(events) {
			return false
		}
		if string(bytes.TrimRight(events[unix.SizeofInotifyEvent:end], "\x00")) == file {
			return true
		}
		events = events[end:]
	}
	return false
}
