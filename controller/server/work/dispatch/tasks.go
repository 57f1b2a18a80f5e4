package dispatch

import (
	"context"
	"errors"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/executor"
	"volant/internal/panics"
)

// The loop only decides. Whatever runs a program, reads a record or walks a directory is a task. Each
// pass names the tasks that it still wants, and the others are canceled when it ends.

// taskKind is what a task does. A request has at most one task of each kind.
type taskKind int

const (
	taskPlan taskKind = iota
	taskList
	taskReach
	taskPrepare
	taskFinish
	taskVoid
)

// maxTasks is how many tasks of one kind a project may have at a time. Slots bound those that prepare runs.
const maxTasks = executor.MaxListings

// errLater ends a task that can do nothing yet. It is tried again, and is not a failure.
var errLater = errors.New("not yet")

type taskKey struct {
	request int64
	kind    taskKind
}

type task struct {
	project string
	started time.Time
	cancel  context.CancelFunc
	done    chan struct{} // closed once result, err and at are set
	result  any
	err     error
	at      time.Time // when it has ended

	ended, wanted, canceled bool
	retry                   time.Time // set if it has ended with an error
	failure                 error     // of the last attempt that has ended
}

// tasks belongs to the goroutine of the loop.
type tasks map[taskKey]*task

// collect notes which tasks have ended. A pass calls it before it reads the requests, so that it sees
// what those tasks have stored.
func (ts tasks) collect() {
	for key, t := range ts {
		t.wanted = false
		if t.ended || !closed(t.done) {
			continue
		}

		t.ended = true
		t.failure = nil
		switch {
		case t.canceled:
			delete(ts, key)
		case errors.Is(t.err, store.ErrRequestChanged):
			t.retry = time.Now().Add(yieldFor / 2)
		case t.err != nil:
			t.retry = time.Now().Add(core.PollInterval)
			t.failure = core.Ignore(t.err, errLater)
		}
	}
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// sweep ends a pass. It returns the time until the next retry, or 0, and the failures of the wanted tasks.
func (ts tasks) sweep() (next time.Duration, failures error) {
	for key, t := range ts {
		switch {
		case t.wanted:
			failures = errors.Join(failures, core.OfRequest(key.request, t.failure))
			if !t.retry.IsZero() {
				next = sooner(next, max(time.Millisecond, time.Until(t.retry)))
			}
		case t.ended:
			delete(ts, key)
		case key.kind != taskFinish: // which still writes the audit log after it has closed its request
			t.canceled = true
			t.cancel()
		}
	}
	return next, failures
}

// sooner returns the shorter of two delays, of which 0 means never.
func sooner(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}

// keep keeps a task, or its result, for the next pass.
func (ts tasks) keep(q *model.Request, kind taskKind) {
	if t := ts[taskKey{q.ID, kind}]; t != nil {
		t.wanted = true
	}
}

// resultOf returns the result of a task that has succeeded, or nil.
func resultOf[T any](ts tasks, q *model.Request, kind taskKind) (result *T) {
	if t := ts[taskKey{q.ID, kind}]; t != nil && t.ended && t.err == nil {
		result, _ = t.result.(*T)
	}
	return result
}

// background starts a task on a copy of a request, unless it is in progress, its last attempt has just
// failed, or the project has too many. It returns the error of an attempt that awaits its retry.
// The end of a task starts a pass, so work that has changed nothing must return a result or an error.
func (dq *Queue) background(ctx context.Context, request *model.Request, kind taskKind, work func(context.Context, *model.Request) (any, error)) error {
	q := *request
	key := taskKey{request.ID, kind}
	t := &task{project: q.Project, started: time.Now(), done: make(chan struct{}), wanted: true}
	if last := dq.tasks[key]; last != nil {
		last.wanted = true
		t.failure = last.failure
		if !last.ended {
			return nil
		}
		if time.Now().Before(last.retry) {
			return last.err
		}
		last.retry = time.Time{}
	}

	busy := 0
	for k, other := range dq.tasks {
		if k.kind == kind && other.project == q.Project && !other.ended {
			busy++
		}
	}
	if busy >= maxTasks && kind != taskPrepare {
		return nil
	}

	ctx, t.cancel = context.WithCancel(ctx)
	dq.tasks[key] = t
	dq.Work.Go(func() { // ends with ctx
		defer t.cancel()
		t.err = panics.Catch(func() (err error) {
			t.result, err = work(ctx, &q)
			return err
		})
		t.at = time.Now()
		close(t.done)
		dq.Wake()
	})
	return nil
}

// inBackground is background for work without a result. sweep reports its failure.
func (dq *Queue) inBackground(ctx context.Context, q *model.Request, kind taskKind, work func(context.Context, *model.Request) error) {
	_ = dq.background(ctx, q, kind, func(ctx context.Context, q *model.Request) (any, error) { return nil, work(ctx, q) })
}
