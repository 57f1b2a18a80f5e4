package daemon

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"volant/hostagent/dedup"
	"volant/hostagent/lockout"
	"volant/hostagent/overlap"
	"volant/hostagent/subtask"
	"volant/hostagent/workers"
	"volant/internal/procs"
	"volant/wire"
	"volant/wire/frame"
)

// sessionIdle is how long a session without link and sub-tasks lives. Its workers end with
// it.
const sessionIdle = 15 * time.Minute

// sessionKey names a session: controller key and run.
type sessionKey struct {
	controller string // raw bytes of the key; empty for a local session
	run        wire.RunID
}

func (k sessionKey) String() string {
	return hex.EncodeToString([]byte(k.controller)) + "-" + k.run.String()
}

// agentSession is one run of one controller. It outlives its link: sub-tasks go on, and
// their results wait in the journal.
type agentSession struct {
	key    sessionKey
	agent  *Agent
	exec   *subtask.Executor
	log    *slog.Logger
	ctx    context.Context // ends with the session; sub-tasks run under it
	cancel context.CancelCauseFunc

	journal *dedup.Journal
	client  workers.Client
	fence   *wire.Fence  // nil: the run has no lease
	fenced  atomic.Bool  // that lease has expired
	overlap *overlap.Run // nil: the run has no job
	edits   editLocks

	mu             sync.Mutex // guards what follows
	link           *link
	jobs           map[wire.TaskID]*job
	cancelledEarly map[wire.TaskID]bool // canceled before the agent got them
	idle           *time.Timer
	closed         bool
}

// job is a sub-task that runs in this process.
type job struct {
	done         chan struct{} // closed when its outcome is in the journal
	cancel       context.CancelCauseFunc
	releaseProcs func() // undoes procs.All; nil for a sub-task that began alone

	module    string
	onlyReads bool
	scope     *wire.UndoScope // nil: it keeps no undo data
	group     atomic.Int64    // the latest process group
}

func (a *Agent) newSession(key sessionKey, sessKey []byte) (*agentSession, error) {
	s := &agentSession{key: key, agent: a, log: a.log.With("run", key.run.String()), jobs: map[wire.TaskID]*job{}, cancelledEarly: map[wire.TaskID]bool{}}
	path := ""
	if a.cfg.JournalDir != "" {
		path = filepath.Join(a.cfg.JournalDir, key.String()+dedup.Suffix)
	}
	var err error
	if s.journal, err = dedup.Open(path, sessKey); err != nil {
		return nil, err
	}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	s.exec = a.exec.ForSession(key.String(), s.log)
	return s, nil
}

// attach makes l the session's link and closes the one it had.
func (s *agentSession) attach(l *link) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errors.New("the session just ended")
	}
	if s.link != nil {
		s.link.closeReplaced()
	}
	s.link = l
	if s.idle != nil {
		s.idle.Stop()
		s.idle = nil
	}
	return nil
}

// detach is called when l's connection has ended.
func (s *agentSession) detach(l *link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.link == l {
		s.link = nil
	}
	s.armIdle()
}

// armIdle starts the timer that ends an unused session. The caller holds mu.
func (s *agentSession) armIdle() {
	if s.link != nil || len(s.jobs) > 0 || s.closed || s.idle != nil {
		return
	}
	s.idle = time.AfterFunc(sessionIdle, func() {
		s.mu.Lock()
		use := s.link != nil || len(s.jobs) > 0
		s.mu.Unlock()
		if !use {
			s.agent.end(s, false)
		}
	})
}

// close ends the session's workers and sub-tasks. After Goodbye the sub-tasks count as
// canceled and the journal is deleted, as nobody will ask for results. Otherwise the
// sub-tasks count as lost.
func (s *agentSession) close(goodbye bool) {
	s.mu.Lock()
	s.closed = true
	if s.idle != nil {
		s.idle.Stop()
	}
	jobs := make([]*job, 0, len(s.jobs))
	for _, j := range s.jobs {
		jobs = append(jobs, j)
	}
	s.mu.Unlock()
	why := subtask.ErrLost
	if goodbye {
		why = subtask.ErrCancelled
		stopAll(jobs)
	}
	s.cancel(why)
	for _, j := range jobs {
		<-j.done
	}
	s.agent.workers.CloseSession(s.key.String())
	s.journal.Close(goodbye)
	if err := s.overlap.Close(); err != nil {
		s.log.Warn("The job's next run may not wait for a task of this one", "err", err)
	}
	go s.exec.ReleaseUndo() // ends when the disk has the undo data
}

