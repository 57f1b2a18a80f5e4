// Package executor builds the commands of runs, and starts, adopts and stops their processes.
//
// A run is an ordinary `volant playbook` in a session of its own, so it outlives a restart of the
// server. The next server finds it by its record, which the run keeps locked until it ends.
package executor

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/controller/server/core"
	"volant/controller/server/model"
)

// Executor is safe for concurrent use.
type Executor struct {
	*core.Env
	Processes core.Local[Process]
}

// Process is what this server knows about the process of an open request.
type Process struct {
	Child       *os.Process // while a process that this server started is alive
	Started     time.Time   // of the child, by the monotonic clock
	Adopted     bool        // an earlier server started the process, and this one waits for it
	Interrupted time.Time
	Exited      time.Time
	Status      string // of a child that failed
	// MayHaveFinished is set if a record without an end does not show that the run was cut short:
	// the child exited by itself, or the disk was full while an adopted process ran.
	MayHaveFinished bool
}

// interruptedCode is the exit code of a run that was interrupted or lost its lease.
const interruptedCode = 99

// MarkExited records that the process of a request is gone.
func (e *Executor) MarkExited(q *model.Request, status error) {
	e.Processes.Update(q, func(l *Process) {
		if l.Child, l.Exited = nil, time.Now(); status != nil {
			l.Status = status.Error()
		}
	})
	e.Wake()
	time.AfterFunc(ExitWithin, func() { e.Wake() })
}

// AdoptOnce starts to wait for a process that an earlier server started.
func (e *Executor) AdoptOnce(q *model.Request) {
	e.Processes.Update(q, func(l *Process) {
		if !l.Adopted && l.Exited.IsZero() {
			l.Adopted = true
			run := &model.Request{ID: q.ID, Run: q.Run}
			e.Work.Go(func() { e.adopt(run) }) // ends with the process, or with Run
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
			e.MarkExited(q, nil)
			return
		}
		select {
		case <-e.Work.Stopped:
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
		return model.Errorf("The process of this run is unknown.")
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

// HasProcess tells whether a process works for a request, or might.
func (e *Executor) HasProcess(request int64) bool {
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

// HasRecord tells whether a run has left a record that the index may not have yet.
func (e *Executor) HasRecord(q *model.Request) bool {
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
		if s.Begun.Before(q.Started.Add(-StartWithin)) {
			return false
		}
	}
	return false
}

var ErrDoubleClick = errors.New("the run has just been interrupted")

// InterruptOnce ignores a double click: a second interrupt would leave hosts in the middle of a task.
func (e *Executor) InterruptOnce(q *model.Request) (err error) {
	e.Processes.Update(q, func(l *Process) {
		if e.Now().Sub(l.Interrupted).Abs() < core.DoubleClickWithin {
			err = ErrDoubleClick
		} else if err = e.interrupt(q, l.Child); err == nil {
			l.Interrupted = e.Now()
		}
	})
	return err
}

const (
	// StartWithin is how long after its start a run may have no record.
	StartWithin = time.Minute
	// ExitWithin is how long after the exit of a process its record may appear.
	ExitWithin = 3 * time.Second
)
