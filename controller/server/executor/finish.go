package executor

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"volant/controller/record"
	"volant/controller/server/datadir"
	"volant/controller/server/model"
	"volant/controller/server/queue"
	"volant/controller/server/store"
)

const (
	// startWithin is how long after its start a run may have no record.
	startWithin = time.Minute
	// exitWithin is how long after the exit of a process its record may appear.
	exitWithin = 3 * time.Second
	// recordWithin is how long after the start of a run its record may reach the index.
	recordWithin = 24 * time.Hour
	// maxAttempts bounds retries: the run itself may be what kills its servers.
	maxAttempts = 3
)

// link gives requests the IDs of their records, also for runs that an earlier server started.
func (e *Executor) link(ctx context.Context) error {
	found, err := e.DB.UnlinkedRuns(ctx, e.Now().Add(-recordWithin), startWithin)
	for _, f := range found {
		if err == nil {
			err = ignoring(e.apply(ctx, &model.Request{ID: f.Request}, queue.Link, func(q *model.Request) {
				if q.Run = f.Run; q.Interrupts == 0 {
					q.Cause, q.Error = "", ""
				}
			}), store.ErrRequestChanged)
		}
	}
	return err
}

// supervise advances a running request. exited reports that its process is gone: the record says
// so a little later, and the next run need not wait for that.
func (e *Executor) supervise(ctx context.Context, q *model.Request) (exited bool, err error) {
	p, err := e.DB.RequestProgress(ctx, q.ID)
	if p == nil || p.Run != q.Run { // another server has just linked it
		return false, err
	}
	own, l := e.Cluster.Is(q.Server), e.localOf(q)
	exited = !l.exited.IsZero()
	if l.adopted && datadir.Full(e.Dir) {
		e.update(q, func(l *local) { l.mayHaveFinished = true })
	}
	switch {
	case p.Orphaned || own && e.hasEnded(p) && (l.child == nil || !incomplete(p)): // the exit code decides about a retry
		return false, e.finish(ctx, q, p)
	case !own:
		return false, nil
	case l.child != nil:
	case q.Run != "":
		e.adoptOnce(q)
	case exited:
		if time.Since(l.exited) >= exitWithin && !e.awaitsIndex(q) {
			return true, e.fail(ctx, q, strings.TrimSuffix("The process ended without a record: "+l.status, ": ")+".")
		}
	case q.Process == 0 && !e.hasProcess(q.ID) && !e.hasRecord(q): // in this order: a run that ends in between leaves a record
		e.Log.Info("Requeuing a run that the previous server was about to start", "project", q.Project, "job", q.Job, "request", q.ID)
		return false, e.apply(ctx, q, queue.Requeue, func(next *model.Request) { next.Started = time.Time{} })
	case e.Now().Sub(q.Started) > startWithin && !e.awaitsIndex(q):
		if !e.hasProcess(q.ID) { // it died with the previous server, which kept its lease
			p.Orphaned = true
			return false, e.finish(ctx, q, p)
		}
		return false, e.fail(ctx, q, "The server stopped while starting this run, and no record was written.")
	}
	if exited {
		return true, nil
	}
	e.enforceLimits(ctx, q)
	return false, e.sendInterrupts(ctx, q)
}

// fail closes a running request that has no record. One that was interrupted keeps its cause.
func (e *Executor) fail(ctx context.Context, q *model.Request, message string) error {
	return e.apply(ctx, q, queue.Fail, func(next *model.Request) {
		if next.Error == "" {
			next.Cause, next.Error = model.CauseStartFailed, message
		}
	})
}

// awaitsIndex reports whether a run has a record that the index may still get, as after an outage
// of PostgreSQL.
func (e *Executor) awaitsIndex(q *model.Request) bool {
	age := e.Now().Sub(q.Started)
	return (age < startWithin || e.DB.Shared() && age < recordWithin) && e.hasRecord(q)
}

// hasEnded reports whether a run of this server has ended. The index may call it interrupted only
// because this server was silent for a while, so the record decides that.
func (e *Executor) hasEnded(p *store.RequestRun) bool {
	state := record.State(p.RunState)
	if state == record.StateInterrupted && e.DB.Shared() {
		s, err := e.History.Records().Summary(p.Run)
		return err != nil || s.State == state
	}
	return state != "" && state != record.StateRunning
}

// incomplete reports whether a run has not reached its end.
func incomplete(p *store.RequestRun) bool {
	state := record.State(p.RunState)
	return state == "" || state == record.StateRunning || state == record.StateInterrupted
}

// finish closes a running request. If its run was cut short unasked and its job has retry, the
// retry is queued in the same transaction.
func (e *Executor) finish(ctx context.Context, q *model.Request, p *store.RequestRun) error {
	event, lost := queue.Finish, "Its server stopped answering during the run."
	if q.Run == "" {
		event, lost = queue.Fail, "Its server stopped answering before a record arrived. The run may have started."
	}
	endLost := incomplete(p) && e.localOf(q).mayHaveFinished
	hold, err := e.lockoutHold(ctx, q)
	if err != nil {
		return err
	}
	err = e.commit(ctx, q, func(tx *store.Tx) (*model.Request, error) {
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
		if incomplete(p) && !endLost && now.Interrupts == 0 && now.MayRetry && retry == 0 && now.Attempt < maxAttempts && !now.Unsupported {
			next := e.retryOf(now)
			if err := tx.AddRequest(ctx, next); err != nil {
				return nil, err
			}
			retry = next.ID
		}
		if retry != 0 {
			lost += fmt.Sprintf(" Its retry is request %d.", retry)
		}
		return transition(ctx, tx, q, event, func(next *model.Request) {
			if next.Retry = retry; incomplete(p) && p.Orphaned && next.Error == "" {
				next.Cause, next.Error = model.CauseServerLost, lost
			} else if endLost && next.Error == "" {
				next.Error = "The end of this run could not be written to its record; the disk may have been full. The run may have finished, so it is not retried."
			}
		})
	})
	if err == nil && q.Run != "" && q.Requester.Kind != model.ByWatch {
		e.auditStats(ctx, q)
	}
	if err == nil && q.Cause == model.CauseServerLost {
		e.Access.Log(ctx, "run interrupted", q.FullName(), q.Error)
	}
	return err
}

// retryOf returns a request with the spec of an interrupted one. Its approval carries over. Force
// does not, because much time may have passed.
func (e *Executor) retryOf(q *model.Request) *model.Request {
	next := &model.Request{
		RunSpec: q.RunSpec, Sealed: q.Sealed, State: model.RequestQueued, Requested: e.Now(), Approver: q.Approver, Server: e.Cluster.ID, Attempt: q.Attempt + 1,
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
func (e *Executor) cancelNeedlessRetry(ctx context.Context, q *model.Request) error {
	if q.Attempt == 1 {
		return nil
	}
	earlier, err := e.DB.RetriedRequest(ctx, q)
	if earlier == nil {
		return err
	}
	p, err := e.DB.RequestProgress(ctx, earlier.ID)
	if p == nil || incomplete(p) {
		return err
	}
	return e.apply(ctx, q, queue.Cancel, because(model.CauseSuperseded, "The earlier run finished, so no retry is needed."))
}
