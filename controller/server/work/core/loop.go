package core

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/storage/store"
	"volant/internal/panics"
)

// Loop calls pass after every change until ctx is canceled. pass returns the longest time until it
// must be called again, or 0 if only a change can give it work. what names it in the log.
func (e *Env) Loop(ctx context.Context, what string, pass func(context.Context) (time.Duration, error)) {
	requests, stopRequests := e.DB.Listen(queueTopic)
	defer stopRequests()
	servers, stopServers := e.DB.Listen(cluster.Topic)
	defer stopServers()
	for ctx.Err() == nil {
		_, changed := e.History.Changes.Value() // before the pass, so that nothing is missed
		_, woken := e.wakeups.Value()
		var next time.Duration
		err := panics.Catch(func() (err error) {
			next, err = pass(ctx)
			return err
		})
		if err != nil {
			next = cmp.Or(next, PollInterval)
			if !StopsPass(ctx, err) { // the heartbeat logs an outage once
				e.Log.Error("A pass of a service failed", "task", what, "error", err)
			}
		}
		var later <-chan time.Time
		if next > 0 {
			later = time.After(next)
		}
		select {
		case <-woken:
		case <-changed:
		case <-requests:
		case <-servers:
		case <-later:
		case <-ctx.Done():
		}
	}
}

// Wake starts a pass of the loops of this server.
func (e *Env) Wake() { e.wakeups.Add() }

// ForRequest does a part of a pass for one request. It returns a panic as an error, and ignores that
// another writer was first.
func ForRequest(q *model.Request, do func() error) error {
	return OfRequest(q.ID, Ignore(panics.Catch(do), store.ErrRequestChanged))
}

// OfRequest adds the number of a request to an error, unless that is nil.
func OfRequest(id int64, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("request %d: %w", id, err)
}

// Ignore returns nil for an expected error.
func Ignore(err, expected error) error {
	if errors.Is(err, expected) {
		return nil
	}
	return err
}

// queueTopic is notified when a request has changed.
const queueTopic = "queue"

// Changed wakes the queues of all servers and updates open pages.
func (e *Env) Changed() {
	e.DB.NotifyOthers(queueTopic)
	e.History.Changes.Add()
}

// PollInterval is the longest time between two passes while a window may open, or a run or an
// approval time out.
const PollInterval = 5 * time.Second

// StopsPass reports whether an error concerns all requests.
func StopsPass(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || errors.Is(err, store.ErrUnavailable))
}

// Transient reports whether an error says nothing about a request, so that a later pass tries again.
func Transient(err error) bool {
	return errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrRequestChanged) || errors.Is(err, context.Canceled) || errors.As(err, new(projects.NotReadyError))
}
