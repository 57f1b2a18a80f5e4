package hostenv

import (
	"encoding/binary"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/fileid"
)

const (
	logSocket     = "/dev/log"
	journalSocket = "/run/systemd/journal/socket"

	maxQueued  = 1 << 20     // bytes of the lines that wait for a busy log
	logTimeout = time.Second // a log that takes no line for so long is stalled
)

// logger is a connection to a log's socket.
type logger struct {
	path string

	mu      sync.Mutex // guards what follows
	fd      int        // 0: not connected
	stream  bool       // lines end with a zero byte
	queue   [][]byte   // lines that wait; drain runs while there are any
	queued  int        // their bytes
	stalled bool
}

var (
	syslog  = &logger{path: logSocket}
	journal = &logger{path: journalSocket}
)

// Syslog writes a line to the host's log as syslog(3) does. It never waits; where
// there is no log it does nothing.
func Syslog(priority int, ident, msg string, zone *time.Location) {
	b := append(make([]byte, 0, 32+len(ident)+len(msg)), '<')
	b = append(strconv.AppendInt(b, int64(priority), 10), '>')
	b = time.Now().In(zone).AppendFormat(b, "Jan _2 15:04:05 ")
	syslog.write(append(append(append(b, ident...), ": "...), msg...))
}

// Journal writes an entry of names and values to systemd's journal, as
// sd_journal_send(3) does.
func Journal(fields []string) {
	var b []byte
	for i := 0; i+1 < len(fields); i += 2 {
		name, val := fields[i], fields[i+1]
		b = append(b, name...)
		if strings.Contains(val, "\n") {
			b = binary.LittleEndian.AppendUint64(append(b, '\n'), uint64(len(val)))
		} else {
			b = append(b, '=')
		}
		b = append(append(b, val...), '\n')
	}
	journal.write(b)
}

// AwaitLog waits until the queue has room. Whoever writes many lines in a row calls it
// before each, so that none is dropped. It does not wait for a stalled log.
func AwaitLog() {
	syslog.await(maxQueued / 2)
	journal.await(maxQueued / 2)
}

// FlushLog waits until the queued lines are written, or for logTimeout.
func FlushLog() {
	syslog.await(0)
	journal.await(0)
}

// await waits until at most limit bytes are queued.
func (l *logger) await(limit int) {
	for range logTimeout / time.Millisecond {
		l.mu.Lock()
		done := l.queued <= limit || l.stalled
		l.mu.Unlock()
		if done {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// write sends a line, or queues it if the log is busy. A full queue drops it.
func (l *logger) write(b []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) == 0 && !l.busy(b) || l.queued >= maxQueued {
		return
	}
	l.queue, l.queued = append(l.queue, b), l.queued+len(b)
	if len(l.queue) == 1 {
		go l.drain()
	}
}

// busy sends a line, and reports whether it has to be sent again. The caller holds mu.
func (l *logger) busy(b []byte) bool {
	again := errors.Is(l.send(b), unix.EAGAIN)
	l.stalled = l.stalled && again
	return again
}

// drain sends the queued lines in order. It drops them if the log stalls.
func (l *logger) drain() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for progress := time.Now(); len(l.queue) > 0; {
		if b := l.queue[0]; !l.busy(b) {
			l.queue, l.queued, progress = l.queue[1:], l.queued-len(b), time.Now()
			continue
		}
		if time.Since(progress) > logTimeout {
			l.stalled = true
			break
		}
		var socket []unix.PollFd // none while a connection is refused
		if l.fd != 0 {
			socket = []unix.PollFd{{Fd: int32(l.fd), Events: unix.POLLOUT}} //nolint:gosec // a descriptor
		}
		l.mu.Unlock()
		_, _ = unix.Poll(socket, 50) // the next send tells
		l.mu.Lock()
	}
	l.queue, l.queued = nil, 0
}

// send writes to the socket, connecting again when the log was restarted. The caller holds mu.
func (l *logger) send(b []byte) error {
	var err error
	for range 2 {
		if l.fd == 0 {
			if err = l.connect(); err != nil {
				return err
			}
		}
		out := b
		if l.stream {
			out = append(slices.Clip(b), 0)
		}
		err = unix.Sendto(l.fd, out, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL, nil)
		if err == nil || errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EMSGSIZE) {
			return err
		}
		_ = unix.Close(l.fd)
		l.fd = 0
	}
	return err
}

func (l *logger) connect() error {
	if fileid.Stat(l.path) == (fileid.ID{}) {
		return unix.ENOENT
	}
	for _, kind := range []int{unix.SOCK_DGRAM, unix.SOCK_STREAM} {
		fd, err := unix.Socket(unix.AF_UNIX, kind|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
		if err != nil {
			return err
		}
		err = unix.Connect(fd, &unix.SockaddrUnix{Name: l.path})
		if err == nil {
			l.fd, l.stream = fd, kind == unix.SOCK_STREAM
			return nil
		}
		_ = unix.Close(fd)
		if !errors.Is(err, unix.EPROTOTYPE) {
			return err
		}
	}
	return unix.EPROTOTYPE
}

// pythons remembers which interpreters have systemd's library.
var pythons struct {
	sync.Mutex // guards known
	known      map[string]*journalPython
}

type journalPython struct {
	files *Files
	stamp uint64
	name  string // empty if it lacks the library
}

// maxPythons bounds how many interpreters are remembered.
const maxPythons = 16

// JournalInPython returns the name that the journal shows for the interpreter, if the modules that
// it runs write to systemd's journal themselves: it has the module systemd.journal.
func JournalInPython(interpreter string) string {
	if !filepath.IsAbs(interpreter) {
		return ""
	}
	pythons.Lock()
	defer pythons.Unlock()
	p := pythons.known[interpreter]
	if p == nil {
		if pythons.known == nil || len(pythons.known) >= maxPythons {
			pythons.known = map[string]*journalPython{}
		}
		p = &journalPython{files: NewFiles(append(journalModules(interpreter), interpreter, "/run/systemd/system")...)}
		pythons.known[interpreter] = p
	}
	if now := p.files.Stamp(); now != p.stamp {
		p.files = NewFiles(append(journalModules(interpreter), interpreter, "/run/systemd/system")...) // its version may be another
		p.stamp, p.name = p.files.Stamp(), ""
		exists := func(file string) bool { return fileid.Stat(file) != (fileid.ID{}) }
		if exists("/run/systemd/system") && slices.ContainsFunc(journalModules(interpreter), exists) {
			p.name = programName(interpreter)
		}
	}
	return p.name
}

// programName is the name of the file that a path leads to.
func programName(path string) string {
	if file, err := filepath.EvalSymlinks(path); err == nil {
		path = file
	}
	return filepath.Base(path)
}

// journalModules are where the interpreter may have the module.
func journalModules(interpreter string) (files []string) {
	prefix := filepath.Dir(filepath.Dir(interpreter))
	version := programName(interpreter)
	dirs := []string{filepath.Join(prefix, "lib/python3/dist-packages")}
	for _, p := range []string{prefix, filepath.Join(prefix, "local")} {
		for _, lib := range []string{"lib", "lib64"} {
			dirs = append(dirs, filepath.Join(p, lib, version, "site-packages"), filepath.Join(p, lib, version, "dist-packages"))
		}
	}
	for _, d := range dirs {
		files = append(files, filepath.Join(d, "systemd/journal.py"))
	}
	return files
}
