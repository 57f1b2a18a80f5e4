package executor

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"volant/controller/engine/resume/journal"
	"volant/controller/link/lease"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/internal/panics"
	"volant/wire"
)

// Prepared is the command of a run. It holds no open file until Spawn.
type Prepared struct {
	Cmd   *exec.Cmd
	Files *osuser.Files
}

// Spawn starts the process of a claimed request.
func (e *Executor) Spawn(q *model.Request, p Prepared, fence *wire.Fence) error {
	cmd, files := p.Cmd, p.Files
	cmd.Env = append(cmd.Env, e.RequestEnviron(q)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	files.User.Prepare(cmd)
	if err := e.passLease(cmd, files, fence); err != nil {
		return errors.Join(err, files.Close())
	}
	run, err := e.passRecord(q, cmd, files)
	if err != nil {
		return errors.Join(err, files.Close())
	}
	wait, err := e.Start(cmd, files)
	if err != nil {
		if run != "" {
			err = errors.Join(err, e.History.Records().Discard(run))
		}
		return err
	}
	e.Processes.Update(q, func(l *Process) { l.Child, l.Started = cmd.Process, e.Now() })
	key := &model.Request{ID: q.ID}
	go panics.Log(e.Log, func() { // ends with the process, which the server does not wait for
		err := wait()
		code := cmd.ProcessState.ExitCode()
		e.Processes.Update(key, func(l *Process) { l.MayHaveFinished = code >= 0 && code != interruptedCode })
		e.MarkExited(key, err)
	})
	return nil
}

// passLease gives a run the lease under which its request was claimed.
func (e *Executor) passLease(cmd *exec.Cmd, files *osuser.Files, fence *wire.Fence) error {
	f, err := e.Cluster.OpenLease()
	if f == nil || err != nil {
		return err
	}
	text, err := json.Marshal(lease.Grant{File: files.AddFile(f), Fence: *fence})
	cmd.Env = append(cmd.Env, lease.Variable+"="+string(text))
	return err
}

// passRecord creates the record for a run of another operating system user, who cannot reach the
// server's records. It returns the ID of the run, or "" for a run that creates its own.
func (e *Executor) passRecord(q *model.Request, cmd *exec.Cmd, files *osuser.Files) (id string, err error) {
	if files.User == nil {
		return "", nil
	}
	for range 100 { // runs that start at the same time need different IDs
		begun := time.Now()
		id = journal.Name(begun, journal.RunID(begun), q.ID)
		var f *os.File
		f, err = e.History.Records().Begin(id, record.Started{Job: q.FullName(), Request: q.ID, User: q.Initiator(), Begun: begun})
		if errors.Is(err, fs.ErrExist) {
			continue
		}
		if err != nil {
			return "", err
		}
		cmd.Env = append(cmd.Env, record.FileVariable+"="+strconv.Itoa(files.AddFile(f)), record.BegunVariable+"="+begun.Format(time.RFC3339Nano))
		return id, nil
	}
	return "", err
}
