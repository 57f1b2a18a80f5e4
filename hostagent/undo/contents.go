package undo

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
)

// The old content of a large file or tree is not in the run's log but in a content file, which has
// the same format. Removing that frees its space, and leaves the run's other changes undoable.

const (
	// Content goes into the log if it is smaller than a chunk. In a log of more than longLog bytes, the limit is maxInLongLog.
	// So an ordinary log stays below space.Negligible, and outlasts a full disk.
	longLog      = 512 << 10
	maxInLongLog = 8 << 10
)

var (
	errEvicted = errors.New("its old content was removed from the undo store to free disk space or to stay within undo_max_size")
	errGivenUp = fmt.Errorf("%w: %w", resource.ErrNotReversed, errEvicted)
)

func contentName(log string, step stepID, n int) string {
	return fmt.Sprintf("%s.%x-%x-%d%s", log, step.key, step.time, n, contentSuffix)
}

// inline reports whether old content of a size belongs into the log.
func (l *runLog) inline(size int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return size <= maxInLongLog || size < chunkSize && l.size < longLog
}

// appendContent appends frames to a content file that has size bytes, and returns its new size. The
// file is not kept open, since any process of the user may remove it. After an error it is gone.
func (l *runLog) appendContent(name string, size int64, frames []byte, m margin) (int64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file == nil {
		return 0, errRemoved
	}
	defer l.dir.lock()()
	end := max(size, headerSize) + int64(len(frames))
	err := l.admit(end-size, m)
	if err == nil {
		err = l.writeContent(name, size, end, frames)
	}
	if err != nil {
		if l.dir.removeContent(name) {
			l.others -= size
		}
		return 0, err
	}
	l.others, l.grown = l.others+end-size, l.grown+end-size
	if l.unsynced == nil {
		l.unsynced = map[string]bool{}
	}
	l.unsynced[name], l.listed = true, l.listed && size > 0
	l.syncSoon()
	return end, nil
}

func (l *runLog) writeContent(name string, size, end int64, frames []byte) error {
	flags := unix.O_WRONLY
	if size == 0 {
		flags |= unix.O_CREAT
	}
	f, err := l.dir.open(name, flags)
	if errors.Is(err, fs.ErrNotExist) {
		return errDiskFull
	} else if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // sync reports late errors
	if _, err = f.WriteAt(frames, end-int64(len(frames))); err == nil {
		_, err = f.WriteAt(appendHeader(nil, end, l.maxAge), 0)
	}
	if err != nil {
		return fmt.Errorf("writing the undo store: %w", errors.Unwrap(err))
	}
	return nil
}

// syncContent waits until a content file is on disk, unless it was removed.
func syncContent(dir int, name string) error {
	fd, err := unix.Openat(dir, name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if errors.Is(err, unix.ENOENT) {
		return nil
	} else if err != nil {
		return err
	}
	return errors.Join(unix.Fsync(fd), unix.Close(fd))
}

// removeContent frees the space of a content file at once, even if another process is syncing it.
func (d *directory) removeContent(name string) bool {
	f, err := d.open(name, unix.O_WRONLY)
	removed := d.remove(name) == nil
	if err == nil {
		if removed {
			_ = f.Truncate(0) // else the last close frees it
		}
		_ = f.Close()
	}
	return removed
}

// contentFiles reads the content files of a run. It keeps the latest one open.
type contentFiles struct {
	dir *directory
	log string

	name   string
	file   *os.File
	frames map[[2]int]frame // by entry and part
}

// reading keeps a run's content files from being removed until log is closed.
func reading(log *os.File) {
	_ = unix.FcntlFlock(log.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK}) // nothing takes a write lock
}

func beingRead(log *os.File) bool {
	l := unix.Flock_t{Type: unix.F_WRLCK}
	return unix.FcntlFlock(log.Fd(), unix.F_OFD_GETLK, &l) == nil && l.Type != unix.F_UNLCK
}

func (c *contentFiles) close() {
	if c.file != nil {
		_ = c.file.Close()
	}
	c.name, c.file, c.frames = "", nil, nil
}

// contentOf returns the file and the frames with the old content of an entry. They are valid until the next call.
func (h *history) contentOf(e *entry) (io.ReaderAt, map[[2]int]frame, error) {
	if e.ContentFile == 0 {
		return h.file, e.step.content, nil
	}
	c := &h.contents
	name := contentName(c.log, e.step.id, e.ContentFile)
	if c.name == name {
		return c.file, c.frames, nil
	}
	c.close()
	f, err := c.dir.open(name, unix.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, errGivenUp
	} else if err != nil {
		return nil, nil, err
	}
	st, err := f.Stat()
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	c.name, c.file, c.frames = name, f, map[[2]int]frame{}
	(&scanner{file: f, size: st.Size()}).each(func(f frame) {
		var plain head
		if h.cbor.Unmarshal(f.plain, &plain) == nil && plain.Kind == frameContent && (stepID{plain.Key, plain.Time}) == e.step.id {
			f.plain = append([]byte(nil), f.plain...)
			c.frames[[2]int{plain.Entry, plain.Part}] = f
		}
	})
	return c.file, c.frames, nil
}
