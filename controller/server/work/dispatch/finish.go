package dispatch

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
)

const (
	// recordWithin is how long after the start of a run its record may reach the index.
	recordWithin = 24 * time.Hour
	// maxAttempts bounds retries: the run itself may be what kills its servers.
	maxAttempts = 3
)

// link gives requests the IDs of their records, also for runs that an earlier server started.
func (dq *Queue) link(ctx context.Context) error {
	found, err := dq.DB.UnlinkedRuns(ctx, dq.Now().Add(-recordWithin), executor.StartWithin)
	for _, f := range found {
		if err == nil {
			err = core.Ignore(dq.Requests.Apply(ctx, &model.Request{ID: f.Request}, queue.Link, func(q *model.Request) {
				q.Run = f.Run
				if q.Interrupts == 0 {
					q.Cause = ""
					q.Error = ""
				}
			}), store.ErrRequestChanged)
		}
	}
	return err
}

// supervise advances a running request. exited reports that its process is gone: the record says
// so a little later, and the next run need not wait for that. p was read after q, and is nil
// if the request is no longer running.
func (dq *Queue) supervise(ctx context.Context, q *model.Request, p *store.RequestRun) (exited bool, err error) {
	if p == nil || p.Run != q.Run { // another server has just closed or linked it
		return false, nil
	}

	own := dq.Cluster.Is(q.Server)
	l := dq.Executor.Processes.Get(q)
	exited = !l.Exited.IsZero()
	if l.Adopted && datadir.Full(dq.Dir) {
		dq.Executor.Processes.Update(q, func(l *executor.Process) { l.MayHaveFinished = true })
	}

	switch {
	case p.Orphaned, own && dq.readyToFinish(p, l):
		dq.finishInBackground(ctx, q, p)
		return own && exited, nil
	case !own:
		return false, nil
	case l.Child != nil:
	case q.Run != "":
		dq.Executor.AdoptOnce(q)
	case exited:
		if time.Since(l.Exited) >= executor.ExitWithin && !dq.awaitsIndex(q) {
			return true, dq.fail(ctx, q, strings.TrimSuffix("The process ended without a record: "+l.Status, ": ")+".")
		}
	case dq.neverSpawned(q):
		dq.Log.Info("Requeuing a run that the previous server was about to start", "project", q.Project, "job", q.Job, "request", q.ID)
		return false, dq.Requests.Apply(ctx, q, queue.Requeue, func(next *model.Request) { next.Started = time.Time{} })
	case dq.Now().Sub(q.Started) > executor.StartWithin && !dq.awaitsIndex(q):
		if !dq.Executor.HasProcess(q.ID) { // it died with the previous server, which kept its lease
			p.Orphaned = true
			dq.finishInBackground(ctx, q, p)
			return false, nil
		}
		return false, dq.fail(ctx, q, "The server stopped while starting this run, and no record was written.")
	}

	if exited {
		return true, nil
	}
	dq.enforceLimits(ctx, q)
	return false, dq.sendInterrupts(ctx, q)
}

// readyToFinish reports whether the request of a run of this server can be closed.
func (dq *Queue) readyToFinish(p *store.RequestRun, process executor.Process) bool {
	if !dq.hasEnded(p) {
		return false
	}

	// If the record lacks its end, the exit code decides about a retry.
	awaitsExitCode := process.Child != nil && incomplete(p)
	return !awaitsExitCode
}

// neverSpawned reports whether a request was claimed, but its process was not started.
func (dq *Queue) neverSpawned(q *model.Request) bool {
	if q.Process != 0 {
		return false
	}

	// The order matters: a run that ends between the two calls leaves a record.
	return !dq.Executor.HasProcess(q.ID) && !dq.Executor.HasRecord(q)
}

// fail closes a running request that has no record. One that was interrupted keeps its cause.
func (dq *Queue) fail(ctx context.Context, q *model.Request, message string) error {
	return dq.Requests.Apply(ctx, q, queue.Fail, func(next *model.Request) {
		if next.Error == "" {
			next.Cause = model.CauseStartFailed
			next.Error = message
		}
	})
}

// awaitsIndex reports whether a run has a record that the index may still get, as after an outage
// of PostgreSQL.
func (dq *Queue) awaitsIndex(q *model.Request) bool {
	age := dq.Now().Sub(q.Started)
	starting := age < executor.StartWithin
	indexMayLag := dq.DB.Shared() && age < recordWithin
	return (starting || indexMayLag) && dq.Executor.HasRecord(q)
}

// hasEnded reports whether a run of this server has ended. The index may call it interrupted only
// because this server was silent for a while, so the record decides that.
func (dq *Queue) hasEnded(p *store.RequestRun) bool {
	state := record.State(p.RunState)
	if state == record.StateInterrupted && dq.DB.Shared() {
		s, err := dq.History.Records().Summary(p.Run)
		return err != nil || s.State == state
	}
	return state != "" && state != record.StateRunning
}

// incomplete reports whether a run has not reached its end.
func incomplete(p *store.RequestRun) bool {
	state := record.State(p.RunState)
	return state == "" || state == record.StateRunning || state == record.StateInterrupted
}

func (dq *Queue) finishInBackground(ctx context.Context, q *model.Request, p *store.RequestRun) {
	dq.inBackground(ctx, q, taskFinish, func(ctx context.Context, q *model.Request) error { return dq.finish(ctx, q, p) })
}

