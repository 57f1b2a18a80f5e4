package observe

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"volant/internal/inotify"
)

// The bits of events are the same for inotify and fanotify. A write through a memory mapping is
// reported only when the file is closed.
const (
	entryEvents = unix.IN_CREATE | unix.IN_DELETE | unix.IN_MOVED_FROM | unix.IN_MOVED_TO
	allEvents   = entryEvents | unix.IN_MODIFY | unix.IN_ATTRIB | unix.IN_CLOSE_WRITE
)

func int32At(b []byte, at int) int { return int(int32(binary.NativeEndian.Uint32(b[at:]))) } //nolint:gosec // the field is signed

func cString(b []byte) string {
	b, _, _ = bytes.Cut(b, []byte{0})
	return string(b)
}

// inotifySource needs no privilege, and does not report who made a change.
type inotifySource struct{}

// inotifyShare is how many of a user's inotify instances all observers together may take.
func inotifyShare() int {
	text, _ := os.ReadFile("/proc/sys/fs/inotify/max_user_instances")
	n, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		n = 128 // the kernel's default
	}
	return n / 4
}

func (inotifySource) add(fd int, dir string, _ *unix.Statfs_t) (string, error) {
	wd, err := inotify.Add(fd, dir, allEvents|unix.IN_ONLYDIR|unix.IN_DONT_FOLLOW|unix.IN_EXCL_UNLINK)
	return strconv.Itoa(wd), err
}

func (inotifySource) parse(b []byte) (event, int) {
	e, size := inotify.Decode(b)
	if size == 0 {
		return event{}, 0
	}
	return event{dir: strconv.Itoa(e.WD), name: string(e.Name), mask: int(e.Mask), pid: -1, pidfd: -1}, size
}

// fanotify also reports who made a change. It needs Linux 5.9 and CAP_SYS_ADMIN.
type fanotify struct{}

// openFanotify returns a group that watches root.
func openFanotify(root string, fs *unix.Statfs_t) (int, error) {
	// FAN_UNLIMITED_MARKS also refuses an unprivileged group, which gets no process IDs.
	const flags = unix.FAN_CLOEXEC | unix.FAN_NONBLOCK | unix.FAN_REPORT_DFID_NAME | unix.FAN_UNLIMITED_MARKS
	fd, err := unix.FanotifyInit(flags|unix.FAN_REPORT_PIDFD, unix.O_RDONLY)
	if errors.Is(err, unix.EINVAL) {
		fd, err = unix.FanotifyInit(flags, unix.O_RDONLY)
	}
	if err != nil {
		return -1, err
	}
	if _, err := (fanotify{}).add(fd, root, fs); err != nil {
		_ = unix.Close(fd)
		return -1, err
	}
	return fd, nil
}

// add returns the file system's ID, the type of the directory's handle, and the handle.
func (fanotify) add(fd int, dir string, fs *unix.Statfs_t) (string, error) {
	const atHandleFID = 0x200 // Linux 6.5: a handle that only identifies, which every file system has
	handle, _, err := unix.NameToHandleAt(unix.AT_FDCWD, dir, atHandleFID)
	if errors.Is(err, unix.EINVAL) {
		handle, _, err = unix.NameToHandleAt(unix.AT_FDCWD, dir, 0)
	}
	if err != nil {
		return "", err
	}
	key, err := binary.Append(nil, binary.NativeEndian, []int32{fs.Fsid.Val[0], fs.Fsid.Val[1], handle.Type()})
	if err != nil {
		return "", err
	}
	const flags = unix.FAN_MARK_ADD | unix.FAN_MARK_ONLYDIR | unix.FAN_MARK_DONT_FOLLOW
	return string(append(key, handle.Bytes()...)), unix.FanotifyMark(fd, flags, allEvents|unix.FAN_ONDIR|unix.FAN_EVENT_ON_CHILD, unix.AT_FDCWD, dir)
}

func (fanotify) parse(b []byte) (event, int) {
	const head = unix.FAN_EVENT_METADATA_LEN
	if len(b) < head || int32At(b, 0) < head || int32At(b, 0) > len(b) {
		return event{}, 0
	}
	size := int32At(b, 0)
	ev := event{mask: int(uint16(binary.NativeEndian.Uint64(b[8:]))), pid: int32At(b, 20), pidfd: -1} //nolint:gosec // the bits that both share
	for info := b[head:size]; len(info) >= 8; {
		n := int(binary.NativeEndian.Uint16(info[2:]))
		if n < 8 || n > len(info) {
			break
		}
		switch info[0] {
		case unix.FAN_EVENT_INFO_TYPE_PIDFD:
			ev.pidfd = max(-1, int32At(info, 4))
		case unix.FAN_EVENT_INFO_TYPE_DFID_NAME: // header, file system, length and type of the handle, handle, name
			if n >= 20 && 20+int32At(info, 12) <= n {
				end := 20 + int32At(info, 12)
				ev.dir = string(info[4:12]) + string(info[16:end])
				if name := cString(info[end:n]); name != "." {
					ev.name = name
				}
			}
		}
		info = info[n:]
	}
	return ev, size
}
