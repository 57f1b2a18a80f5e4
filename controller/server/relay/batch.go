package relay

import (
	"context"
	"errors"
	"time"

	"volant/controller/server/storage/store"
	"volant/internal/panics"
	"volant/wire/outbound"
)

// A relay has one transaction at a time for its agents, and those that wait share it. The more
// agents arrive at once, the fewer commits each of them costs.

const (
	// A transaction takes no further write after maxBatch of them or after batchWithin, because
	// administrators and other servers wait for it.
	maxBatch    = 100
	batchWithin = 100 * time.Millisecond
)

// errRolledBack is the result of a write whose transaction another write has failed.
var errRolledBack = errors.New("the write of another host has failed")

// agentWrite is a part of a transaction.
type agentWrite struct {
	do     func(context.Context, *store.Tx) error
	result chan error // holds one
}

// writeForAgent calls do in a transaction that a connecting agent needs. If do returns a refusal,
// it must not have written. It may be called again after a rollback.
//
// The agent is postponed if the database stays busy. A write that has begun outlasts ctx: canceling
// it would waste the work of all agents and close the connection to PostgreSQL.
func (h *Hosts) writeForAgent(ctx context.Context, do func(context.Context, *store.Tx) error) error {
	queued, cancel := context.WithTimeout(ctx, outbound.AnswerWithin/2)
	defer cancel()
	w := agentWrite{do, make(chan error, 1)}
	var started chan error // gets the result of the transaction that this call has started
	for {
		writing := h.writing
		if started != nil {
			writing = nil
		}
		select {
		case h.writes <- w:
			if err := <-w.result; !errors.Is(err, errRolledBack) {
				return err
			}
		case writing <- struct{}{}:
			started = make(chan error, 1)
			go h.writeBatch(context.WithoutCancel(ctx), started) // ends with the transaction
		case err := <-started:
			if err != nil {
				return err
			}
			started = nil
		case <-queued.Done():
			return postpone("too many hosts are waiting for the database")
		}
	}
}

// writeBatch runs the waiting writes in one transaction. It takes them only once it may write, so
// an agent that has given up causes no write later. It sends done the error if it could not begin.
func (h *Hosts) writeBatch(ctx context.Context, done chan<- error) {
	var batch []agentWrite
	var results []error // of the writes that have returned, without the one that has failed
	err := panics.Catch(func() error {
		return h.DB.UpdateEnrolled(ctx, func(tx *store.Tx) error {
			for begun := time.Now(); len(batch) < maxBatch && time.Since(begun) < batchWithin; {
				var w agentWrite
				select {
				case w = <-h.writes:
				default:
					return nil
				}
				batch = append(batch, w)
				err := w.do(ctx, tx)
				if _, refused := errors.AsType[refusal](err); err != nil && !refused {
					return err
				}
				results = append(results, err)
			}
			return nil
		})
	})
	<-h.writing

	for i, w := range batch {
		switch {
		case err == nil:
			w.result <- results[i]
		case i < len(results) && len(results) < len(batch): // one host must not keep out the others
			w.result <- errRolledBack
		default:
			w.result <- err
		}
	}
	if len(batch) > 0 {
		err = nil
	}
	done <- err
}
