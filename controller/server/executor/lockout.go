package executor

import (
	"context"
	"errors"
	"slices"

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
	hosts, err := e.lockedOutHosts(ctx, q.Run)
	if err != nil || len(hosts) == 0 {
		return nil, err
	}
	return e.holdAtCommit(ctx, q, &model.Hold{Project: q.Project, Job: q.Job, Run: q.Run, Hosts: hosts})
}

// holdAtCommit is newHold for the files that a request has applied.
func (e *Executor) holdAtCommit(ctx context.Context, q *model.Request, h *model.Hold) (func(*store.Tx) error, error) {
	p := e.Projects.Get(q.Project)
	if q.Content.Commit != "" { // a correction that was pushed during the run ends the hold
		if at, err := e.Projects.At(p, baseCommit(q)); err == nil {
			p = at
		}
	}
	add, err := e.newHold(ctx, p, h)
	if err == nil || errors.Is(err, store.ErrUnavailable) {
		return add, err
	}
	e.Log.Warn("Reading the files of a held job failed; the hold stays until it is released", "project", q.Project, "job", q.Job, "run", h.Run, "error", err)
	h.Since, h.Digest = e.Now(), ""
	return addHold(ctx, h, nil), nil
}

// lockedOutHosts returns the sorted hosts that did not confirm a run, from its record or else from the index.
func (e *Executor) lockedOutHosts(ctx context.Context, run string) (hosts []string, err error) {
	add := func(target string, state record.LockoutState, names ...string) {
		if target == run && (state == record.LockoutUnconfirmed || state == record.LockoutReverted) {
			hosts = append(hosts, names...)
		}
	}
	r, err := e.History.Report(ctx, run)
	if err == nil {
		for _, l := range r.Lockouts() { // sorted by host
			add(l.Run, l.State, l.Host)
		}
		return hosts, nil
	}
	indexed, err := e.DB.ReversalsBy(ctx, run)
	for _, v := range indexed {
		add(v.Target, record.LockoutState(v.State), v.Hosts...)
	}
	slices.Sort(hosts)
	return hosts, err
}
