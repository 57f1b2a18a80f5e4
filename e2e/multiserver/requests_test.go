package multiserver

import (
	"net/url"
	"testing"

	"volant/internal/testkit/testwait"
)

func TestRestartKeepsRunsAndRequests(t *testing.T) {
	for engine, newSite := range map[string]func(*testing.T, int, string) *Site{"SQLite": newSQLiteSite, "PostgreSQL": NewSite} {
		t.Run(engine, func(t *testing.T) {
			t.Parallel()
			u := newTeam(newSite(t, 1, teamJobs))
			u.restartWithBacklog()
			u.checkHostLog()
		})
	}
}

// TestRequestsMoveBetweenServers checks that requests, approvals and answers do not depend on the
// server that received them.
func TestRequestsMoveBetweenServers(t *testing.T) {
	slow(t)
	for name, scenario := range map[string]func(*team){
		"requests": (*team).shareRequests,
		"takeover": (*team).takeOver,
		"pushes":   (*team).sharePushes,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := newTeam(NewSite(t, 1, teamJobs))
			scenario(u)
			u.checkHostLog()
		})
	}
}

// backlog is a request of each project in each state that precedes a run. Runs are paused.
type backlog struct{ queued, approved, unapproved []int64 }

func (u *team) fillQueue(n *Node) (b backlog) {
	u.pause(n, "1")
	for _, project := range teamProjects {
		b.queued = append(b.queued, u.submit(n, project+"/site"))
		b.approved = append(b.approved, u.submit(n, project+"/guarded"))
		u.approve(n, b.approved[len(b.approved)-1])
		b.unapproved = append(b.unapproved, u.submit(n, project+"/guarded"))
	}
	return b
}

// emptyQueue expects each request to have kept its state, and runs it.
func (u *team) emptyQueue(n *Node, b backlog) {
	u.t.Helper()
	expect := func(state string, ids ...int64) {
		for _, id := range ids {
			if q := u.Request(id); q.state != state {
				u.t.Fatalf("expected the state %s, got %+v", state, q)
			}
		}
	}
	admitted := append(b.queued, b.approved...)
	expect("waiting", admitted...)
	u.pause(n, "")
	for _, id := range admitted {
		u.succeeds(id, "answered")
	}
	expect("asked", b.unapproved...)
	for _, id := range b.unapproved {
		u.approve(n, id)
		u.succeeds(id, "answered")
	}
}

// restartWithBacklog restarts a server that has running and pending requests.
func (u *team) restartWithBacklog() {
	n := u.first
	finished, release := u.startHeld(n, "shop/site")
	canceled, _ := u.startHeld(n, "infra/guarded")
	b := u.fillQueue(n)

	u.stopAll()
	n.Start()
	u.awaitCommit(n)

	u.cancel(n, canceled) // needs the process that the earlier server started
	if q := u.Ends(canceled, "cancelled"); q.Retry != 0 {
		u.t.Errorf("expected no retry of a canceled run, got %+v", q)
	}
	release()
	u.succeeds(finished, "answered")
	u.emptyQueue(n, b)
	u.push(n)
}

// pair adds a second server.
func (u *team) pair() []*Node { return []*Node{u.first, u.join()} }

// runOn drains all servers but one.
func (s *Site) runOn(runner *Node) {
	for _, n := range s.Nodes {
		action := "/drain"
		if n == runner {
			action = "/undrain"
		}
		s.must(runner.call("/api/v2/servers/"+n.id+action, "{}", nil))
	}
}

func (u *team) succeedsOn(runner *Node, id int64, value string) {
	u.t.Helper()
	if q := u.succeeds(id, value); q.Server != runner.id {
		u.t.Errorf("expected server %s to run %+v", runner.id, q)
	}
}

// shareRequests requests, approves, cancels and runs through every combination of the two servers.
func (u *team) shareRequests() {
	servers := u.pair()
	for _, runner := range servers {
		u.runOn(runner)
		for _, project := range teamProjects {
			for _, requester := range servers {
				u.succeedsOn(runner, u.submit(requester, project+"/site"), "answered")
				for _, other := range servers {
					approved, withdrawn := u.submit(requester, project+"/guarded"), u.submit(requester, project+"/guarded")
					u.cancel(other, withdrawn)
					u.Ends(withdrawn, "")
					u.approve(other, approved)
					u.succeedsOn(runner, approved, "answered")
				}
			}
		}
		for i, requester := range servers {
			id, _ := u.startHeld(requester, "infra/site")
			u.cancel(servers[1-i], id)
			if q := u.Ends(id, "cancelled"); q.Retry != 0 {
				u.t.Errorf("expected no retry of a canceled run, got %+v", q)
			}
		}
	}
}

// takeOver kills each server with its runs. The other one retries them, with their approvals.
func (u *team) takeOver() {
	servers := u.pair()
	for i, victim := range servers {
		survivor := servers[1-i]
		u.runOn(victim)
		var ids []int64
		var releases []func()
		for j, job := range []string{"infra/site", "infra/guarded", "shop/guarded", "shop/site"} {
			id, release := u.startHeld(servers[j%2], job)
			ids, releases = append(ids, id), append(releases, release)
		}
		victim.Kill(true)
		for _, release := range releases { // A retry waits for the task of the run that it repeats.
			release()
		}
		u.runOn(survivor)
		for _, id := range ids {
			u.succeedsOn(survivor, u.Ends(id, "interrupted").Retry, "answered")
		}
		victim.Start()
		u.awaitCommit(victim)
	}
}

// push commits, tells some servers, and expects one run of the commit.
func (u *team) push(told ...*Node) Request {
	u.t.Helper()
	before, value := len(u.requests("q.who = 'push'")), u.commit()
	for _, n := range told {
		n.post(u.client, "/hooks/shop", url.Values{})
	}
	testwait.Until(u.t, "the push to request a run", func() bool { return len(u.requests("q.who = 'push'")) > before })
	q := u.succeeds(u.requests("q.who = 'push'")[before].id, value)
	for _, n := range u.Nodes {
		u.awaitCommit(n)
		n.post(u.client, "/jobs/shop", url.Values{}) // waits for the sync in progress
	}
	if all := u.requests("q.who = 'push'"); len(all) != before+1 {
		u.t.Fatalf("expected one request for the push, got %+v", all[before:])
	}
	return q
}

func (u *team) sharePushes() {
	servers := u.pair()
	for _, runner := range servers {
		u.runOn(runner)
		for _, told := range [][]*Node{servers[:1], servers[1:], servers, {servers[1], servers[0]}} {
			if q := u.push(told...); q.Server != runner.id {
				u.t.Errorf("expected server %s to run %+v", runner.id, q)
			}
		}
		// A push that meets the queued request of the other server must still run, and run last.
		for i := range servers {
			u.pause(runner, "1")
			all, value := u.requests("TRUE"), ""
			before := all[len(all)-1].id
			for _, n := range []*Node{servers[i], servers[1-i]} {
				value = u.commit()
				n.post(u.client, "/jobs/shop", url.Values{})
				u.awaitCommit(servers[0])
				u.awaitCommit(servers[1])
			}
			u.pause(runner, "")
			testwait.Until(u.t, "the pushes to run", func() bool { return len(u.requests("q.state IN ('waiting', 'running')")) == 0 })
			ran := u.requests("q.id > $1 AND q.state <> 'withdrawn'", before)
			if len(ran) == 0 || len(ran) > 2 {
				u.t.Fatalf("expected one or two runs for two pushes, got %+v", ran)
			}
			u.expected[ran[0].id] = "123"
			u.succeeds(ran[len(ran)-1].id, value)
		}
	}
}