// errSeenBefore refuses a sub-task whose ID was already received: it must not run again.
var errSeenBefore = errors.New("duplicate sub-task ID")

// start makes the job of a sub-task.
func (s *agentSession) start(task *wire.Task) (*job, context.Context, error) {
	id := task.ID
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, nil, errors.New("the session just ended")
	}
	if s.jobs[id] != nil {
		return nil, nil, errSeenBefore
	}
	if s.cancelledEarly[id] {
		return nil, nil, subtask.ErrCancelled
	}
	ctx, cancel := context.WithCancelCause(s.ctx)
	j := &job{done: make(chan struct{}), cancel: cancel, module: task.Module, scope: task.Undo}
	j.onlyReads = task.Check || task.Mode != wire.ModeRun
	s.jobs[id] = j
	s.agent.busy.add(1)
	if s.agent.running.Add(1) > 1 {
		j.releaseProcs = procs.All()
	}
	return j, ctx, nil
}

func (s *agentSession) finished(id wire.TaskID, j *job) {
	j.cancel(nil)
	close(j.done)
	s.agent.running.Add(-1)
	s.agent.busy.add(-1)
	if j.releaseProcs != nil {
		j.releaseProcs()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.jobs, id)
	s.armIdle()
}

// run runs one sub-task and writes its outcome to the journal. It returns the encoded
// outcome, and whether nothing was changed on the host. watch is the context of the
// slot: if the controller resets the slot, the sub-task is canceled.
func (s *agentSession) run(t *subtask.Conversation, task *wire.Task, sshConnection string, watch context.Context) (body []byte, readOnly bool, err error) {
	j, ctx, err := s.start(task)
	if err != nil {
		return nil, false, err
	}
	defer s.finished(task.ID, j)
	defer t.EndContent()
	stop := context.AfterFunc(watch, func() {
		if isReset(context.Cause(watch)) {
			j.stop()
		}
	})
	defer stop()

	noted, refusal := s.enter(task)
	if refusal != nil {
		body, err = frame.Marshal(refusal)
		return body, false, err
	}
	defer noted.End()

	known := false
	h := subtask.Hooks{
		Worker: noted.Worker,
		Started: func() error {
			var err error
			if known, err = s.journal.Begin(task.ID); known {
				return errSeenBefore
			}
			return err
		},
		Forked: func(group int) {
			j.group.Store(int64(group))
			s.journal.Forked(task.ID, group)
			if task.Polled {
				noted.Job(task.JobID, group)
			} else {
				noted.Program(group)
			}
		},
	}
	out, body := s.execute(ctx, t, task, sshConnection, h)
	if known {
		return nil, false, errSeenBefore
	}
	if out.Fault != nil && out.Fault.Code == wire.FaultWithdrawn {
		s.journal.Withdraw(task.ID)
		return nil, false, subtask.ErrWithdrawn
	}
	readOnly = out.Fault == nil && out.ReadOnly
	if body, err = s.encode(out, body); err != nil {
		out = subtask.Fault(wire.FaultInternal, true, fmt.Errorf("encoding the result: %w", err))
		if body, err = frame.Marshal(out); err != nil {
			return nil, false, err
		}
	}
	s.journal.Finish(task.ID, body)
	return body, readOnly, nil
}

