package dispatch

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/secrets"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
	"volant/wire"
)

// prepared is a request that has been admitted again, with everything that its start needs.
type prepared struct {
	request *model.Request
	spec    model.RunSpec
	scope   string                // identifies the job to agents
	process executor.Prepared     // zero for a pipeline
	step    func(*store.Tx) error // a part of the claim
}

// prepare is the task that admits a queued request again and builds its command. If it returns neither a
// result nor an error, it has closed the request or requested its plan. After an error, the request stays queued.
func (dq *Queue) prepare(ctx context.Context, q *model.Request, servers []model.Server) (*prepared, error) {
	if dq.forOtherCopy(q, servers) || dq.forOtherRevisions(ctx, q, servers) {
		return nil, errLater
	}

	held := q.Options.Held
	if err := dq.confirm(ctx, q); err != nil {
		return nil, err
	}

	if err := dq.syncForSchedule(ctx, q); err != nil {
		return nil, err
	}

	spec, p, err := dq.Requests.Admit(ctx, q)
	if err == nil {
		err = dq.Requests.Previews().ConfirmStart(ctx, q, spec, p)
	}
	if model.Refusal(err) != "" {
		return nil, dq.notStarted(ctx, q, queue.Refuse, model.CauseNotAdmitted, err)
	}
	if err != nil {
		return nil, err
	}

	dq.Requests.Reaches().ForgetOtherReach(q, spec.Content)
	if skipped, err := dq.Holds.SkipIfHeld(ctx, q, held); skipped {
		return nil, err
	}
	if closed, err := dq.closeUnchanged(ctx, q); closed || err != nil {
		return nil, err
	}

	switch why, err := dq.Rollouts.SlicesExceeded(ctx, q, spec.Rules); {
	case err != nil:
		return nil, err
	case why != "":
		return nil, dq.notStarted(ctx, q, queue.Refuse, model.CauseStopped, model.Errorf("It did not start: %s.", why))
	case spec.NeedsPlan() || q.NeedsPlan():
		return nil, dq.requestPlan(ctx, q, spec)
	case spec.PipelineKind() != "":
		if err := dq.Rollouts.RefuseRollback(ctx, q); core.Transient(err) || ctx.Err() != nil {
			return nil, cmp.Or(err, ctx.Err())
		} else if err != nil {
			return nil, dq.notStarted(ctx, q, queue.FailPlan, model.CausePlanFailed, err)
		}
		return &prepared{request: q, spec: spec, step: dq.pipelineStep(context.WithoutCancel(ctx), q, spec)}, nil
	}

	spec.Options.Held = held
	run, err := dq.prepareRun(ctx, q, spec, p)
	if err != nil && !errors.Is(err, store.ErrUnavailable) {
		return nil, dq.notStarted(ctx, q, queue.Refuse, model.CauseStartFailed, err)
	}
	return run, err
}

// confirm returns store.ErrRequestChanged if a queued request is no longer what the loop has decided on.
func (dq *Queue) confirm(ctx context.Context, q *model.Request) error {
	held, err := dq.Holds.HeldHosts(ctx, q)
	if err != nil || !slices.Equal(held, q.Options.Held) {
		return cmp.Or(err, store.ErrRequestChanged)
	}

	release, ok := dq.Requests.PlanRelease(ctx, q)
	if ok && dq.Requests.MustReplan(q, release) { // advancePlan replaces it
		return store.ErrRequestChanged
	}

	return dq.Reconciler.ConfirmStart(ctx, q)
}

// prepareRun builds the command of an admitted request. p has its content.
func (dq *Queue) prepareRun(ctx context.Context, q *model.Request, spec model.RunSpec, p *projects.Project) (*prepared, error) {
	if datadir.Full(dq.Dir) {
		return nil, model.Errorf("The run was not started because the server's disk is full.")
	}

	p, err := dq.filesFor(ctx, q, spec, p)
	if err != nil {
		return nil, err
	}

	if spec.UsesKeptSecrets() {
		if err := dq.Requests.Rollbacks().RefuseSecretsOfBackup(ctx, spec); err != nil {
			return nil, err
		}
		ctx = secrets.WithKept(ctx, spec.Job)
	}
	cmd, files, err := dq.Executor.Command(ctx, dq.confine(q, spec), p, dq.Requests.Unseal(q))
	if err == nil {
		err = dq.Executor.PassUndoData(ctx, spec, cmd, files)
	}
	if err == nil {
		err = dq.Executor.PassPlanRecipient(spec, cmd)
	}
	if err == nil {
		err = dq.Executor.PassPartial(ctx, spec, cmd)
	}
	if err == nil {
		err = dq.Executor.PassDue(ctx, spec, cmd, files)
	}
	if err == nil {
		err = dq.Executor.PassHealth(ctx, spec, cmd)
	}
	if err == nil {
		err = dq.Executor.PassPackageVersions(ctx, spec, cmd, files)
	}
	var watch []string
	if err == nil {
		watch, err = dq.Executor.WatchEnviron(ctx, spec)
	}
	var scope string
	if err == nil {
		scope, err = dq.Executor.WatchScope(ctx, spec.Project, spec.Job)
	}
	if err != nil {
		return nil, err
	}

	cmd.Env = slices.Concat(cmd.Env, watch, executor.UpdatesEnviron(spec), []string{record.RefVariable + "=" + p.Ref})
	executor.PassSelection(spec, cmd, files)
	step, err := dq.Holds.HoldStep(context.WithoutCancel(ctx), q, spec.Options.Held) // the step outlives the task
	return &prepared{request: q, spec: spec, scope: scope, process: executor.Prepared{Cmd: cmd, Files: files}, step: step}, err
}

