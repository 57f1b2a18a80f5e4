package dispatch

import (
	"context"
	"errors"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
)

const (
	MaxAttempts  = maxAttempts
	StopWithin   = stopWithin
	VoidInterval = voidInterval
)

var AllowsRetry = allowsRetry

func (dq *Queue) Pass(ctx context.Context) (time.Duration, error) { return dq.pass(ctx) }

func (dq *Queue) EnforceLimits(ctx context.Context, q *model.Request) { dq.enforceLimits(ctx, q) }

func (dq *Queue) RetryOf(q *model.Request) *model.Request { return dq.retryOf(q) }

func (dq *Queue) Supervise(ctx context.Context, q *model.Request, p *store.RequestRun) (exited bool, err error) {
	return dq.supervise(ctx, q, p)
}

// Start prepares and launches a request, whatever it would have to wait for.
func (dq *Queue) Start(ctx context.Context, q *model.Request, running []*model.Request) error {
	run, err := dq.prepare(ctx, q, nil)
	if run == nil || err != nil {
		return err
	}
	return dq.launch(ctx, run, running)
}

// AdvancePlans advances only the plans of some requests.
func (dq *Queue) AdvancePlans(ctx context.Context, open []*model.Request) (err error) {
	dq.tasks.collect()
	for _, q := range open {
		err = errors.Join(err, core.ForRequest(q, func() error { return dq.advancePlan(ctx, q, open) }))
		for _, t := range dq.tasks {
			<-t.done
		}
	}
	dq.tasks.collect()
	for _, t := range dq.tasks {
		err = errors.Join(err, t.failure)
	}
	return err
}
