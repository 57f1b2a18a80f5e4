package worktest

import (
	"context"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/executor"
)

// SettleQueue makes passes of the queue until one leaves no task in progress. Tasks that await a
// retry get it at once.
func (e *Server) SettleQueue(ctx context.Context) error {
	e.Queue.StepperForTests().RetryTasks()
	for {
		if err := e.postponeExits(ctx); err != nil {
			return err
		}
		err := e.Queue.StepperForTests().Pass(ctx)
		if !e.AwaitTasks() {
			return err
		}
	}
}

// postponeExits gives tests on PostgreSQL, which run in real time, as long as they need to write
// the record of a process that has exited.
func (e *Server) postponeExits(ctx context.Context) error {
	if !e.DB.Shared() {
		return nil
	}

	running, err := e.DB.RunningRequests(ctx)
	for _, q := range running {
		if !e.Executor.Processes.Get(q).Exited.IsZero() {
			e.Executor.Processes.Update(q, func(p *executor.Process) { p.Exited = time.Now() })
		}
	}
	return err
}

// Claim claims a request without starting its process, and reports whether it has succeeded.
func (e *Server) Claim(t *testing.T, id int64) bool {
	t.Helper()
	q := e.StateOf(t, id)
	err := e.Queue.StepperForTests().Claim(t.Context(), q)
	Must(t, core.Ignore(err, store.ErrRequestChanged))
	return err == nil
}

// Launch admits a request and starts its process, whatever it would have to wait for.
func (e *Server) Launch(ctx context.Context, q *model.Request) error {
	return e.Queue.StepperForTests().Launch(ctx, q)
}

// Finish closes a running request, as the queue does when its run has ended in this way.
func (e *Server) Finish(ctx context.Context, q *model.Request, run *store.RequestRun) error {
	return e.Queue.StepperForTests().Finish(ctx, q, run)
}

// AwaitTasks waits for the queue's tasks in progress, and reports whether there were any.
func (e *Server) AwaitTasks() bool { return e.Queue.StepperForTests().AwaitTasks() }