// notStarted fails a request whose run cannot start.
func (dq *Queue) notStarted(ctx context.Context, q *model.Request, event queue.Event, cause model.Cause, why error) error {
	if ctx.Err() != nil { // the request is not at fault
		return ctx.Err()
	}
	dq.Log.Warn("Starting a run failed", "project", q.Project, "job", q.Job, "error", why)
	if err := dq.Requests.Apply(ctx, q, event, requests.Because(cause, why.Error())); err != nil {
		return err
	}
	dq.Requests.Audit(ctx, "run not started", q, q.Error)
	return nil
}

// launch claims a prepared request and starts its process. running are the requests that it was found
// not to overlap with. After an error, the request stays queued.
func (dq *Queue) launch(ctx context.Context, run *prepared, running []*model.Request) error {
	q := run.request
	fence, err := dq.claim(ctx, q, run.spec, running, run.step)
	if err != nil || run.process.Cmd == nil {
		return err
	}
	run.process.Cmd.Env = append(run.process.Cmd.Env, executor.JobRunEnviron(q, run.scope, running)...)
	if err := dq.Executor.Spawn(q, run.process, fence); err != nil {
		return dq.notStarted(ctx, q, queue.Fail, model.CauseStartFailed, err)
	}
	if err := dq.Requests.Apply(ctx, q, queue.Spawn, func(next *model.Request) { next.Process = run.process.Cmd.Process.Pid }); err != nil {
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
		if err != nil {
			return nil, err
		}

		if fence == nil { // this server is drained, or its lease has expired
			return nil, store.ErrRequestChanged
		}

		// Another server may just have started a run on the same hosts.
		if dq.hasUnknownRun(running, known) {
			return nil, store.ErrRequestChanged
		}

		for _, r := range running {
			if needsRecheck(q, r, known, c) {
				c.Running = append(c.Running, queue.Neighbor{Request: r})
			}
		}
		if queue.Admit(q, c).Wait != "" {
			return nil, store.ErrRequestChanged
		}
		if wait, err := requests.PipelineWait(ctx, tx.Reader, q); wait != "" || err != nil {
			return nil, cmp.Or(err, store.ErrRequestChanged)
		}

		for _, step := range steps {
			if err := step(tx); err != nil {
				return nil, err
			}
		}

		isPush := q.Requester.Kind == model.ByPush && q.Options.PlanFor == 0 && q.Options.Parent == nil
		if isPush { // an older commit must not run after this one
			if err := requests.SupersedePushes(ctx, tx, q, func(*model.Request) bool { return true }); err != nil {
				return nil, err
			}
		}

		return requests.Transition(ctx, tx, q, queue.Start, func(next *model.Request) {
			next.RunSpec = spec
			next.Started = c.Now
			next.Server = dq.Cluster.ID
			next.Lease = fence.Number
			next.Load = q.Load
			next.Listing = q.Listing

			// Both the spec and the job's current rules must allow a retry. A stage has none.
			retryAllowed := spec.Rules.Retry && c.Rules != nil && c.Rules.Retry
			next.MayRetry = retryAllowed && q.Options.Parent == nil

			next.Delegated = spec.PipelineKind() != ""
			if next.Delegated {
				next.Server = ""
				next.Load = 0
				next.Listing = nil
			}
		})
	})
	return fence, err
}

// hasUnknownRun reports whether a request that others may have to wait for is running, but is not
// among those that the pass has taken into account.
func (dq *Queue) hasUnknownRun(running, known []*model.Request) bool {
	return slices.ContainsFunc(running, func(r *model.Request) bool {
		mayBlock := dq.Executor.Processes.Get(r).Exited.IsZero() && !queue.Yields(r)
		return mayBlock && !containsRequest(known, r.ID)
	})
}

// needsRecheck reports whether the claim of q must repeat its admission beside a running request.
func needsRecheck(q, running *model.Request, known []*model.Request, c queue.Conditions) bool {
	if running.Delegated {
		return true
	}
	if running.FullName() != q.FullName() {
		return false
	}
	if running.Options.Converge != nil {
		return true
	}

	// One that was left to another server has started with the hosts that it listed there.
	return queue.Concurrent(q, c) && containsRequest(known, running.ID)
}

func containsRequest(list []*model.Request, id int64) bool {
	return slices.ContainsFunc(list, func(q *model.Request) bool { return q.ID == id })
}

// pipelineStep returns the part of a claim that stores the pipeline of a request, still without stages.
func (dq *Queue) pipelineStep(ctx context.Context, q *model.Request, spec model.RunSpec) func(*store.Tx) error {
	p := &model.Pipeline{
		ID: q.ID, Project: q.Project, Job: q.Job, Kind: spec.PipelineKind(), State: model.PipelineRunning, Started: dq.Now(),
		ApprovalTimeout: cmp.Or(spec.Rules.ApprovalTimeout, queue.DefaultApprovalTimeout), Converges: spec.LeavesHostsPending(),
		Check: spec.Options.Check,
	}
	r := spec.Definition.Rollout
	if p.Kind == model.PipelineRollout {
		checksPresence := p.Converges && r.Bake > 0 // an implicit gate after each bake time
		p.Bake = r.Bake
		p.Gated = len(r.Gates) > 0 || checksPresence
		p.UndoOnFailure = r.Undo
		p.OverrideOnFailure = r.UndoOverride
	}
	return func(tx *store.Tx) error { return dq.Rollouts.StorePipeline(ctx, tx, nil, p) }
}
