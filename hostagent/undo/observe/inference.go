package observe

import (
	"maps"
	"slices"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// How often the activity of a sub-task is sampled: after a change, at first, and once it has run for long.
const (
	sampleSoon   = 3 * time.Millisecond
	sampleOften  = 20 * time.Millisecond
	sampleSeldom = 250 * time.Millisecond
	longRunning  = 30 * time.Second
)

// helperPaths begin the names of the files that helpers write while the sub-task waits.
var helperPaths = []string{
	"/etc/.#", "/etc/NetworkManager", "/etc/X11", "/etc/default", "/etc/firewalld", "/etc/hostname", "/etc/locale.", "/etc/localtime",
	"/etc/machine-info", "/etc/netplan", "/etc/sysconfig/network-scripts", "/etc/systemd", "/etc/vconsole.conf",
}

// inferred stands for the writer of a change that an inference attributed to another process.
const inferred = " (the task was not writing)"

// inference finds the changes of other processes where events do not name the writer: a change is not
// the sub-task's if its processes slept at the time, and new content is not if they wrote nothing.
// The mutex of its watch guards it.
type inference struct {
	since   int64
	timer   *time.Timer
	last    activity
	changed map[string]bool // since last; true if data was written
	moved   string          // the path of the latest IN_MOVED_FROM
}

func (w *watch) newInference(since int64) *inference {
	a := &inference{since: since, changed: map[string]bool{}}
	a.timer = time.AfterFunc(sampleOften, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.inference != a || !w.hasOpenSpan() {
			return
		}
		start, wait := time.Now(), sampleOften
		w.judge()
		if time.Duration(sinceBoot()-since) > longRunning {
			wait = sampleSeldom
		}
		a.timer.Reset(max(wait, min(20*time.Since(start), sampleSeldom)))
	})
	return a
}

func (a *inference) note(path string, ev event, foreign map[string]string) {
	if len(a.changed) >= maxDirty {
		return
	}
	if len(a.changed) == 0 && a.last.program {
		a.timer.Reset(sampleSoon)
	}
	wrote := a.changed[path] || ev.mask&unix.IN_MODIFY != 0
	if ev.mask&unix.IN_MOVED_TO != 0 && a.moved != "" { // as sed -i and editors do
		wrote = a.changed[a.moved]
		if who, ok := foreign[a.moved]; ok {
			foreign[path] = who
		}
	}
	a.changed[path], a.moved = wrote, ""
	if ev.mask&unix.IN_MOVED_FROM != 0 {
		a.moved = path
	}
}

// judge compares the sub-task's activity with the last sample, and attributes the changes in between.
func (w *watch) judge() {
	a := w.inference
	w.drain()
	// A sample of running processes proves nothing about earlier changes. It serves as the first one, though,
	// because on a busy host they may never be found asleep before another process writes.
	if a.last.program && slices.ContainsFunc(w.spans, (*span).busy) {
		return
	}
	now, ok := sampleActivity(a.since)
	if !ok || now.awake && a.last.program {
		return
	}
	var others []string
	if a.last.program && now.writes == a.last.writes && now.written == a.last.written {
		others = slices.DeleteFunc(slices.Collect(maps.Keys(a.changed)), func(path string) bool {
			return slices.ContainsFunc(helperPaths, func(prefix string) bool { return strings.HasPrefix(path, prefix) }) ||
				now != a.last && (!a.changed[path] || !neededWrite(path))
		})
	}
	if w.drain() { // those changes may be older than the sample
		return
	}
	for _, path := range others {
		w.blame(path, inferred)
	}
	a.last = now
	clear(a.changed)
}

// neededWrite reports whether a file has content that no clone or truncation gave it.
func neededWrite(path string) bool {
	var st unix.Stat_t
	if Removable(path) || unix.Lstat(path, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFREG || st.Size == 0 {
		return false
	}
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer func() { _ = unix.Close(fd) }()
	const fiemap, inline, shared = 0xc020660b, 0x200, 0x2000
	m := struct { // struct fiemap with one extent
		start, length           uint64
		flags, mapped, count, _ uint32
		_                       [5]uint64
		extentFlags             uint32
		_                       [3]uint32
	}{length: ^uint64(0), count: 1}
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), fiemap, uintptr(unsafe.Pointer(&m))); errno != 0 { //nolint:gosec // x/sys has no wrapper
		var fs unix.Statfs_t
		return unix.Fstatfs(fd, &fs) == nil && fs.Type == unix.TMPFS_MAGIC // it cannot clone
	}
	return m.mapped == 1 && m.extentFlags&(inline|shared) == 0
}
