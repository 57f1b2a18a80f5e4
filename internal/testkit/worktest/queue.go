package worktest

import (
	"context"
	"testing"
	"time"

	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/executor"
)

// SettleQueue makes passes of the queue until one leaves no task in progress. Tasks that await a
// retry get it at once.
func (e *Server) SettleQueue(ctx context.Context) error {
	e.retryTasks()
	for {
		if err := e.postponeExits(ctx); err != nil {
			return err
		}
		_, err := queuePass(e.Queue, ctx)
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
	_, err := queueClaim(e.Queue, t.Context(), q, q.RunSpec, nil)
	Must(t, core.Ignore(err, store.ErrRequestChanged))
	return err == nil
}
