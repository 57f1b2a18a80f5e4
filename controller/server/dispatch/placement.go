package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/controller/server/cluster"
	"volant/controller/server/core"
	"volant/controller/server/model"
	"volant/controller/server/queue"
	"volant/controller/server/store"
)

// Every server reads the whole queue and comes to the same choice: a run goes to the server with
// the fewest hosts at work. The claim in the database decides where they disagree.

// yieldFor is how long a request is left to a server with less load. That one may have died, or
// lack the project.
const yieldFor = 300 * time.Millisecond

// startQueued starts the requests that are admitted and are this server's to run. yielded reports
// that it left one to another server, or lost a claim, and should look again soon.
func (dq *Queue) startQueued(ctx context.Context, queued, running []*model.Request) (yielded bool, err error) {
	if len(queued) == 0 {
		return false, nil
	}
	pause, perr := dq.DB.Pause(ctx)
	servers, err := dq.DB.Servers(ctx)
	if err := errors.Join(perr, err); err != nil || cluster.ByID(servers, dq.Cluster.ID).Draining {
		return false, err
	}
	var failures error
	failedJobs := map[string]bool{} // their later requests keep their order
	fail := func(q *model.Request, err error) {
		failures = errors.Join(failures, fmt.Errorf("request %d: %w", q.ID, err))
		failedJobs[q.FullName()] = true
	}
	checks := slices.DeleteFunc(slices.Clone(queued), func(q *model.Request) bool { return !queue.Yields(q) })
	for _, q := range append(slices.DeleteFunc(queued, queue.Yields), checks...) {
		since := cmp.Or(dq.waiting.Get(q).yielding, time.Now())
		var fresh *model.Listing
		dq.waiting.Update(q, func(l *waiting) { l.yielding, fresh, l.fresh = time.Time{}, l.fresh, nil })
		q.Listing = cmp.Or(fresh, q.Listing)
		if failedJobs[q.FullName()] || dq.Requests.Full(q, running) && q.PipelineKind() == "" {
			continue
		}
		var wait string
		err := core.Recovered(func() (err error) {
			wait, err = dq.Requests.WaitReason(ctx, q, pause, running)
			if err == nil && wait == "" {
				q.Options.Held, err = dq.Holds.HeldHosts(ctx, q)
			}
			return err
		})
		if core.StopsPass(ctx, err) {
			return false, err
		}
		if err != nil {
			fail(q, err)
			continue
		}
		if dq.Requests.ForOthers(q, servers) || dq.forOtherRelease(ctx, q, servers) || dq.awaitsListing(ctx, q, pause, wait != "", fresh != nil) || wait != "" {
			continue
		}
		if q.Load = len(q.Options.Hosts); q.Load == 0 {
			if q.Load, err = dq.DB.JobHostCount(ctx, q.FullName()); err != nil {
				return false, err
			}
		}
		q.Load = max(1, q.Load)
		dq.waiting.Update(q, func(l *waiting) { l.yielding = since })
		if best := leastLoaded(servers, running, q.Server); best != "" && !dq.Cluster.Is(best) && time.Since(since) < yieldFor {
			q.Server, yielded = best, true
			dq.waiting.Update(q, func(l *waiting) { l.fresh = fresh })
			running = append(running, q)
			continue
		}
		err = core.Recovered(func() error { return dq.start(ctx, q, running) })
		if errors.Is(err, store.ErrRequestChanged) {
			return true, failures
		}
		if core.StopsPass(ctx, err) {
			return false, err
		}
		if err != nil {
			fail(q, err)
		}
		if q.State == model.RequestRunning {
			running = append(running, q)
		}
	}
	return yielded, failures
}

// leastLoaded is the id of the server that should take the next run; "" if none can. Of equal
// ones it is the server that was asked, which need not be woken.
func leastLoaded(servers []model.Server, running []*model.Request, asked string) (best string) {
	least := 0
	for _, s := range servers {
		s.Runs, s.Hosts = 0, 0
		for _, q := range running {
			if q.Server == s.ID && !queue.Yields(q) {
				s.Runs, s.Hosts = s.Runs+1, s.Hosts+q.Load
			}
		}
		if s.TakesRuns() && (best == "" || s.Hosts < least || s.Hosts == least && s.ID == asked) {
			best, least = s.ID, s.Hosts
		}
	}
	return best
}
