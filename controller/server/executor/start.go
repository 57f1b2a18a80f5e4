package executor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"time"

	"volant/controller/lease"
	"volant/controller/record"
	"volant/controller/resumelog"
	"volant/controller/server/datadir"
	"volant/controller/server/model"
	"volant/controller/server/osuser"
	"volant/controller/server/queue"
	"volant/controller/server/store"
	"volant/internal/jobenv"
	"volant/wire"
)

// start admits a queued request again, claims it and starts its process. running are the requests
// that it was found not to overlap with. If the run cannot start, the request fails. start returns
// an error only if it could store nothing; the request then stays queued.
func (e *Executor) start(ctx context.Context, q *model.Request, running []*model.Request) error {
	fail := func(event queue.Event, cause model.Cause, err error) error {
		e.Log.Warn("Starting a run failed", "project", q.Project, "job", q.Job, "error", err)
		if err := e.apply(ctx, q, event, because(cause, err.Error())); err != nil {
			return err
		}
		e.Access.Log(ctx, "run not started", q.FullName(), "requested by "+q.Requester.Name+": "+q.Error)
		return nil
	}
	held := q.Options.Held
	if err := e.bind(ctx, q); err != nil { // its project may have been fetched during this pass
		return err
	}
	if err := e.recoverPush(ctx, q); err != nil {
		return err
	}
	if err := e.confirmRepair(ctx, q); err != nil {
		return err
	}
	spec, p, err := e.admit(ctx, q)
	if refusal(err) != "" {
		return fail(queue.Refuse, model.CauseNotAdmitted, err)
	}
	if err != nil {
		return err
	}
	if skipped, err := e.skipIfHeld(ctx, q, held); skipped {
		return err
	}
	if why := e.slicesExceeded(ctx, q, spec.Rules); why != "" {
		return fail(queue.Refuse, model.CauseStopped, userError("It did not start: %s.", why))
	}
	if spec.NeedsPlan() || q.NeedsPlan() {
		return e.requestPlan(ctx, q, spec)
	}
	if spec.PipelineKind() != "" {
		return e.startPipeline(ctx, q, spec, running)
	}
	if spec.Options.Held = held; datadir.Full(e.Dir) {
		return fail(queue.Refuse, model.CauseStartFailed, userError("The run was not started because the server's disk is full."))
	}
	cmd, files, err := e.command(ctx, e.confine(q, spec), p, e.unseal(q))
	if err == nil {
		err = e.passUndoData(ctx, spec, cmd, files)
	}
	if err == nil {
		err = e.passPlanRecipient(spec, cmd)
	}
	if err == nil {
		err = e.passDue(ctx, spec, cmd, files)
	}
	var watch []string
	if err == nil {
		watch, err = e.watchEnviron(ctx, spec)
	}
	var holds func(*store.Tx) error
	if err == nil {
		holds, err = e.holdStep(ctx, q, held)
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
	fence, err := e.claim(ctx, q, spec, running, holds)
	if err != nil {
		return err
	}
	if err := e.spawn(q, cmd, files, fence); err != nil {
		return fail(queue.Fail, model.CauseStartFailed, err)
	}
	if err := e.apply(ctx, q, queue.Spawn, func(next *model.Request) { next.Process = cmd.Process.Pid }); err != nil {
		e.Log.Warn("Storing the process of a run failed", "project", q.Project, "job", q.Job, "error", err)
	}
	return nil
}

// claim makes this server the owner of a request, with the spec that it runs. It comes before the
// process starts, so that a crash in between cannot start the run twice. steps are part of its transaction.
func (e *Executor) claim(ctx context.Context, q *model.Request, spec model.RunSpec, known []*model.Request, steps ...func(*store.Tx) error) (fence *wire.Fence, err error) {
	c := e.conditions(q)
	err = e.commit(ctx, q, func(tx *store.Tx) (_ *model.Request, err error) {
		running, err := tx.RunningRequests(ctx)
		if err == nil {
			c.Pause, err = tx.Pause(ctx)
		}
		if err == nil {
			fence, err = e.Cluster.Fence(ctx, tx)
		}
		// Another server may just have started a run on the same hosts.
		unknown := slices.ContainsFunc(running, func(r *model.Request) bool {
			return (r.Delegated || !e.Cluster.Is(r.Server)) && !queue.Yields(r) && !slices.ContainsFunc(known, func(k *model.Request) bool { return k.ID == r.ID })
		})
		for _, r := range running { // one that was left to another server has started with the hosts that it listed
			if r.Delegated || queue.Concurrent(q, c) && r.FullName() == q.FullName() && slices.ContainsFunc(known, func(k *model.Request) bool { return k.ID == r.ID }) {
				c.Running = append(c.Running, queue.Neighbor{Request: r})
			}
		}
		if err != nil || fence == nil || unknown || queue.Admit(q, c).Wait != "" {
			return nil, cmp.Or(err, store.ErrRequestChanged)
		}
		if wait, err := pipelineWait(ctx, tx.Reader, q); wait != "" || err != nil {
			return nil, cmp.Or(err, store.ErrRequestChanged)
		}
		for _, step := range steps {
			if err := step(tx); err != nil {
				return nil, err
			}
		}
		if q.Requester.Kind == model.ByPush && q.Options.PlanFor == 0 && q.Options.Parent == nil { // an older commit must not run after this one
			if err := supersedePushes(ctx, tx, q, func(*model.Request) bool { return true }); err != nil {
				return nil, err
			}
		}
		return transition(ctx, tx, q, queue.Start, func(next *model.Request) {
			next.RunSpec, next.Started, next.Server, next.Lease, next.Load = spec, c.Now, e.Cluster.ID, fence.Number, q.Load
			next.Listing = q.Listing
			next.MayRetry = spec.Rules.Retry && c.Rules != nil && c.Rules.Retry && q.Options.Parent == nil
			if next.Delegated = spec.PipelineKind() != ""; next.Delegated {
				next.Server, next.Load, next.Listing = "", 0, nil
			}
		})
	})
	return fence, err
}

// spawn starts the process of a claimed request.
func (e *Executor) spawn(q *model.Request, cmd *exec.Cmd, files *osuser.Files, fence *wire.Fence) error {
	cmd.Env = append(cmd.Env, e.requestEnviron(q)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	files.User.Prepare(cmd)
	if err := e.passLease(cmd, files, fence); err != nil {
		return errors.Join(err, files.Close())
	}
	run, err := e.passRecord(q, cmd, files)
	if err != nil {
		return errors.Join(err, files.Close())
	}
	if err := files.Start(cmd); err != nil {
		if run != "" {
			err = errors.Join(err, e.History.Records().Discard(run))
		}
		return err
	}
	e.update(q, func(l *local) { l.child, l.started = cmd.Process, e.Now() })
	key := &model.Request{ID: q.ID}
	go func() { // ends with the process, which the server does not wait for
		err := cmd.Wait()
		code := cmd.ProcessState.ExitCode()
		e.update(key, func(l *local) { l.mayHaveFinished = code >= 0 && code != interruptedCode })
		e.exited(key, err)
	}()
	return nil
}

// passLease gives a run the lease under which its request was claimed.
func (e *Executor) passLease(cmd *exec.Cmd, files *osuser.Files, fence *wire.Fence) error {
	f, err := e.Cluster.OpenLease()
	if f == nil || err != nil {
		return err
	}
	text, err := json.Marshal(lease.Grant{File: files.AddFile(f), Fence: *fence})
	cmd.Env = append(cmd.Env, lease.Variable+"="+string(text))
	return err
}

// passRecord creates the record for a run of another operating system user, who cannot reach the
// server's records. It returns the ID of the run, or "" for a run that creates its own.
func (e *Executor) passRecord(q *model.Request, cmd *exec.Cmd, files *osuser.Files) (id string, err error) {
	if files.User == nil {
		return "", nil
	}
	for range 100 { // runs that start at the same time need different IDs
		begun := time.Now()
		id = resumelog.Name(begun, resumelog.RunID(begun), q.ID)
		var f *os.File
		f, err = e.History.Records().Begin(id, record.Started{Job: q.FullName(), Request: q.ID, User: q.Requester.Name, Begun: begun})
		if errors.Is(err, fs.ErrExist) {
			continue
		}
		if err != nil {
			return "", err
		}
		cmd.Env = append(cmd.Env, record.FileVariable+"="+strconv.Itoa(files.AddFile(f)), record.BegunVariable+"="+begun.Format(time.RFC3339Nano))
		return id, nil
	}
	return "", err
}
