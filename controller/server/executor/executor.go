// Package executor accepts requests for runs, and starts, adopts and stops their processes. It
// gathers the facts and stores the results; package queue makes the decisions.
//
// A run is an ordinary `volant playbook` in a session of its own, so it outlives a restart of the
// server. The next server finds it by its record, which the run keeps locked until it ends.
package executor

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/live"
	"volant/controller/server/model"
	"volant/controller/server/pipeline/promgate"
	"volant/controller/server/projects"
	"volant/controller/server/runindex"
	"volant/controller/server/settings"
	"volant/controller/server/store"
)

// Config holds the dependencies of an Executor.
type Config struct {
	Address  string // of the pages, without a final slash
	Dir      string // the data directory
	Program  string // volant
	Version  string // the release of Program
	DB       *store.DB
	Cluster  *cluster.Member
	History  *runindex.History
	Live     *live.Watcher
	Access   *auth.Access
	Settings *settings.Settings
	Log      *slog.Logger
	Projects *projects.Manager
	Now      func() time.Time
	// PipelineChanged is optional. It is called in the transaction in which a pipeline starts (before
	// is nil), changes its state, or goes from one approval to the next.
	PipelineChanged func(ctx context.Context, tx *store.Tx, before, after *model.Pipeline) error
	// RemediationStopped is optional. It is called in the transaction in which remediation stops on some
	// hosts or, without hosts, for a job.
	RemediationStopped func(ctx context.Context, tx *store.Tx, project, job string, hosts []string, reason string) error
	// AlertsRefused is optional. It is called in the transaction that stores the refusal.
	AlertsRefused func(ctx context.Context, tx *store.Tx, project, job, why string, hosts []string) error
}

// Executor runs requests. It is safe for concurrent use.
type Executor struct {
	Config
	sealer      *cluster.Sealer
	wakeups     chan struct{}
	revocations chan struct{} // receives when hosts must learn of revoked keys
	done        chan struct{} // closed when Run returns
	work        tasks
	behindSince atomic.Pointer[time.Time] // the start of the oldest pass that has not succeeded
	questions   atomic.Int32              // calls of AskHosts in progress
	listings    atomic.Int32              // requests whose hosts are being listed
	inventories inventoryCache
	holdChecks  map[int64]holdCheck // by hold
	evaluate    func(context.Context, promgate.Config, string, model.Gate, []string, time.Time, time.Time) model.GateResult

	mu    sync.Mutex
	local map[int64]*local // by open request
}

// New returns an Executor, which starts nothing until Run is called.
func New(c Config) (_ *Executor, err error) {
	e := &Executor{
		Config: c, sealer: c.Cluster.Sealer, local: map[int64]*local{}, holdChecks: map[int64]holdCheck{}, evaluate: promgate.Evaluate,
		wakeups: make(chan struct{}, 1), revocations: make(chan struct{}, 1), done: make(chan struct{}),
	}
	e.work.log = c.Log
	e.inventories.entries, e.inventories.wanted = map[string]*cachedInventory{}, make(chan inventoryRequest, maxInventories)
	if e.sealer == nil { // a single server: the key exists only in this process
		e.sealer, err = cluster.NewSealer([]byte(rand.Text()))
	}
	return e, err
}

func userError(format string, args ...any) error {
	return model.UserError(fmt.Sprintf(format, args...))
}

// ignoring returns nil for an expected error.
func ignoring(err, expected error) error {
	if errors.Is(err, expected) {
		return nil
	}
	return err
}

// signal sends to a channel with a buffer of one, unless a signal is pending.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// queueTopic is notified when a request has changed.
const queueTopic = "queue"

// changed wakes the queues of all servers and updates open pages.
func (e *Executor) changed() {
	e.DB.NotifyOthers(queueTopic)
	e.History.Changes.Add()
}

// pollInterval is the longest time between two passes while a window may open, or a run or an
// approval time out.
const pollInterval = 5 * time.Second

