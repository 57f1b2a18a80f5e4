package callhome

import (
	"context"
	"fmt"

	"golang.org/x/sys/unix"

	"volant/internal/inotify"
	"volant/internal/wait"
)

// watch signals when a file in a directory is written or replaced, until ctx ends. It uses inotify instead of
// polling, so that an idle agent takes no CPU time.
func watch(ctx context.Context, dir, name string) (<-chan struct{}, error) {
	f, err := inotify.OpenFile(dir, unix.IN_MOVED_TO|unix.IN_CLOSE_WRITE|unix.IN_DELETE)
	if err != nil {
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
	for e, size := inotify.Decode(events); size > 0; e, size = inotify.Decode(events) {
		if string(e.Name) == file {
			return true
		}
		events = events[size:]
	}
	return false
}
