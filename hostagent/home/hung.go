package home

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/idle"
	"volant/hostagent/proc"
	"volant/internal/fileid"
	"volant/internal/filelock"
	"volant/internal/unixsock"
	"volant/stage"
)

// SocketName is the agent's local socket in its home. Through it `volant-agent bridge` passes the
// datagrams of a controller that comes through SSH.
const SocketName = "link"

const (
	// hungAfter is how long an agent may leave its local socket unanswered. One with running
	// sub-tasks gets hungBusyAfter more. Together they are less than other enrollments wait.
	hungAfter     = 5 * time.Second
	hungBusyAfter = 10 * time.Second
	sampleEvery   = 100 * time.Millisecond
)

// health is what an agent shows when it is asked over its local socket.
type health int

const (
	responsive health = iota
	slow              // no answer, but it waits for a processor or a disk
	hidden            // no answer, and /proc does not show why
	hung              // no answer, although it is not waiting for either
	noSocket          // its socket was removed or replaced
)

// recoverAgent kills the serving agent if it hangs, so that the caller starts another. The journal
// keeps that one from repeating a sub-task. restart reports that the agent has lost its socket or
// its program, and has to be replaced in the usual way, which lets its sub-tasks finish.
func (h Home) recoverAgent(ctx context.Context) (restart bool, err error) {
	s := h.Serving()
	if s == nil || h.Upgrade().Trial(s) != "" { // a trial that hangs must fail
		return false, nil
	}
	state := h.examine(ctx, s.PID, hungAfter)
	if state == hidden || (state == hung && h.runsSubTasks()) {
		_ = unix.Kill(s.PID, unix.SIGCONT) // an agent that was only stopped then loses no sub-task
		state = h.examine(ctx, s.PID, hungBusyAfter)
	}
	switch state {
	case noSocket:
		return h.holdsSockets(), nil
	case hung:
		return false, h.kill(ctx, s)
	case responsive, slow, hidden:
	}
	_, err = os.Stat(s.Exe)
	return s.Exe != "" && errors.Is(err, os.ErrNotExist), nil
}

// ownProgram returns the path and size of the running program. The size is 0 if it is unknown.
var ownProgram = sync.OnceValues(func() (path string, size int64) {
	path, _ = proc.Executable() // it fails only without /proc
	return path, fileid.Stat("/proc/self/exe").Size
})

// programIntact reports whether the file of the running program is still there in full. The agent
// keeps serving without it, but can start neither workers nor background jobs.
func programIntact() bool {
	path, size := ownProgram()
	return size == 0 || fileid.Stat(path).Size == size
}

// examine sends the agent an empty datagram, which every release answers by closing the connection.
func (h Home) examine(ctx context.Context, pid int, within time.Duration) health {
	c, err := unixsock.Dial(ctx, h.Path(SocketName))
	switch {
	case errors.Is(err, unix.ENOENT), errors.Is(err, unix.ECONNREFUSED):
		return noSocket
	case err == nil:
		defer c.Close()              //nolint:errcheck // the answer is all that counts
		_, _ = c.Write([]byte{0, 0}) // a failure shows when reading
	case !errors.Is(err, unix.EAGAIN): // that is a queue full of connections that it never accepted
		return responsive // nothing is known against it
	}

	samples, working := int(within/sampleEvery), 0
	for range samples {
		if c == nil {
			time.Sleep(sampleEvery)
		} else {
			_ = c.SetReadDeadline(time.Now().Add(sampleEvery))
			if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
				return responsive
			}
		}
		if strings.ContainsAny(threadStates(pid), "RD") {
			working++
		}
	}
	switch {
	case threadStates(pid) == "":
		return hidden
	case working > samples/10: // the timers of a deadlocked process still wake it now and then
		return slow
	}
	return hung
}

// threadStates returns the state of each thread of a process, as the letters of proc(5).
func threadStates(pid int) string {
	var states []byte
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid)) // the pattern is valid
	for _, file := range files {
		b, _ := os.ReadFile(file) // the thread may have ended
		if i := strings.LastIndex(string(b), ") "); i >= 0 && i+2 < len(b) {
			states = append(states, b[i+2])
		}
	}
	return string(states)
}

// runsSubTasks reports whether an agent of the home may be running a sub-task.
func (h Home) runsSubTasks() bool {
	f, err := os.OpenFile(h.Path(idle.BusyFile), os.O_RDWR, 0)
	if err != nil {
		return true
	}
	defer f.Close() //nolint:errcheck // it is only locked
	return filelock.TryLock(f) != nil
}

// holdsSockets reports whether a socket can be made in the home. Where none can, a new agent would
// have none either, and each login would replace it.
func (h Home) holdsSockets() bool {
	path := h.Path(SocketName + ".probe")
	l, err := unixsock.Listen(path)
	return err == nil && errors.Join(l.Close(), os.Remove(path)) == nil
}

// kill ends an agent that cannot end itself, and waits until its lock is free.
func (h Home) kill(ctx context.Context, s *Serving) error {
	if !stage.Alive(s.PID, s.Start) {
		return nil
	}
	if err := unix.Kill(s.PID, unix.SIGKILL); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("killing process %d, an agent that does not respond: %w", s.PID, err)
	}
	for end := time.Now().Add(lockWait); time.Now().Before(end) && ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		if now := h.Serving(); now == nil || now.PID != s.PID { // its unit may have started another
			return nil
		}
	}
	return fmt.Errorf("process %d, an agent that does not respond, cannot be killed", s.PID)
}
