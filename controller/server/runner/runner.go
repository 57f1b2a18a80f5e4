// Package runner runs the jobs of projects. Each run is an ordinary `volant playbook` with
// a session of its own, so that it outlives a restart of the server: what is known of it
// afterwards is its record, which it keeps locked until it ends.
//
//	Ask        puts a run into the queue, or before a second person
//	Again      is what to ask for to repeat a run on some of its hosts
//	Run        starts what waits, and looks after what runs
//	Cancel     interrupts a run
package runner

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/history"
	"volant/controller/server/live"
	"volant/controller/server/projects"
	"volant/controller/server/settings"
	"volant/controller/server/store"
)

// Runner runs jobs. Several goroutines may use it.
type Runner struct {
	Config
	wake chan struct{}
	work sync.WaitGroup
	// What Run does, to tell whether it is late.
	queue     duty
	questions atomic.Int32 // that hosts are asked
	// yielded are requests that could begin but have not, and since when. Only Run uses it.
	yielded     map[int64]time.Time
	revocations chan struct{} // holds one when hosts are to be told of revoked keys

	mu          sync.Mutex
	secrets     map[int64]map[string]string // answers of requests that wait, which are not stored
	children    map[int64]*child            // processes of this server, by their requests
	interrupted map[int64]time.Time         // requests whose runs the server ended
	ended       map[int64]bool              // requests whose processes are gone: their places are free
	adopted     map[int64]bool              // requests whose processes an earlier server started
	ending      chan struct{}               // closed when Run ends
}

// Config is what a runner needs.
type Config struct {
	Dir      string // the data directory
	Program  string // volant
	DB       *store.DB
	Cluster  *cluster.Member // nil: a single server that is not listed
	History  *history.History
	Live     *live.Watcher
	Access   *auth.Access
	Settings *settings.Settings
	Log      *slog.Logger
	Projects *projects.Manager
	// Now tells the time; nil: the clock does.
	Now func() time.Time
}

// New makes a runner, which begins with Run.
func New(c Config) *Runner {
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Cluster == nil {
		c.Cluster = cluster.New(cluster.Config{DB: c.DB})
	}
	r := &Runner{
		Config: c, wake: make(chan struct{}, 1),
		secrets: map[int64]map[string]string{}, children: map[int64]*child{}, interrupted: map[int64]time.Time{},
		ended: map[int64]bool{}, adopted: map[int64]bool{}, ending: make(chan struct{}), revocations: make(chan struct{}, 1),
	}
	c.Projects.Pushed, c.Projects.InUse = r.pushed, r.inUse
	return r
}

// report logs the error of something that is tried again every few seconds. An outage of the
// database is logged once, by the heartbeat.
func (r *Runner) report(message string, err error, args ...any) {
	if !errors.Is(err, store.ErrUnavailable) {
		r.Log.Error(message, append(args, "error", err)...) //nolint:sloglint // callers pass constants
	}
}

// look makes Run look at the queue.
func (r *Runner) look() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// again is how often the queue is looked at while something waits for a window, or could
// take too long.
const again = 5 * time.Second

// Run starts what waits, until ctx ends. Runs go on.
func (r *Runner) Run(ctx context.Context) error {
	defer r.work.Wait()
	defer close(r.ending)
	r.serveQueue(ctx)
	return nil
}

// serveQueue looks at the queue whenever something may have changed, until ctx ends.
func (r *Runner) serveQueue(ctx context.Context) {
	queue, stopQueue := r.DB.Listen(queueTopic)
	defer stopQueue()
	servers, stopServers := r.DB.Listen(cluster.Topic)
	defer stopServers()
	for {
		_, changed := r.History.Changes.Value() // before the look: nothing is missed
		r.queue.begins(r.Now())
		open, err := r.step(ctx)
		if err != nil && ctx.Err() == nil {
			r.report("The queue of runs cannot be looked after", err)
		} else {
			r.queue.next(time.Time{})
		}
		var later <-chan time.Time
		if len(r.yielded) > 0 && err == nil && r.DB.Shared() {
			later = time.After(yieldFor / 2)
		} else if open || err != nil || r.DB.Shared() { // a server that dies sends no notification
			later = time.After(again)
		}
		select {
		case <-r.wake:
		case <-changed:
		case <-queue:
		case <-servers:
		case <-r.revocations:
			r.work.Go(func() { r.contactHosts(ctx) }) // ends with ctx
		case <-later:
		case <-ctx.Done():
			return
		}
	}
}

// step looks at all requests that are not over. open says that there are some.
func (r *Runner) step(ctx context.Context) (open bool, err error) {
	if err := r.follow(ctx); err != nil {
		return true, err
	}
	list, err := r.requests(ctx, isOpen+" AND state <> 'asked' ORDER BY id")
	if err != nil {
		return true, err
	}
	r.forgetEnded(list)
	var waiting, running []*Request
	for _, q := range list {
		if q.State == Running && r.Cluster.Is(q.Server) {
			err = r.supervise(ctx, q)
		} else if q.State == Waiting && q.Attempt > 1 {
			err = r.withdrawNeedless(ctx, q)
		}
		if err != nil {
			return true, err
		}
		switch q.State {
		case Waiting:
			waiting = append(waiting, q)
		case Running:
			running = append(running, q)
		}
	}
	return len(list) > 0, r.startWaiting(ctx, waiting, running)
}

// supervise looks after a running request of this server, and updates its State.
func (r *Runner) supervise(ctx context.Context, q *Request) error {
	if back, err := r.requeued(ctx, q); back || err != nil {
		return err
	}
	if r.lost(q) {
		q.State = Broken
		return r.set(ctx, "UPDATE requests SET state = 'broken', sealed = '', error = $1 WHERE id = $2 AND run = '' AND state = 'running'",
			"The server ended while it started this run, which left no record.", q.ID)
	}
	if r.hasEnded(q) { // its record says so soon
		q.State = Over
		return nil
	}
	r.guard(ctx, q)
	return r.obeyStop(ctx, q)
}
