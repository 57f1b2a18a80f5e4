package plugins

import (
	"context"
	"errors"

	"volant/internal/py/value"
)

// executors are separate helpers, because those that ran action plugins connect to hosts differently.
func (h *Helper) executors() *Helper {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.apart == nil {
		h.apart = New(h.opt)
		h.apart.starting, h.apart.patience = make(chan struct{}, maxHelpers), executorPatience
	}
	return h.apart
}

// execute runs a frame in an executor. A task keeps its executor until it ends, so that its loop
// items and retries share one connection, as in ansible-core.
func (h *Helper) execute(ctx context.Context, frame *value.Dict, on serve) (any, error) {
	pool := h.executors()
	s, done := h.session(ctx)
	defer done()
	p := s.executor.Swap(nil)
	if p == nil {
		var err error
		if p, err = pool.take(ctx); err != nil {
			return nil, err
		}
	}
	v, err := p.call(ctx, frame, on)
	if errors.As(err, new(*errDied)) || ctx.Err() != nil {
		pool.drop(p)
		return nil, err
	}
	h.release(ctx, s.executor.Swap(p))
	return v, err
}

// release closes the connection of an executor and frees it for other tasks. p may be nil.
func (h *Helper) release(ctx context.Context, p *process) {
	if p == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, disconnectTimeout)
	defer cancel()
	if _, err := p.call(ctx, op("release"), notes(h.sink())); err != nil {
		h.executors().drop(p)
		return
	}
	h.executors().give(p)
}
