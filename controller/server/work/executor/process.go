// Package executor builds the commands of runs, and starts, adopts and stops their processes.
//
// A run is an ordinary `volant playbook` in a session of its own, so it outlives a restart of the
// server. The next server finds it by its record, which the run keeps locked until it ends.
//
// Variables, keys and passwords reach a run as files in memory (see package osuser). Package
// dispatch decides when a run starts or stops, and projects provides its files and environment. A
// simulation can replace the processes through [System].
package executor

import (
	"context"
	"errors"
	"os"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/work/core"
)

// Executor is safe for concurrent use.
type Executor struct {
	*core.Env
	System
	Processes core.Local[Process]
	// RefreshEnrolled is optional. It returns once the files behind volant.enrolled of a project
	// have all changes that were committed before the call.
	RefreshEnrolled func(ctx context.Context, project string) error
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
		l.Child, l.Exited = nil, time.Now()
		if status != nil {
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
			e.Work.Go(func() { // ends with the process, or with Run
				if e.Await(run) {
					e.MarkExited(run, nil)
				}
			})
		}
	})
}

// HasRecord reports whether a run has left a record that the index may not have yet.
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

// ErrDoubleClick reports an interrupt that InterruptOnce has ignored.
var ErrDoubleClick = errors.New("the run has just been interrupted")

// InterruptOnce ignores a double click: a second interrupt would leave hosts in the middle of a task.
func (e *Executor) InterruptOnce(q *model.Request) (err error) {
	e.Processes.Update(q, func(l *Process) {
		if e.Now().Sub(l.Interrupted).Abs() < core.DoubleClickWithin {
			err = ErrDoubleClick
		} else if err = e.Interrupt(q, l.Child); err == nil {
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
