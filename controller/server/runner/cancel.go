package runner

import (
	"context"
	"database/sql"
	"errors"

	"volant/controller/server/auth"
)

// Cancel interrupts a run, or takes a request back.
func (r *Runner) Cancel(ctx context.Context, id int64) error {
	q, err := r.Request(ctx, id)
	if err != nil {
		return err
	}
	p := auth.From(ctx)
	if p == nil || !p.Role.May(auth.Operator) {
		return mistake("This needs the role operator.")
	}
	switch q.State {
	case Asked, Waiting:
		var done bool
		err := r.DB.Write(ctx, func(tx *sql.Tx) (err error) {
			done, err = update(ctx, tx, "UPDATE requests SET state = 'withdrawn', sealed = '', error = $1 WHERE id = $2 AND state IN ('asked', 'waiting')", "Withdrawn by "+p.Name+".", id)
			return err
		})
		if err != nil {
			return err
		}
		if !done { // it has just begun
			return r.Cancel(ctx, id)
		}
	case Running:
		if err := r.stop(ctx, q, "Cancelled by "+p.Name+"."); err != nil {
			return ignoring(err, errTwice)
		}
	default:
		return mistake("This run is over.")
	}
	r.mu.Lock()
	delete(r.secrets, id)
	r.mu.Unlock()
	r.Access.Log(ctx, "run cancelled", q.Project+"/"+q.Job, q.Run)
	r.look()
	return nil
}

// stop interrupts a run on whichever server has it, and notes why. The note comes first, so
// that the run is not retried. A run of this server is interrupted even if it cannot be written.
func (r *Runner) stop(ctx context.Context, q *Request, why string) error {
	own := r.Cluster.Is(q.Server) && (q.Run != "" || r.isChild(q.ID))
	err := r.set(ctx, "UPDATE requests SET stop = stop + 1, stopped = CASE WHEN $1 THEN stop + 1 ELSE stopped END, error = $2 WHERE id = $3 AND state = 'running'", own, why, q.ID)
	if own {
		if err := r.interruptOnce(q); err != nil {
			return err
		}
	}
	return err
}

// obeyStop interrupts a run of this server that was cancelled through another one, or before it
// had a process.
func (r *Runner) obeyStop(ctx context.Context, q *Request) error {
	if q.stop == q.stopped {
		return nil
	}
	if err := r.interruptOnce(q); err != nil && !errors.Is(err, errTwice) {
		return nil //nolint:nilerr // it has ended, or its process is found at the next look
	}
	return r.set(ctx, "UPDATE requests SET stopped = $1 WHERE id = $2 AND stopped < $1", q.stop, q.ID)
}

// interruptOnce returns errTwice for a double click: a second interrupt would leave hosts in
// the middle of a task.
func (r *Runner) interruptOnce(q *Request) error {
	r.mu.Lock()
	if last, told := r.interrupted[q.ID]; told && r.Now().Sub(last).Abs() < twiceWithin {
		r.mu.Unlock()
		return errTwice
	}
	r.interrupted[q.ID] = r.Now()
	r.mu.Unlock()
	err := r.interrupt(q)
	if err != nil {
		r.mu.Lock()
		delete(r.interrupted, q.ID)
		r.mu.Unlock()
	}
	return err
}

func (r *Runner) isChild(request int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.children[request] != nil
}