// execute runs a sub-task as the user that it asks for. body is the outcome as the worker
// encoded it, nil where none did; out then lacks the result.
func (s *agentSession) execute(ctx context.Context, t *subtask.Conversation, task *wire.Task, sshConnection string, h subtask.Hooks) (out *wire.Outcome, body []byte) {
	if task.Module == wire.WatchModule {
		return s.agent.register(ctx, t, task, h), nil
	}
	s.agent.refreshLogin(ctx, s.client.Session, task)
	if task.Module == wire.LockoutModule {
		return s.agent.lockout(ctx, t, task, h), nil
	}
	unlock, err := s.edits.lock(ctx, task)
	if err != nil {
		return notStarted(ctx), nil
	}
	defer unlock()
	refusal, waited := awaitOtherRuns(ctx, task)
	if refusal != nil {
		return refusal, nil
	}
	if subtask.StopsRun(task) {
		if err := s.agent.stopRun(ctx, task.UndoRequest); err != nil {
			return subtask.Fault(wire.FaultInternal, false, err), nil
		}
	}
	defer func() { out, body = withGuards(task, out, body, waited) }()
	if task.Undo != nil && task.Undo.Guard != "" && task.Mode == wire.ModeRun {
		end := lockout.NoteTask(task)
		defer func() { end(decoded(out, body)) }()
	}
	defer s.agent.yield(ctx, s.client.Session, task)()
	if task.Become != nil {
		return s.agent.workers.Execute(ctx, s.client, t, task, h)
	}
	task.Environment = withConnection(task.Environment, s.agent.shell.Login().Environ, sshConnection)
	out = s.exec.Execute(ctx, t, task, h)
	s.agent.workers.Ran(out)
	return out, nil
}

// notStarted returns the outcome of a sub-task whose context ended while it waited to start.
func notStarted(ctx context.Context) *wire.Outcome {
	if errors.Is(context.Cause(ctx), subtask.ErrCancelled) {
		return subtask.Fault(wire.FaultCancelled, false, subtask.ErrCancelled)
	}
	return subtask.Fault(wire.FaultWithdrawn, false, subtask.ErrWithdrawn)
}

// encode returns out encoded. body is that encoding where it exists already. An outcome
// above max_result becomes a fault.
func (s *agentSession) encode(out *wire.Outcome, body []byte) (_ []byte, err error) {
	if body == nil {
		if body, err = frame.Marshal(out); err != nil {
			return nil, err
		}
	}
	limit := s.agent.maxResult(s)
	if uint64(len(body)) > limit {
		out = subtask.TooLarge(out, fmt.Errorf("the result has %d bytes, more than max_result (%d) allows", len(body), limit))
		return frame.Marshal(out)
	}
	return body, nil
}

// await returns the encoded outcome of a sub-task that was received earlier, and waits while it runs.
func (s *agentSession) await(ctx context.Context, id wire.TaskID) ([]byte, error) {
	for {
		s.mu.Lock()
		j := s.jobs[id]
		s.mu.Unlock()
		if j != nil {
			select {
			case <-j.done:
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
		}
		switch s.journal.State(id) {
		case wire.StateDone:
			return s.journal.Result(id)
		case wire.StateRunning: // in an agent that was replaced, or in processes that outlived their agent
			select {
			case <-time.After(orphanInterval):
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
		case wire.StateUnknown:
			return nil, subtask.ErrWithdrawn
		default:
			return nil, subtask.ErrLost
		}
	}
}

// orphanInterval is how often the journal is asked for a sub-task that another agent
// process started.
const orphanInterval = 250 * time.Millisecond

// Bounds of cancelledEarly: how many ids, and how long a host's name may be in one. No
// sub-task has a longer name.
const (
	maxCancelledEarly = 4096
	maxCancelledName  = 1024
)

// cancelTask cancels a sub-task and returns when it has ended. One that has not arrived yet
// will not start.
func (s *agentSession) cancelTask(id wire.TaskID) {
	s.mu.Lock()
	j := s.jobs[id]
	if j == nil && len(id.Host) <= maxCancelledName {
		if len(s.cancelledEarly) >= maxCancelledEarly {
			clear(s.cancelledEarly)
		}
		s.cancelledEarly[id] = true
	}
	s.mu.Unlock()
	if j != nil {
		j.stop()
		<-j.done
	}
}

// state is the state that Collect asks for.
func (s *agentSession) state(id wire.TaskID) wire.TaskState {
	s.mu.Lock()
	running := s.jobs[id] != nil
	s.mu.Unlock()
	if running {
		return wire.StateRunning
	}
	st := s.journal.State(id)
	if st == wire.StateDone {
		if _, err := s.journal.Result(id); err != nil {
			s.log.Warn("Cannot read a result from the journal", "task", id.String(), "err", err)
			return wire.StateLost
		}
	}
	return st
}
