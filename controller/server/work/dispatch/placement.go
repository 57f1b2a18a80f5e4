package dispatch

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/runspec"
)

// Every server reads the whole queue and makes the same choice: a run goes to the server with the fewest
// active hosts, and a slice to the server of its agents. If they disagree, the claim in the
// database decides.

// yieldFor is how long a request is left to a server with less load. That one may have died, or
// lack the project.
const yieldFor = 300 * time.Millisecond

// yieldToAgentsFor is how long a slice is left to the server of its agents while that has a free
// slot. It may be unable to start the slice, as when it cannot fetch the commit.
const yieldToAgentsFor = 30 * time.Second

const (
	// slowAfter is how long a preparation may delay requests that are not known to share its hosts.
	slowAfter = time.Second
	// preparedFor is how long a finished preparation is kept while its request waits for another job.
	preparedFor = 10 * time.Second
)

// round is what a pass knows while it goes through the queued requests.
type round struct {
	pause   *model.Pause
	servers []model.Server
	// running includes the requests that this round has left to another server.
	running []*model.Request
	// preparing are the requests that this server is about to start. They keep their slots and their turn.
	preparing []*model.Request
	// slow are those whose preparation takes long. Only the first of each project is in preparing too.
	slow     []*model.Request
	blocked  map[string]bool // the jobs whose later requests must wait for an earlier one to start
	yielded  bool            // a request was left to another server
	outdated bool            // a claim was lost, so running may be incomplete
}

// startQueued starts the requests that are admitted and are this server's to run. soon reports
// that it should look again soon: it left one to another server, lost a claim, or a preparation may become slow.
func (dq *Queue) startQueued(ctx context.Context, queued, running []*model.Request) (soon bool, failures error) {
	if len(queued) == 0 {
		return false, nil
	}

	pause, perr := dq.DB.Pause(ctx)
	servers, err := dq.DB.Servers(ctx)
	if err := errors.Join(perr, err); err != nil || cluster.ByID(servers, dq.Cluster.ID).Draining {
		return false, err
	}

	r := &round{pause: pause, servers: servers, running: running, blocked: map[string]bool{}}
	checks := slices.DeleteFunc(slices.Clone(queued), func(q *model.Request) bool { return !queue.Yields(q) })
	for _, q := range append(slices.DeleteFunc(queued, queue.Yields), checks...) {
		err := core.ForRequest(q, func() error { return dq.place(ctx, r, q) })
		if core.StopsPass(ctx, err) {
			return false, err
		}
		if err != nil {
			failures = errors.Join(failures, err)
			r.blocked[q.FullName()] = true
		}
	}

	mayBecomeSlow := slices.ContainsFunc(r.preparing, func(q *model.Request) bool { return !slices.Contains(r.slow, q) })
	return r.yielded || r.outdated || mayBecomeSlow, failures
}

// place takes a queued request one step toward its start, here or on another server. Every pass decides
// anew, so a preparation is canceled when its request has to wait for more than a listing.
func (dq *Queue) place(ctx context.Context, r *round, q *model.Request) error {
	since := cmp.Or(dq.yielding.Get(q), time.Now())
	dq.yielding.Update(q, func(t *time.Time) { *t = time.Time{} })
	home := dq.agentServer(r, q)
	if home.ID != "" && home.Runs >= home.Slots && !dq.Cluster.Is(home.ID) { // it waits for its turn there
		return nil
	}
	if ok, err := dq.mayStart(ctx, r, q); !ok {
		return err
	}

	if q.Load = len(q.Options.Hosts); q.Load == 0 {
		n, err := dq.DB.JobHostCount(ctx, q.FullName())
		if err != nil {
			return err
		}
		q.Load = max(1, n)
	}

	dq.tasks.keep(q, taskList)
	dq.yielding.Update(q, func(t *time.Time) { *t = since })

	best, patience := home.ID, yieldToAgentsFor
	if best == "" {
		best, patience = leastLoaded(r.servers, slices.Concat(r.running, r.preparing), q.Server), yieldFor
	}
	betterElsewhere := best != "" && !dq.Cluster.Is(best)
	preparingHere := dq.tasks[taskKey{q.ID, taskPrepare}] != nil
	if betterElsewhere && !preparingHere && time.Since(since) < patience {
		q.Server = best
		r.yielded = r.yielded || home.ID == "" // the regular polls are soon enough for a slice
		r.running = append(r.running, q)
		return nil
	}
	return dq.startHere(ctx, r, q)
}

// agentServer returns the server that the agents of a slice were connected to, with its runs in
// this round. It returns the zero value for other requests, and if that server starts no runs of
// the job.
func (dq *Queue) agentServer(r *round, q *model.Request) model.Server {
	if q.Options.Parent == nil {
		return model.Server{}
	}
	s := cluster.ByID(r.servers, q.Options.Parent.Server)
	if !s.Up() || s.Draining || dq.Cluster.LacksProject(s.ID, q.Project) {
		return model.Server{}
	}
	return withLoad(s, r.running)
}

