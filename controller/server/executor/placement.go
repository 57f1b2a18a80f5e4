package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/controller/server/cluster"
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
func (e *Executor) startQueued(ctx context.Context, queued, running []*model.Request) (yielded bool, err error) {
	if len(queued) == 0 {
		return false, nil
	}
	pause, perr := e.DB.Pause(ctx)
	servers, err := e.DB.Servers(ctx)
	if err := errors.Join(perr, err); err != nil || cluster.ByID(servers, e.Cluster.ID).Draining {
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
		since := cmp.Or(e.localOf(q).yielding, time.Now())
		var fresh *model.Listing
		e.update(q, func(l *local) { l.yielding, fresh, l.fresh = time.Time{}, l.fresh, nil })
		q.Listing = cmp.Or(fresh, q.Listing)
		if failedJobs[q.FullName()] || e.full(q, running) && q.PipelineKind() == "" {
			continue
		}
		var wait string
		err := Recovered(func() (err error) {
			wait, err = e.waitReason(ctx, q, pause, running)
			if err == nil && wait == "" {
				q.Options.Held, err = e.heldHosts(ctx, q)
			}
			return err
		})
		if stopsPass(ctx, err) {
			return false, err
		}
		if err != nil {
			fail(q, err)
			continue
		}
		if e.forOthers(q, servers) || e.forOtherRelease(ctx, q, servers) || e.awaitsListing(ctx, q, pause, wait != "", fresh != nil) || wait != "" {
			continue
		}
		if q.Load = len(q.Options.Hosts); q.Load == 0 {
			if q.Load, err = e.DB.JobHostCount(ctx, q.FullName()); err != nil {
				return false, err
			}
		}
		q.Load = max(1, q.Load)
		e.update(q, func(l *local) { l.yielding = since })
		if best := leastLoaded(servers, running, q.Server); best != "" && !e.Cluster.Is(best) && time.Since(since) < yieldFor {
			q.Server, yielded = best, true
			e.update(q, func(l *local) { l.fresh = fresh })
			running = append(running, q)
			continue
		}
		err = Recovered(func() error { return e.start(ctx, q, running) })
		if errors.Is(err, store.ErrRequestChanged) {
			return true, failures
		}
		if stopsPass(ctx, err) {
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

// full reports whether this server has no slot for a request. The checks of hints take none from
// other requests, and leave the last one free unless it is the only one.
func (e *Executor) full(q *model.Request, running []*model.Request) bool {
	free := e.Settings.Current().RunsAtOnce
	if queue.Yields(q) {
		free = max(1, free-1)
	}
	for _, r := range running {
		if e.Cluster.Is(r.Server) && !r.Delegated && (queue.Yields(q) || !queue.Yields(r)) {
			free--
		}
	}
	return free <= 0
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

// forOthers reports whether a request would fail here, while another server may be able to run it.
func (e *Executor) forOthers(q *model.Request, servers []model.Server) bool {
	others := slices.DeleteFunc(slices.Clone(servers), func(s model.Server) bool { return !s.Up() || e.Cluster.Is(s.ID) })
	if len(others) == 0 {
		return false
	}
	if !e.Projects.Runnable()[q.Project] {
		return slices.ContainsFunc(others, func(s model.Server) bool { return !e.Cluster.LacksProject(s.ID, q.Project) })
	}
	if q.Sealed != "" && e.unseal(q) == nil || e.lacksIdentity(q.RunSpec) {
		return slices.ContainsFunc(others, func(s model.Server) bool { return s.KeyID != e.sealer.ID() })
	}
	p, _, err := e.currentJob(q)
	origin := cluster.ByID(others, q.Server)
	if !origin.Up() || err != nil {
		return origin.Up()
	}
	// The server that received the request has its commit, or may have another copy of its directory.
	_, err = e.requestedProject(q, p)
	return !origin.Draining && (err != nil || e.Outdated(q) != "")
}

// noServer says why no server takes a request; "" if one does.
func (e *Executor) noServer(ctx context.Context, q *model.Request, running []*model.Request) (string, error) {
	servers, err := e.DB.Servers(ctx)
	servers = slices.DeleteFunc(servers, func(s model.Server) bool { return !s.Up() })
	switch {
	case err != nil:
		return "", err
	case len(servers) > 0 && !slices.ContainsFunc(servers, func(s model.Server) bool { return !s.Draining }):
		return "All servers are drained. Run volant serve undrain to let one start runs again.", nil
	case len(servers) > 1 && !slices.ContainsFunc(servers, func(s model.Server) bool { return !s.Draining && !e.Cluster.LacksProject(s.ID, q.Project) }):
		return "Every server that has this project is drained or down.", nil
	case len(servers) <= 1 && e.full(q, running):
		return "The server has reached max_concurrent_runs.", nil
	case len(servers) > 1 && !slices.ContainsFunc(servers, model.Server.TakesRuns):
		return "All servers have reached max_concurrent_runs.", nil
	}
	return "", nil
}
