package executor

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/controller/server/model"
)

// local is what only this server knows about an open request.
type local struct {
	yielding    time.Time      // since when it is left to a server with less load
	listing     bool           // its hosts are being listed
	fresh       *model.Listing // one that this server has made since the last pass
	child       *os.Process    // while a process that this server started is alive
	started     time.Time      // of the child, by the monotonic clock
	adopted     bool           // an earlier server started the process, and this one waits for it
	interrupted time.Time
	exited      time.Time
	status      string // of a child that failed
	// mayHaveFinished is set if a record without an end does not show that the run was cut short:
	// the child exited by itself, or the disk was full while an adopted process ran.
	mayHaveFinished bool

	planRun, planRelease string // the run that made its plan, and the release of that run

	pipeline    *model.Pipeline // as last read; it is never modified
	stopWork    func()          // while inBackground works for it
	workVersion int64
	awaited     map[int64]time.Time // since when the records of its stages are incomplete here, by request
}

// interruptedCode is the exit code of a run that was interrupted or lost its lease.
const interruptedCode = 99

func (e *Executor) localOf(q *model.Request) local {
	e.mu.Lock()
	defer e.mu.Unlock()
	if l := e.local[q.ID]; l != nil {
		return *l
	}
	return local{}
}

// update changes the local state of a request under the lock.
func (e *Executor) update(q *model.Request, change func(*local)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.local[q.ID] == nil {
		e.local[q.ID] = &local{}
	}
	change(e.local[q.ID])
}

// forgetClosed drops the local state of all requests but the open ones and those with a live child.
func (e *Executor) forgetClosed(open []*model.Request) {
	keep := make(map[int64]bool, len(open))
	for _, q := range open {
		keep[q.ID] = true
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.local, func(id int64, l *local) bool {
		if !keep[id] && l.stopWork != nil {
			l.stopWork()
		}
		return !keep[id] && l.child == nil
	})
}

// exited records that the process of a request is gone.
func (e *Executor) exited(q *model.Request, status error) {
	e.update(q, func(l *local) {
		if l.child, l.exited = nil, time.Now(); status != nil {
			l.status = status.Error()
		}
	})
	signal(e.wakeups)
	time.AfterFunc(exitWithin, func() { signal(e.wakeups) })
}

// adoptOnce starts to wait for a process that an earlier server started.
func (e *Executor) adoptOnce(q *model.Request) {
	e.update(q, func(l *local) {
		if !l.adopted && l.exited.IsZero() {
			l.adopted = true
			run := &model.Request{ID: q.ID, Run: q.Run}
			e.work.Go(func() { e.adopt(run) }) // ends with the process, or with Run
		}
	})
}

// adopt waits for the exit of a process that is not a child. If that fails, the record shows the end.
func (e *Executor) adopt(q *model.Request) {
	pid, err := e.processOf(q)
	if err != nil {
		return
	}
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return
	}
	defer unix.Close(fd) //nolint:errcheck // nothing was written
	for {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(time.Second/time.Millisecond)) //nolint:gosec // file descriptors are small
		if err != nil && !errors.Is(err, unix.EINTR) {
			return
		}
		if n > 0 {
			e.exited(q, nil)
			return
		}
		select {
		case <-e.done:
			return
		default:
		}
	}
}

// interrupt does what Ctrl-C does on a terminal. child is nil for an adopted run.
func (e *Executor) interrupt(q *model.Request, child *os.Process) error {
	switch {
	case child != nil:
		err := child.Signal(os.Interrupt)
		if errors.Is(err, os.ErrPermission) { // it belongs to the project's user
			return e.Projects.Signal(q.Project, child.Pid, syscall.SIGINT)
		}
		return err
	case q.Run == "":
		return userError("The process of this run is unknown.")
	}
	pid, err := e.processOf(q)
	if err != nil {
		return err
	}
	return e.Projects.Signal(q.Project, pid, syscall.SIGINT)
}

// processOf returns the process of a run that an earlier server started.
func (e *Executor) processOf(q *model.Request) (int, error) {
	kind := "FLOCK"
	if e.History.Records().Started(q.Run) != nil { // an earlier server took that lock for the run
		kind = "POSIX"
	}
	return writerOf(e.History.Records().Path(q.Run), kind)
}

// hasProcess tells whether a process works for a request, or might.
func (e *Executor) hasProcess(request int64) bool {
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
			line, _ := os.ReadFile(filepath.Join(dir, "cmdline")) // else it has ended
			if bytes.Contains(line, []byte(e.Program)) {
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

// hasRecord tells whether a run has left a record that the index may not have yet.
func (e *Executor) hasRecord(q *model.Request) bool {
	ids, err := e.History.Records().IDs()
	if err != nil {
		return true
	}
	for _, id := range ids { // the latest first
		s, err := e.History.Records().Summary(id)
		if err != nil {
			continue // it may be half a line: its process would have been found
		}
		if s.Request == q.ID && e.History.Records().From(id) == "" {
			return true
		}
		if s.Begun.Before(q.Started.Add(-startWithin)) {
			return false
		}
	}
	return false
}
