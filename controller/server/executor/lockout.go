package executor

import (
	"context"
	"errors"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

// mayLockOut reports whether a request can end with a hold. The next run of its job must wait for that.
func mayLockOut(q *model.Request) bool {
	return q.Definition != nil && q.Definition.RevertOnLockout > 0 && obeysHolds(q.Options)
}

// lockoutHold returns the function that holds the job of a finished request on the hosts that its
// run locked out, or nil. Hosts that a killed run left armed are not among them: nothing says that
// the job is at fault.
func (e *Executor) lockoutHold(ctx context.Context, q *model.Request) (func(*store.Tx) error, error) {
	if !mayLockOut(q) || q.Run == "" {
		return nil, nil
	}
	add, err := e.newLockoutHold(ctx, q)
	if err != nil && !errors.Is(err, store.ErrUnavailable) { // the request must still end
		e.Log.Warn("Checking a run for hosts to hold failed", "project", q.Project, "job", q.Job, "run", q.Run, "error", err)
		return nil, nil
	}
	return add, err
}

func (e *Executor) newLockoutHold(ctx context.Context, q *model.Request) (func(*store.Tx) error, error) {
	r, err := e.History.Report(ctx, q.Run)
	if err != nil {
		return nil, err
	}
	h := &model.Hold{Project: q.Project, Job: q.Job, Run: q.Run}
	for _, l := range r.Lockouts() { // sorted by host
		if l.Run == q.Run && (l.State == record.LockoutUnconfirmed || l.State == record.LockoutReverted) {
			h.Hosts = append(h.Hosts, l.Host)
		}
	}
	if len(h.Hosts) == 0 {
		return nil, nil
	}
	p := e.Projects.Get(q.Project)
	if q.Content.Commit != "" { // a correction that was pushed during the run ends the hold
		if at, err := e.Projects.At(p, baseCommit(q)); err == nil {
			p = at
		}
	}
	return e.newHold(ctx, p, h)
}
