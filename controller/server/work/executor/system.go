package executor

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/work/core"
	"volant/internal/jobenv"
)

// System starts, finds, waits for and interrupts the processes of runs and listings.
type System interface {
	// Start starts cmd and closes files. wait blocks until the process exits.
	Start(cmd *exec.Cmd, files *osuser.Files) (wait func() error, err error)
	// Await waits for a process that is not a child, and reports whether it saw the exit. If not, the record shows the end.
	Await(q *model.Request) bool
	// Interrupt does what Ctrl-C does on a terminal. child is nil for an adopted run.
	Interrupt(q *model.Request, child *os.Process) error
	// HasProcess reports whether a process works for a request, or might.
	HasProcess(request int64) bool
}

// Linux is the System of real processes.
type Linux struct{ *core.Env }

// Start implements System.
func (Linux) Start(cmd *exec.Cmd, files *osuser.Files) (wait func() error, err error) {
	return cmd.Wait, files.Start(cmd)
}

// Await implements System.
func (e Linux) Await(q *model.Request) bool {
	pid, err := e.processOf(q)
	if err != nil {
		return false
	}
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd) //nolint:errcheck // nothing was written
	for {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(time.Second/time.Millisecond)) //nolint:gosec // file descriptors are small
		if err != nil && !errors.Is(err, unix.EINTR) {
			return false
		}
		if n > 0 {
			return true
		}
		select {
		case <-e.Stopped:
			return false
		default:
		}
	}
}

// Interrupt implements System.
func (e Linux) Interrupt(q *model.Request, child *os.Process) error {
	if q.Cause == model.CauseStopped {
		limit := jobenv.MaxFailuresSignal
		if q.TimedOut {
			limit = jobenv.TimeoutSignal
		}
		_ = e.signal(q, child, limit) // it only selects the message
	}
	return e.signal(q, child, syscall.SIGINT)
}

func (e Linux) signal(q *model.Request, child *os.Process, s syscall.Signal) error {
	switch {
	case child != nil:
		err := child.Signal(s)
		if errors.Is(err, os.ErrPermission) { // it belongs to the project's user
			return e.Projects.Signal(q.Project, child.Pid, s)
		}
		return err
	case q.Run == "":
		return model.Errorf("The process of this run is unknown.")
	}
	pid, err := e.processOf(q)
	if err != nil {
		return err
	}
	return e.Projects.Signal(q.Project, pid, s)
}

// processOf returns the process of a run that an earlier server started.
func (e Linux) processOf(q *model.Request) (int, error) {
	kind := "FLOCK"
	if e.History.Records().Started(q.Run) != nil { // an earlier server took that lock for the run
		kind = "POSIX"
	}
	return writerOf(e.History.Records().Path(q.Run), kind)
}

// HasProcess implements System.
func (e Linux) HasProcess(request int64) bool {
	all, err := filepath.Glob("/proc/[0-9]*")
	if err != nil || len(all) == 0 {
		return true
	}
	for _, dir := range all {
		if filepath.Base(dir) == strconv.Itoa(os.Getpid()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, "environ"))
		if errors.Is(err, fs.ErrPermission) { // of another user: its command line says whether it is a run
			line, err := os.ReadFile(filepath.Join(dir, "cmdline"))
			// ProtectProc hides that too. Then only the server's user counts: the run of another one has a record before it starts.
			var st unix.Stat_t
			hidden := errors.Is(err, fs.ErrPermission) && unix.Stat(dir, &st) == nil && int(st.Uid) == os.Geteuid()
			if hidden || bytes.Contains(line, []byte(e.Program)) {
				return true
			}
		}
		text = append([]byte{0}, text...)
		if bytes.Contains(text, fmt.Appendf(nil, "\x00VOLANT_REQUEST=%d\x00", request)) && bytes.Contains(text, []byte("\x00VOLANT_STATE_DIR="+e.Dir+"\x00")) {
			return true
		}
	}
	return false
}
