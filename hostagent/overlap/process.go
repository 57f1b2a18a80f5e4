package overlap

import (
	"errors"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/proc"
	"volant/stage"
)

// tick is the unit of the start times in /proc.
const tick = 10 * time.Millisecond

// processKind says which processes stand for a task. The numbers are stored.
type processKind uint32

const (
	// plain is only the process itself. A server that it leaves in the background is not a task.
	plain processKind = 0
	// supervisor leads the session of an async job. If it is killed, its module runs on as the
	// leader of a process group in that session.
	supervisor processKind = 1
)

// process is one slot of a list. The zero value is a free slot.
type process struct {
	PID  int32
	Kind processKind
	// Noted is in ticks since the boot. A process that started later has only reused the PID.
	Noted uint64
}

func newProcess(pid int, kind processKind) process {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) // every supported kernel has this clock
	return process{PID: int32(pid), Kind: kind, Noted: uint64(time.Duration(now.Nano()) / tick)}
}

// exists reports whether some process has the PID. It costs one system call.
func (p process) exists() bool {
	return p.PID > 0 && !errors.Is(unix.Kill(int(p.PID), 0), unix.ESRCH)
}

// working returns the PID of a process that still works on the task, or 0.
func (p process) working() int {
	pid := int(p.PID)
	if p.exists() {
		// With hidepid, the start of another user's process is unknown, and it counts as the same.
		start, err := strconv.ParseUint(stage.ProcessStart(pid), 10, 64)
		if err == nil && start > p.Noted {
			return 0
		}
		if !stage.Zombie(pid) {
			return pid
		}
	}

	if p.Kind == supervisor {
		for _, member := range proc.Processes() {
			if member.Session == pid && member.Group == member.PID {
				return member.PID
			}
		}
	}
	return 0
}
