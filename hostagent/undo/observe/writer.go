package observe

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// helpers are the daemons that change files when a program asks them to, by the name that the kernel has for them.
var helpers = []string{"systemd-hostnam", "systemd-localed", "systemd-timedat", "firewalld", "NetworkManager"}

// writers tells the processes of a sub-task from others.
type writers struct {
	since   int64 // when the sub-task began, in nanoseconds since boot
	lineage *lineage
	verdict map[int]verdict
}

type verdict struct {
	foreign bool   // there is evidence that it does not act for the sub-task
	unknown bool   // its ancestors are not known
	who     string // " (NAME)", if it is known
}

func (w *writers) identify(pid, pidfd int) verdict {
	v, known := w.verdict[pid]
	if !known {
		v = w.judge(pid, pidfd)
		if w.verdict == nil || len(w.verdict) >= maxDirty {
			w.verdict = map[int]verdict{}
		}
		w.verdict[pid] = v
	}
	return v
}

func (w *writers) judge(pid, pidfd int) verdict {
	self := os.Getpid()
	if pid == 0 {
		return verdict{foreign: true, who: " (outside the container)"}
	}
	if pid == self || pid == 1 {
		return verdict{}
	}
	writer, ok := w.process(pid)
	if !ok {
		return verdict{foreign: inOtherCgroup(pidfd), unknown: true}
	}
	if writer.parent == 1 && slices.Contains(helpers, writer.name) {
		return verdict{}
	}
	other := verdict{foreign: true}
	if writer.name != "" {
		other.who = fmt.Sprintf(" (%q)", writer.name)
	}
	top := writer
	for range 256 { // reused IDs could form a cycle
		if top.parent == self {
			return verdict{}
		}
		if top.parent <= 1 {
			break
		}
		if top, ok = w.process(top.parent); !ok {
			other.foreign = inOtherCgroup(pidfd)
			other.unknown = true
			return other
		}
	}
	// A process that the sub-task left behind has init for its parent, and is still in our cgroup.
	if top.parent == 1 && top.start >= w.since/int64(clockTick) {
		theirs, err := os.ReadFile("/proc/" + strconv.Itoa(top.pid) + "/cgroup")
		ours, _ := os.ReadFile("/proc/self/cgroup")
		other.foreign = err == nil && !bytes.Equal(theirs, ours) || inOtherCgroup(pidfd)
		other.unknown = true
	}
	return other
}

// process describes a process, with its original parent. After its exit, only the parent is known.
func (w *writers) process(pid int) (process, bool) {
	p, running := readProcess("/proc/" + strconv.Itoa(pid))
	p.pid = pid
	parent, known := w.lineage.parent(pid)
	if known {
		p.parent = parent
	}
	return p, running || known
}

// inOtherCgroup reports whether the kernel places a process in another cgroup. Recent kernels answer even
// after its exit.
func inOtherCgroup(pidfd int) bool {
	cgroup := func(fd int) uint64 {
		info := unix.PidfdInfo{Mask: unix.PIDFD_INFO_CGROUPID | unix.PIDFD_INFO_EXIT}
		if fd < 0 || unix.IoctlPidfdInfo(fd, &info) != nil || info.Mask&unix.PIDFD_INFO_CGROUPID == 0 {
			return 0
		}
		return info.Cgroupid
	}
	theirs := cgroup(pidfd)
	if theirs == 0 {
		return false
	}
	self, err := unix.PidfdOpen(os.Getpid(), 0)
	if err != nil {
		return false
	}
	defer func() { _ = unix.Close(self) }()
	return theirs != cgroup(self)
}

// clockTick is the unit of times in /proc.
const clockTick = 10 * time.Millisecond

type process struct {
	pid, parent int
	name, state string
	start       int64 // clock ticks since boot
}

// readProcess reads a process or thread from its directory in /proc.
func readProcess(dir string) (process, bool) {
	text, _ := readText(dir + "/stat")
	open, end := strings.IndexByte(text, '('), strings.LastIndexByte(text, ')')
	if open < 0 || end < open {
		return process{}, false
	}
	fields := strings.Fields(text[end+1:])
	if len(fields) < 20 || fields[0] == "X" { // X: it is being reaped, and has no parent
		return process{}, false
	}
	p := process{name: text[open+1 : end], state: fields[0]}
	p.parent, _ = strconv.Atoi(fields[1])
	p.start, _ = strconv.ParseInt(fields[19], 10, 64)
	return p, p.parent != 0 || fields[2] != "-1"
}
