package runner

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/controller/server/cluster"
)

// Every server reads the whole queue and comes to the same choice: a run goes to the server with
// the fewest hosts at work. The claim in the database decides where they disagree.

// queueTopic is notified when a request has changed.
const queueTopic = "queue"

// yieldFor is how long a request is left to a server with less load. That one may have died, or
// lack the project.
const yieldFor = 300 * time.Millisecond

// changed wakes the other servers.
func (r *Runner) changed() {
	if r.DB.Shared() {
		r.DB.Notify(queueTopic)
	}
}

// startWaiting starts the requests that may begin and are this server's to run.
func (r *Runner) startWaiting(ctx context.Context, waiting, running []*Request) error {
	yielded := r.yielded
	r.yielded = map[int64]time.Time{}
	if len(waiting) == 0 {
		return nil
	}
	paused, perr := r.Paused(ctx)
	servers, err := cluster.List(ctx, r.DB)
	if err := errors.Join(perr, err); err != nil || cluster.ByID(servers, r.Cluster.ID).Draining {
		return err
	}
	for _, q := range waiting {
		if r.owned(running) >= r.Settings.RunsAtOnce || paused.holds(q) || r.forOthers(q, servers) {
			continue
		}
		if obstacle, err := r.obstacle(ctx, q, running); err != nil {
			return err
		} else if obstacle != "" {
			continue
		}
		if q.hosts, err = r.estimateHosts(ctx, q); err != nil {
			return err
		}
		since := cmp.Or(yielded[q.ID], time.Now())
		if best := leastLoaded(servers, running, q.Server); best != "" && !r.Cluster.Is(best) && time.Since(since) < yieldFor {
			q.Server, r.yielded[q.ID] = best, since
		} else {
			q.beside = running
			if r.start(ctx, q); q.State == Waiting { // the queue has changed, or the database fails
				r.yielded[q.ID] = since
				return nil
			}
		}
		running = append(running, q)
	}
	return nil
}

// owned counts the requests of this server.
func (r *Runner) owned(list []*Request) (n int) {
	for _, q := range list {
		if r.Cluster.Is(q.Server) {
			n++
		}
	}
	return n
}

// leastLoaded is the id of the server that should take the next run; "" if none can. Of equal
// ones it is the server that was asked, which need not be woken.
func leastLoaded(servers []cluster.Server, running []*Request, asked string) (best string) {
	least := 0
	for _, s := range servers {
		s.Runs, s.Hosts = 0, 0
		for _, q := range running {
			if q.Server == s.ID {
				s.Runs, s.Hosts = s.Runs+1, s.Hosts+q.hosts
			}
		}
		if s.TakesRuns() && (best == "" || s.Hosts < least || s.Hosts == least && s.ID == asked) {
			best, least = s.ID, s.Hosts
		}
	}
	return best
}

// estimateHosts is how many hosts were chosen, or else how many the job has had.
func (r *Runner) estimateHosts(ctx context.Context, q *Request) (n int, err error) {
	if n = len(q.Options.Hosts); n == 0 {
		err = r.DB.Read().QueryRowContext(ctx, "SELECT count(*) FROM host_jobs WHERE job = (SELECT id FROM jobs WHERE name = $1)", q.Project+"/"+q.Job).Scan(&n)
	}
	return max(1, n), err
}

// Runnable are the projects that this server can run.
func (r *Runner) Runnable() map[string]bool {
	out := map[string]bool{}
	for name := range r.Settings.Projects {
		if _, err := r.Projects.User(name); err == nil {
			out[name] = true
		}
	}
	return out
}

// forOthers tells whether a request would fail here, while another server may be able to run it.
func (r *Runner) forOthers(q *Request, servers []cluster.Server) bool {
	others := slices.DeleteFunc(slices.Clone(servers), func(s cluster.Server) bool { return !s.Up() || r.Cluster.Is(s.ID) })
	if len(others) == 0 {
		return false
	}
	_, userErr := r.Projects.User(q.Project)
	if _, ok := r.Settings.Projects[q.Project]; !ok || userErr != nil {
		return slices.ContainsFunc(others, func(s cluster.Server) bool { return !r.Cluster.LacksProject(s.ID, q.Project) })
	}
	if q.sealed != "" && r.answers(q) == nil {
		return slices.ContainsFunc(others, func(s cluster.Server) bool { return s.KeyID != r.Cluster.Sealer.ID() })
	}
	_, err := r.Projects.Job(q.Project, q.Job)
	return err != nil && cluster.ByID(others, q.Server).Up()
}

// begins claims a request for this server, unless it was withdrawn or claimed meanwhile. This
// comes before the start: after a crash between the two, it is not started again.
func (r *Runner) begins(ctx context.Context, q *Request) (ok bool, err error) {
	q.Begun = r.Now()
	j, err := r.Projects.Job(q.Project, q.Job)
	mayRetry := err == nil && j.Retry
	err = r.DB.Write(ctx, func(tx *sql.Tx) error {
		running, err := readRequests(ctx, tx, isOpen+" AND state = 'running'")
		if err != nil || slices.ContainsFunc(running, func(o *Request) bool { return !r.Cluster.Is(o.Server) && !hasRequest(q.beside, o.ID) }) {
			return err // another server has just started a run that may be on the same hosts
		}
		if q.fence, err = r.Cluster.Fence(ctx, r.DB.Wrap(tx)); err != nil || q.fence == nil {
			return err
		}
		ok, err = update(ctx, tx, "UPDATE requests SET state = 'running', begun = $1, server = $2, lease = $3, hosts = $4, may_retry = $5 WHERE id = $6 AND state = 'waiting'",
			q.Begun.UnixMilli(), r.Cluster.ID, q.fence.Number, q.hosts, mayRetry, q.ID)
		return err
	})
	if err != nil {
		return false, fmt.Errorf("%w: %w", errQueue, err)
	}
	if ok {
		q.State, q.Server = Running, r.Cluster.ID
	}
	return ok, nil
}

func hasRequest(list []*Request, id int64) bool {
	return slices.ContainsFunc(list, func(q *Request) bool { return q.ID == id })
}

// update runs a statement and reports whether it changed a row.
func update(ctx context.Context, tx *sql.Tx, query string, args ...any) (bool, error) {
	done, err := tx.ExecContext(ctx, query, args...)
	if err != nil {
		return false, err
	}
	n, err := done.RowsAffected()
	return n > 0, err
}

// noServer says why no server takes another run of a project; "" if one does.
func (r *Runner) noServer(ctx context.Context, project string, running []*Request) (string, error) {
	servers, err := cluster.List(ctx, r.DB)
	servers = slices.DeleteFunc(servers, func(s cluster.Server) bool { return !s.Up() })
	switch {
	case err != nil:
		return "", err
	case len(servers) > 0 && !slices.ContainsFunc(servers, func(s cluster.Server) bool { return !s.Draining }):
		return "Every server is drained. volant serve undrain lets one start runs again.", nil
	case len(servers) > 1 && !slices.ContainsFunc(servers, func(s cluster.Server) bool { return !s.Draining && !r.Cluster.LacksProject(s.ID, project) }):
		return "Every server that has this project is drained or down.", nil
	case len(servers) <= 1 && r.owned(running) >= r.Settings.RunsAtOnce:
		return "The server has as many runs as it may have at a time.", nil
	case len(servers) > 1 && !slices.ContainsFunc(servers, cluster.Server.TakesRuns):
		return "The servers have as many runs as they may have at a time.", nil
	}
	return "", nil
}
