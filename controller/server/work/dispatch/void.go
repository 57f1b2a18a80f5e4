package dispatch

import (
	"context"
	"time"

	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
)

// voidInterval is how often a request that awaits approval is compared with its project.
const voidInterval = 30 * time.Second

// voidCheck is the latest comparison of a request with its project.
type voidCheck struct {
	at   time.Time
	void bool
}

// watchForVoid starts the comparison of a request that awaits approval when it is due.
func (dq *Queue) watchForVoid(ctx context.Context, q *model.Request) {
	if q.State != model.RequestAwaitingApproval || q.Definition == nil || q.Unsupported {
		return
	}

	switch last := dq.voidChecks.Get(q).at; {
	case last.IsZero():
		dq.voidChecks.Update(q, func(c *voidCheck) { c.at = time.Now() })
	case time.Since(last) >= voidInterval:
		dq.inBackground(ctx, q, taskVoid, dq.closeIfVoid)
	}
}

// closeIfVoid is the task that closes a request that nobody can approve any more. It takes two
// comparisons in a row, because a directory may have a temporary file.
func (dq *Queue) closeIfVoid(ctx context.Context, q *model.Request) error {
	if err := dq.Reconciler.CancelIfOlderThanRejection(ctx, q); err != nil {
		return err
	}

	servers, err := dq.DB.Servers(ctx)
	if err != nil {
		return err
	}

	why := ""
	if !dq.isActivePeer(cluster.ByID(servers, q.Server)) { // that server may have another copy
		if why, err = requests.Void(ctx, dq.Requests, q); err != nil {
			return err
		}
	}
	wasVoid := dq.voidChecks.Get(q).void
	dq.voidChecks.Update(q, func(c *voidCheck) { *c = voidCheck{at: time.Now(), void: why != ""} })
	if why == "" || !wasVoid {
		return nil
	}

	if err := dq.Requests.Apply(ctx, q, queue.Expire, requests.Because(model.CauseExpired, why)); err != nil {
		return err
	}
	dq.Requests.Audit(ctx, "run expired", q, why)
	return nil
}