// mayStart reports whether nothing keeps this server from starting a queued request. It starts the
// listings that the answer depends on, and sets the request's Listing and Options.Held.
func (dq *Queue) mayStart(ctx context.Context, r *round, q *model.Request) (bool, error) {
	fresh := resultOf[model.Listing](dq.tasks, q, taskList)
	q.Listing = cmp.Or(fresh, q.Listing)
	if r.blocked[q.FullName()] {
		dq.tasks.keep(q, taskList)
		return false, nil
	}
	if dq.Requests.Full(q, slices.Concat(r.running, r.preparing)) && q.PipelineKind() == "" {
		return false, nil
	}

	others := slices.Clone(r.running)
	for _, other := range slices.Concat(r.preparing, r.slow) {
		n, err := dq.Requests.Reaches().Neighbor(ctx, q, other)
		if err != nil {
			return false, err
		}
		keepsTurn := other.Project == q.Project && !slices.Contains(r.slow, other)
		if n.HostsShared || keepsTurn {
			others = append(others, other)
		}
	}

	d, err := dq.Requests.Decide(ctx, q, r.pause, others)
	if err == nil && d.Wait == "" && runspec.ObeysHolds(q.Options) {
		q.Options.Held, err = dq.DB.HostsHeldFor(ctx, q.RunSpec)
	}
	if err != nil || dq.Requests.ForOthers(q, r.servers) {
		return false, err
	}

	if d.Unknown != nil && d.Unknown.State == model.RequestRunning {
		dq.keepPreparation(q, r.running)
		dq.listReach(ctx, q)
		dq.listReach(ctx, d.Unknown)
	}

	waits := d.Wait != ""
	if dq.awaitsListing(ctx, q, r.pause, waits, fresh != nil) {
		return false, nil
	}
	return !waits, nil
}

// startHere prepares a request in the background, and launches it in the first pass after that.
func (dq *Queue) startHere(ctx context.Context, r *round, q *model.Request) error {
	run := resultOf[prepared](dq.tasks, q, taskPrepare)
	switch {
	case run == nil || run.request.Digest() != q.Digest():
		err := dq.background(ctx, q, taskPrepare, func(ctx context.Context, q *model.Request) (any, error) { return dq.prepare(ctx, q, r.servers) })
		if errors.Is(err, errLater) { // another server is to start it
			return nil
		}
		if err != nil && !errors.Is(err, store.ErrRequestChanged) { // sweep reports it
			r.blocked[q.FullName()] = true
			return nil
		}
	case r.outdated:
		dq.tasks.keep(q, taskPrepare)
	default:
		err := dq.launch(ctx, run, r.running)
		if r.outdated = errors.Is(err, store.ErrRequestChanged); !r.outdated {
			if run.request.State == model.RequestRunning {
				r.running = append(r.running, run.request)
			}
			return err
		}
	}

	q.Server = dq.Cluster.ID
	q.Delegated = q.PipelineKind() != "" && !q.NeedsPlan()
	r.blocked[q.FullName()] = true

	t := dq.tasks[taskKey{q.ID, taskPrepare}]
	slow := t != nil && !t.ended && time.Since(t.started) >= slowAfter
	if !slow || !slices.ContainsFunc(r.slow, func(other *model.Request) bool { return other.Project == q.Project }) {
		r.preparing = append(r.preparing, q)
	}
	if slow {
		r.slow = append(r.slow, q)
	}
	return nil
}

// keepPreparation keeps the preparation of a request that waits for a run of another job. Otherwise
// frequent short runs would restart a slow one forever.
func (dq *Queue) keepPreparation(q *model.Request, running []*model.Request) {
	t := dq.tasks[taskKey{q.ID, taskPrepare}]
	sameJob := slices.ContainsFunc(running, func(r *model.Request) bool { return r.FullName() == q.FullName() })
	if t == nil || sameJob {
		return
	}

	stale := t.ended && time.Since(t.at) >= preparedFor
	if !stale {
		t.wanted = true
	}
}

// isActivePeer reports whether s is another server to which a request can be left.
func (dq *Queue) isActivePeer(s model.Server) bool {
	return s.Up() && !s.Draining && !dq.Cluster.Is(s.ID)
}

// forOtherCopy reports whether a request is left to the server that received it, which may have
// another copy of the project's directory.
func (dq *Queue) forOtherCopy(q *model.Request, servers []model.Server) bool {
	origin := cluster.ByID(servers, q.Server)
	return dq.isActivePeer(origin) && dq.Requests.Outdated(q) != ""
}

// forOtherRevisions reports whether a convergence request is left to the server that made it, because
// this one lacks the files or the requirements of the released revision.
func (dq *Queue) forOtherRevisions(ctx context.Context, q *model.Request, servers []model.Server) bool {
	if q.Options.Converge == nil {
		return false
	}

	origin := cluster.ByID(servers, q.Server)
	return dq.isActivePeer(origin) && !dq.Reconciler.Reproduces(ctx, q)
}

// withLoad returns a server with the runs and hosts that it has among some running requests.
func withLoad(s model.Server, running []*model.Request) model.Server {
	s.Runs = 0
	s.Hosts = 0
	for _, q := range running {
		if q.Server == s.ID && !queue.Yields(q) {
			s.Runs++
			s.Hosts += q.Load
		}
	}
	return s
}

// leastLoaded is the id of the server that should take the next run; "" if none can. Of equal
// ones it is the server that was asked, which need not be woken.
func leastLoaded(servers []model.Server, running []*model.Request, asked string) (best string) {
	least := 0
	for _, s := range servers {
		if s = withLoad(s, running); !s.TakesRuns() {
			continue
		}

		winsTie := s.Hosts == least && s.ID == asked
		if best == "" || s.Hosts < least || winsTie {
			best = s.ID
			least = s.Hosts
		}
	}
	return best
}