// Run processes the queue until ctx is canceled. Runs continue after that.
func (e *Executor) Run(ctx context.Context) error {
	defer e.work.Wait()
	defer close(e.done)
	queue, stopQueue := e.DB.Listen(queueTopic)
	defer stopQueue()
	servers, stopServers := e.DB.Listen(cluster.Topic)
	defer stopServers()
	for range maxListings {
		e.work.Go(func() { e.listInventories(ctx) }) // ends with ctx
	}
	for {
		_, changed := e.History.Changes.Value() // before the pass, so that nothing is missed
		e.Awaited()
		var next time.Duration
		err := Recovered(func() (err error) {
			next, err = e.pass(ctx)
			return err
		})
		if err == nil {
			e.behindSince.Store(nil)
		} else {
			next = cmp.Or(next, pollInterval)
			if !stopsPass(ctx, err) { // the heartbeat logs an outage once
				e.Log.Error("Processing the queue of runs failed", "error", err)
			}
		}
		var later <-chan time.Time
		if next > 0 {
			later = time.After(next)
		}
		select {
		case <-e.wakeups:
		case <-changed:
		case <-queue:
		case <-servers:
		case <-e.revocations:
			e.work.Go(func() { e.contactHosts(ctx) }) // ends with ctx
		case <-later:
		case <-ctx.Done():
			return nil
		}
	}
}

// Awaited starts the clock of Late, although Run may be called later.
func (e *Executor) Awaited() { e.behindSince.CompareAndSwap(nil, new(e.Now())) }

// Late is how long the queue has been behind. Runs that wait for other runs, a window or an
// approval do not count.
func (e *Executor) Late() time.Duration {
	if since := e.behindSince.Load(); since != nil {
		return max(0, e.Now().Sub(*since))
	}
	return 0
}

// pass advances all open requests. It returns the time until the next pass, or 0 if only an event
// can change anything. It writes only what has changed, because all servers share one writer.
func (e *Executor) pass(ctx context.Context) (next time.Duration, err error) {
	if err := e.link(ctx); err != nil {
		return 0, err
	}
	open, err := e.DB.OpenRequests(ctx)
	if err != nil {
		return 0, err
	}
	e.forgetClosed(open)
	var queued, running []*model.Request
	var failures error // of single requests
	soonest := pollInterval
	for _, q := range open {
		var exited bool
		var deadline time.Time
		err := forRequest(q, func() (err error) {
			if q.Delegated {
				deadline, err = e.drive(ctx, q)
			} else if q.State == model.RequestRunning {
				exited, err = e.supervise(ctx, q)
			} else if err = e.bind(ctx, q); err == nil {
				err = errors.Join(e.cancelNeedlessRetry(ctx, q), e.expire(ctx, q))
			}
			e.listForApprover(ctx, q)
			return err
		})
		if stopsPass(ctx, err) {
			return 0, err
		}
		failures = errors.Join(failures, err)
		if deadline.After(e.Now()) {
			soonest = min(soonest, max(time.Millisecond, deadline.Sub(e.Now())))
		}
		if q.State == model.RequestQueued && err == nil {
			queued = append(queued, q)
		} else if q.State == model.RequestRunning && (!exited || mayLockOut(q) || q.Options.PlanFor != 0) {
			running = append(running, q)
		}
		next = pollInterval
	}
	err = e.advancePlans(ctx, open)
	if stopsPass(ctx, err) {
		return 0, err
	}
	failures = errors.Join(failures, err)
	queued = slices.DeleteFunc(queued, func(q *model.Request) bool { return q.State != model.RequestQueued })
	if holds, err := e.releaseChanged(ctx, "", ""); err != nil {
		return 0, err
	} else if holds { // the files of a directory change unannounced
		next = pollInterval
	}
	yielded, err := e.startQueued(ctx, queued, running)
	if yielded {
		next = yieldFor / 2
	} else if e.DB.Shared() { // a server that dies sends no notification
		next = pollInterval
	}
	return min(next, soonest), errors.Join(err, failures)
}

// forRequest does a part of a pass for one request. It returns a panic as an error, and ignores that
// another writer was first.
func forRequest(q *model.Request, do func() error) error {
	if err := ignoring(Recovered(do), store.ErrRequestChanged); err != nil {
		return fmt.Errorf("request %d: %w", q.ID, err)
	}
	return nil
}

// stopsPass reports whether an error concerns all requests.
func stopsPass(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || errors.Is(err, store.ErrUnavailable))
}

// Forget deletes requests that finished long ago.
func (e *Executor) Forget(ctx context.Context, now time.Time) error {
	return e.DB.Update(ctx, func(tx *store.Tx) error { return tx.DeleteRequests(ctx, now.AddDate(0, 0, -400)) })
}