// finish closes a running request. If its run was cut short unasked and its job has retry, the
// retry is queued in the same transaction.
func (dq *Queue) finish(ctx context.Context, q *model.Request, p *store.RequestRun) error {
	event := queue.Finish
	lost := "Its server stopped answering during the run."
	if q.Run == "" {
		event = queue.Fail
		lost = "Its server stopped answering before a record arrived. The run may have started."
	}

	unstored := dq.keepOutput(ctx, q)
	endLost := incomplete(p) && dq.Executor.Processes.Get(q).MayHaveFinished
	hold, err := dq.Holds.FinishStep(ctx, q)
	if err != nil {
		return err
	}
	kept, err := dq.Requests.Rollbacks().KeptUpgrades(ctx, q)
	if err != nil {
		return err
	}

	err = dq.Requests.Commit(ctx, q, func(tx *store.Tx) (*model.Request, error) {
		now, err := tx.Request(ctx, q.ID)
		if now == nil {
			return nil, cmp.Or(err, store.ErrRequestChanged)
		}
		if hold != nil {
			if err := hold(tx); err != nil {
				return nil, err
			}
		}

		retry := now.Retry
		cutShort := incomplete(p) && !endLost
		if cutShort && allowsRetry(now) {
			next := dq.retryOf(now)
			if err := tx.AddRequest(ctx, next); err != nil {
				return nil, err
			}
			retry = next.ID
		}
		if retry != 0 {
			lost += fmt.Sprintf(" Its retry is request %d.", retry)
		}

		return requests.Transition(ctx, tx, q, event, func(next *model.Request) {
			next.Retry = retry
			if incomplete(p) && p.Orphaned && next.Error == "" {
				next.Cause = model.CauseServerLost
				next.Error = lost
			} else if endLost && next.Error == "" {
				next.Error = "The end of this run could not be written to its record; the disk may have been full. The run may have finished, so it is not retried."
			} else if !incomplete(p) {
				requests.NoteKeptUpgrades(next, kept)
			}
			next.Error = strings.TrimSpace(next.Error + " " + unstored)
		})
	})

	if err == nil && q.Run != "" && q.Requester.Kind != model.ByWatch {
		dq.auditStats(ctx, q)
	}
	if err == nil && q.Cause == model.CauseServerLost {
		dq.Requests.Audit(ctx, "run interrupted", q, q.Error)
	}
	return err
}

// allowsRetry reports whether a request whose run was cut short gets a retry.
func allowsRetry(q *model.Request) bool {
	if !q.MayRetry {
		return false
	}
	if q.Interrupts != 0 { // a user or the server has stopped it on purpose
		return false
	}
	if q.Unsupported { // a copy would lack a part of its spec
		return false
	}

	alreadyRetried := q.Retry != 0
	return !alreadyRetried && q.Attempt < maxAttempts
}

// retryOf returns a request with the spec of an interrupted one. Its approval carries over. Force
// does not, because much time may have passed.
func (dq *Queue) retryOf(q *model.Request) *model.Request {
	next := &model.Request{
		RunSpec: q.RunSpec, Sealed: q.Sealed, State: model.RequestQueued, Requested: dq.Now(), Approver: q.Approver, Server: dq.Cluster.ID, Attempt: q.Attempt + 1,
	}
	next.Options.Force = false
	next.Reason = strings.TrimSpace(fmt.Sprintf("Retry of request %d, which was interrupted. %s", q.ID, q.Reason))
	if q.ApprovedDigest != "" {
		next.ApprovedDigest = next.Digest()
	}
	replan(next, next.Requested)
	return next
}

// cancelNeedlessRetry cancels a queued retry if the earlier run has finished after all: its server
// could not say so in time.
func (dq *Queue) cancelNeedlessRetry(ctx context.Context, q *model.Request) error {
	if q.Attempt == 1 {
		return nil
	}
	earlier, err := dq.DB.RetriedRequest(ctx, q)
	if earlier == nil {
		return err
	}
	p, err := dq.DB.RequestProgress(ctx, earlier.ID)
	if p == nil || incomplete(p) {
		return err
	}
	return dq.Requests.Apply(ctx, q, queue.Cancel, requests.Because(model.CauseSuperseded, "The earlier run finished, so no retry is needed."))
}

// maxAuditStats is about how many bytes of set_stats results the audit log keeps of a run.
const maxAuditStats = 16 << 10

// auditStats adds the set_stats results of a finished run to the audit log.
func (dq *Queue) auditStats(ctx context.Context, q *model.Request) {
	if _, s, err := dq.History.Summary(ctx, q.Run); err == nil && s.End != nil && s.End.Stats != nil {
		dq.Access.LogWhole(ctx, "run set stats", q.FullName(), "run "+q.Run+": "+s.End.Stats.Line(maxAuditStats))
	}
}

// expire closes a request that has awaited approval for too long.
func (dq *Queue) expire(ctx context.Context, q *model.Request) error {
	if q.State != model.RequestAwaitingApproval || q.Unsupported {
		return nil
	}

	c := dq.Requests.Conditions(q)
	at := queue.Expires(q, c)
	if c.Now.Before(at) {
		return nil
	}

	message := "The request expired because it was not approved by " + at.UTC().Format(time.DateTime) + " UTC."
	if err := dq.Requests.Apply(ctx, q, queue.Expire, requests.Because(model.CauseExpired, message)); err != nil {
		return err
	}
	dq.Requests.Audit(ctx, "run expired", q, message)
	return nil
}
