package holds

import (
	"context"
	"errors"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
)

// MayLockOut reports whether a request can end with a hold. The next run of its job must wait for that.
func MayLockOut(q *model.Request) bool {
	return q.Definition != nil && q.Definition.RevertOnLockout > 0 && runspec.ObeysHolds(q.Options)
}

// LockoutHold returns the function that holds the job of a finished request on the hosts that its
// run locked out, or nil. Hosts that a killed run left armed are not among them: nothing says that
// the job is at fault.
func (hs *Service) LockoutHold(ctx context.Context, q *model.Request) (func(*store.Tx) error, error) {
	if !MayLockOut(q) || q.Run == "" {
		return nil, nil
	}
	hosts, err := hs.lockedOutHosts(ctx, q.Run)
	if err != nil || len(hosts) == 0 {
		return nil, err
	}
	return hs.HoldAtCommit(ctx, q, &model.Hold{Project: q.Project, Job: q.Job, Run: q.Run, Hosts: hosts})
}

// HoldAtCommit is NewHold for the files that a request has applied.
func (hs *Service) HoldAtCommit(ctx context.Context, q *model.Request, h *model.Hold) (func(*store.Tx) error, error) {
	p := hs.Projects.Get(q.Project)
	if q.Content.Commit != "" { // a correction that was pushed during the run ends the hold
		if at, err := hs.Projects.At(p, requests.BaseCommit(q)); err == nil {
			p = at
		}
	}
	add, err := hs.NewHold(ctx, p, h)
	if err == nil || errors.Is(err, store.ErrUnavailable) {
		return add, err
	}
	hs.Log.Warn("Reading the files of a held job failed; the hold stays until it is released", "project", q.Project, "job", q.Job, "run", h.Run, "error", err)
	h.Since, h.Digest = hs.Now(), ""
	return addHold(ctx, h, nil), nil
}

// lockedOutHosts returns the sorted hosts that did not confirm a run, from its record or else from the index.
func (hs *Service) lockedOutHosts(ctx context.Context, run string) (hosts []string, err error) {
	add := func(target string, state record.LockoutState, names ...string) {
		if target == run && state.LockedOut() {
			hosts = append(hosts, names...)
		}
	}
	r, err := hs.History.Report(ctx, run)
	if err == nil {
		for _, l := range r.Lockouts() { // sorted by host
			add(l.Run, l.State, l.Host)
		}
		return hosts, nil
	}
	indexed, err := hs.DB.ReversalsBy(ctx, run)
	for _, v := range indexed {
		add(v.Target, record.LockoutState(v.State), v.Hosts...)
	}
	slices.Sort(hosts)
	return hosts, err
}
