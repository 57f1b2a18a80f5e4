package dispatch

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"volant/controller/record"
	"volant/controller/server/datadir"
	"volant/controller/server/model"
	"volant/controller/server/queue"
	"volant/controller/server/requests"
	"volant/controller/server/store"
	"volant/internal/jobenv"
	"volant/wire"
)

// start admits a queued request again, claims it and starts its process. running are the requests
// that it was found not to overlap with. If the run cannot start, the request fails. start returns
// an error only if it could store nothing; the request then stays queued.
func (dq *Queue) start(ctx context.Context, q *model.Request, running []*model.Request) error {
	fail := func(event queue.Event, cause model.Cause, err error) error {
		dq.Log.Warn("Starting a run failed", "project", q.Project, "job", q.Job, "error", err)
		if err := dq.Requests.Apply(ctx, q, event, requests.Because(cause, err.Error())); err != nil {
			return err
		}
		dq.Access.Log(ctx, "run not started", q.FullName(), "requested by "+q.Initiator()+": "+q.Error)
		return nil
	}
	held := q.Options.Held
	if err := dq.Requests.Bind(ctx, q); err != nil { // its project may have been fetched during this pass
		return err
	}
	if err := dq.Requests.RecoverPush(ctx, q); err != nil {
		return err
	}
	if err := dq.Reconciler.ConfirmRepair(ctx, q); err != nil {
		return err
	}
	spec, p, err := dq.Requests.Admit(ctx, q)
	if model.Refusal(err) != "" {
		return fail(queue.Refuse, model.CauseNotAdmitted, err)
	}
	if err != nil {
		return err
	}
	if skipped, err := dq.Holds.SkipIfHeld(ctx, q, held); skipped {
		return err
	}
	if why := dq.Rollouts.SlicesExceeded(ctx, q, spec.Rules); why != "" {
		return fail(queue.Refuse, model.CauseStopped, model.Errorf("It did not start: %s.", why))
	}
	if spec.NeedsPlan() || q.NeedsPlan() {
		return dq.requestPlan(ctx, q, spec)
	}
	if spec.PipelineKind() != "" {
		return dq.startPipeline(ctx, q, spec, running)
	}
	if spec.Options.Held = held; datadir.Full(dq.Dir) {
		return fail(queue.Refuse, model.CauseStartFailed, model.Errorf("The run was not started because the server's disk is full."))
	}
	cmd, files, err := dq.Executor.Command(ctx, dq.confine(q, spec), p, dq.Requests.Unseal(q))
	if err == nil {
		err = dq.Executor.PassUndoData(ctx, spec, cmd, files)
	}
	if err == nil {
		err = dq.Executor.PassPlanRecipient(spec, cmd)
	}
	if err == nil {
		err = dq.Executor.PassDue(ctx, spec, cmd, files)
	}
	var watch []string
	if err == nil {
		watch, err = dq.Executor.WatchEnviron(ctx, spec)
	}
	var holds func(*store.Tx) error
	if err == nil {
		holds, err = dq.Holds.HoldStep(ctx, q, held)
	}
	if errors.Is(err, store.ErrUnavailable) {
		return err
	}
	if err != nil {
		return fail(queue.Refuse, model.CauseStartFailed, err)
	}
	cmd.Env = slices.Concat(cmd.Env, watch, []string{record.RefVariable + "=" + p.Ref})
	if i := slices.Index(cmd.Args, "--limit"); i > 0 && len(spec.Options.Hosts) == 0 { // any file of hosts in it is from confine
		cmd.Env = append(cmd.Env, jobenv.ConfinedLimit+"="+cmd.Args[i+1])
	}
	fence, err := dq.claim(ctx, q, spec, running, holds)
	if err != nil {
		return err
	}
	if err := dq.Executor.Spawn(q, cmd, files, fence); err != nil {
		return fail(queue.Fail, model.CauseStartFailed, err)
	}
	if err := dq.Requests.Apply(ctx, q, queue.Spawn, func(next *model.Request) { next.Process = cmd.Process.Pid }); err != nil {
		dq.Log.Warn("Storing the process of a run failed", "project", q.Project, "job", q.Job, "error", err)
	}
	return nil
}

