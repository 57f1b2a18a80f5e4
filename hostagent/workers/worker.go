package workers

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"os/user"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/hostagent/home"
	"volant/hostagent/idle"
	"volant/hostagent/subtask"
	"volant/wire"
	"volant/wire/frame"
)

// Run is the worker's side: it sends a Worker message to w and then runs one sub-task at a
// time, as this process's user, until r ends. A running sub-task is finished first. Without
// a sub-task, idle.Signal also ends the worker. So does a change of sudo's rules. agent is the
// home of root's agent if that started the worker, else empty. agentUID is empty without an agent.
func Run(ctx context.Context, agent home.Home, agentUID string, runner subtask.Runner, log *slog.Logger, r io.Reader, w io.Writer) error {
	startDir, _ := os.Getwd()
	login, rulesChanged := home.CurrentLogin(), watchHiddenRules()
	_ = os.Chdir("/") // sub-tasks start in the directory of the login; an idle worker must not keep it from being unmounted
	dirs, err := home.NewWorkerDirs(agent)
	if err != nil {
		return err
	}
	dismissed := false
	defer func() {
		dirs.Release()
		if dismissed {
			_ = frame.NewWriter(w).Send(&wire.Goodbye{}) // see Pool.dismiss
		}
	}()
	current := func() home.Login {
		l := login
		l.Cwd = home.WorkingDir(startDir, l.Home) // the directories or their modes may have changed
		return l
	}
	x, err := subtask.NewExecutor(subtask.Config{
		Become: true, Runner: runner, CacheDir: dirs.Cache, StagingDir: dirs.Staging,
		UndoDir: home.WorkerUndo(agent), UndoLogin: agentUID, Login: current, Log: log,
	})
	if err != nil {
		return err
	}
	defer x.Close() //nolint:errcheck // what is left is removed by the next worker
	in := &workerInput{r: frame.NewReader(bufio.NewReaderSize(r, 64<<10)), ch: make(chan wire.Message), release: x.ReleaseUndo}
	in.pipe, _ = r.(syscall.Conn)
	t := subtask.NewConversation(in.next, frame.NewWriter(w))
	hello := &wire.Worker{Version: wire.Version, UID: int64(uint32(os.Getuid())), PID: int64(os.Getpid()), Session: sessionDigest(login)}
	if u, err := user.Current(); err == nil {
		hello.User = u.Username
	}
	if err := t.Send(hello); err != nil {
		return fmt.Errorf("saying hello: %w", err)
	}
	go in.read() // ends with r; the process ends then too
	leave := make(chan os.Signal, 1)
	signal.Notify(leave, idle.Signal)
	defer signal.Stop(leave)
	for {
		var m wire.Message
		var ok bool
		select {
		case <-leave:
			return t.Send(&wire.Goodbye{}) // the agent gives a sub-task that is on its way to another worker
		case m, ok = <-in.ch:
		}
		if !ok {
			err := in.failure()
			if dismissed = errors.Is(err, io.EOF); dismissed {
				return nil
			}
			return err
		}
		task, ok := m.(*wire.Task)
		if !ok {
			continue // belongs to a sub-task that ended early
		}
		if rulesChanged() {
			return t.Send(&wire.Goodbye{}) // the agent asks sudo for another worker
		}
		if err := runTask(ctx, x, in, t, task); err != nil {
			return err
		}
		if x.Blocked() {
			return t.Send(&wire.Goodbye{}) // the blocked system call ends with this process
		}
	}
}

func runTask(ctx context.Context, x *subtask.Executor, in *workerInput, t *subtask.Conversation, task *wire.Task) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	in.current(task.ID, cancel)
	defer in.current(wire.TaskID{}, nil)
	defer t.EndContent()
	out := x.Execute(ctx, t, task, subtask.Hooks{
		Started: func() error { return nil },
		Forked:  func(group int) { _ = t.Send(&wire.Started{Group: int64(group)}) },
	})
	body, err := frame.Marshal(out)
	if err == nil && len(body) > wire.MaxResult {
		err = errors.New("the result is too large")
	}
	if err != nil {
		if body, err = frame.Marshal(subtask.TooLarge(out, err)); err != nil {
			return err
		}
	}
	if err := t.PutResult(body, false); err != nil {
		return err
	}
	return t.Flush()
}

// workerInput passes messages to the running sub-task, and acts on Cancel.
type workerInput struct {
	r       *frame.Reader
	ch      chan wire.Message
	release func()       // acts on Goodbye
	pipe    syscall.Conn // what r reads; nil if that is no file

	mu     sync.Mutex // guards what follows
	id     wire.TaskID
	cancel context.CancelCauseFunc
	err    error
}

func (in *workerInput) current(id wire.TaskID, cancel context.CancelCauseFunc) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.id, in.cancel = id, cancel
}

func (in *workerInput) read() {
	defer close(in.ch)
	for {
		m, err := in.r.Read()
		var unknown *frame.UnknownError
		switch {
		case errors.As(err, &unknown):
			continue
		case err != nil:
			in.mu.Lock()
			in.err = err
			in.mu.Unlock()
			return
		}
		if _, ok := m.(*wire.Goodbye); ok {
			go in.release() // ends when the disk has the undo data
			continue
		}
		if c, ok := m.(*wire.Cancel); ok {
			in.mu.Lock()
			if in.cancel != nil && in.id == c.ID {
				in.cancel(subtask.ErrCancelled)
			}
			in.mu.Unlock()
			continue
		}
		if blob, ok := m.(*wire.Blob); ok && blob.Size > widePipe {
			in.widen()
		}
		in.ch <- m
	}
}

// widePipe is the capacity of the worker's input for large files. With the usual 64 KiB, the agent
// and the worker would wait for each other at every piece.
const widePipe = 1 << 20

// widen enlarges the pipe. If the system refuses, files take longer.
func (in *workerInput) widen() {
	if in.pipe == nil {
		return
	}
	if raw, err := in.pipe.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, widePipe) })
	}
}

func (in *workerInput) next() (wire.Message, error) {
	if m, ok := <-in.ch; ok {
		return m, nil
	}
	return nil, in.failure()
}

func (in *workerInput) failure() error {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.err
}