// claim makes this server the owner of a request, with the spec that it runs. It comes before the
// process starts, so that a crash in between cannot start the run twice. steps are part of its transaction.
func (dq *Queue) claim(ctx context.Context, q *model.Request, spec model.RunSpec, known []*model.Request, steps ...func(*store.Tx) error) (fence *wire.Fence, err error) {
	c := dq.Requests.Conditions(q)
	err = dq.Requests.Commit(ctx, q, func(tx *store.Tx) (_ *model.Request, err error) {
		running, err := tx.RunningRequests(ctx)
		if err == nil {
			c.Pause, err = tx.Pause(ctx)
		}
		if err == nil {
			fence, err = dq.Cluster.Fence(ctx, tx)
		}
		// Another server may just have started a run on the same hosts.
		unknown := slices.ContainsFunc(running, func(r *model.Request) bool {
			return (r.Delegated || !dq.Cluster.Is(r.Server)) && !queue.Yields(r) && !slices.ContainsFunc(known, func(k *model.Request) bool { return k.ID == r.ID })
		})
		for _, r := range running { // one that was left to another server has started with the hosts that it listed
			if r.Delegated || queue.Concurrent(q, c) && r.FullName() == q.FullName() && slices.ContainsFunc(known, func(k *model.Request) bool { return k.ID == r.ID }) {
				c.Running = append(c.Running, queue.Neighbor{Request: r})
			}
		}
		if err != nil || fence == nil || unknown || queue.Admit(q, c).Wait != "" {
			return nil, cmp.Or(err, store.ErrRequestChanged)
		}
		if wait, err := requests.PipelineWait(ctx, tx.Reader, q); wait != "" || err != nil {
			return nil, cmp.Or(err, store.ErrRequestChanged)
		}
		for _, step := range steps {
			if err := step(tx); err != nil {
				return nil, err
			}
		}
		if q.Requester.Kind == model.ByPush && q.Options.PlanFor == 0 && q.Options.Parent == nil { // an older commit must not run after this one
			if err := requests.SupersedePushes(ctx, tx, q, func(*model.Request) bool { return true }); err != nil {
				return nil, err
			}
		}
		return requests.Transition(ctx, tx, q, queue.Start, func(next *model.Request) {
			next.RunSpec, next.Started, next.Server, next.Lease, next.Load = spec, c.Now, dq.Cluster.ID, fence.Number, q.Load
			next.Listing = q.Listing
			next.MayRetry = spec.Rules.Retry && c.Rules != nil && c.Rules.Retry && q.Options.Parent == nil
			if next.Delegated = spec.PipelineKind() != ""; next.Delegated {
				next.Server, next.Load, next.Listing = "", 0, nil
			}
		})
	})
	return fence, err
}

// startPipeline claims a request that is carried out by other requests. The driver prepares its stages.
func (dq *Queue) startPipeline(ctx context.Context, q *model.Request, spec model.RunSpec, running []*model.Request) error {
	p := &model.Pipeline{
		ID: q.ID, Project: q.Project, Job: q.Job, Kind: spec.PipelineKind(), State: model.PipelineRunning, Started: dq.Now(),
		ApprovalTimeout: cmp.Or(spec.Rules.ApprovalTimeout, queue.DefaultApprovalTimeout),
	}
	if r := spec.Definition.Rollout; p.Kind == model.PipelineRollout {
		p.Bake, p.Gated, p.UndoOnFailure = r.Bake, len(r.Gates) > 0, r.Undo
	}
	_, err := dq.claim(ctx, q, spec, running, func(tx *store.Tx) error { return dq.Rollouts.StorePipeline(ctx, tx, nil, p) })
	return err
}
