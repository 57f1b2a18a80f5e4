package relay

import (
	"context"
	"crypto/ed25519"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/wire/outbound"
	"volant/wire/session"
)

// closable is a connection that only records whether it was closed.
type closable struct {
	session.Conn
	closed bool
}

func (c *closable) Close(session.Code, string) error {
	c.closed = true
	return nil
}

// attach registers a connection of an agent that takes no keys.
func attach(r *Relay, n int) *agent {
	a := &agent{conn: &closable{}, since: r.Hosts.Now().Add(-time.Millisecond), greeting: &greeting{}}
	r.add(agentKey(n), a)
	return a
}

func isClosed(a *agent) bool { return a.conn.(*closable).closed }

// fleet enrolls the hosts h0 and so on, and returns a relay to which they are connected.
func (s site) fleet(size int) *Relay {
	s.must(s.DB.Update(s.Context(), func(tx *store.Tx) (err error) {
		for i := range size {
			host := model.EnrolledHost{Name: fmt.Sprint("h", i), Agent: agentKey(i), Seen: s.Now(), Groups: []string{"web"}}
			err = errors.Join(err, tx.AddEnrolledHost(s.Context(), host))
		}
		return err
	}))
	r := New(Options{Hosts: s.Hosts, Log: s.Log})
	for i := range size {
		attach(r, i)
	}
	return r
}

func TestRosterFollowsOnlyWhatChanged(t *testing.T) {
	for _, size := range []int{20, 200} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			s := newSite(t)
			r := s.fleet(size)
			ctx, reads := storetest.RecordReads(t.Context(), s.DB)
			expect := func(when string, wantAgents, wantQueries int) {
				t.Helper()
				agents, err := r.updateRoster(ctx)
				if queries := reads.Take(); err != nil || len(agents) != wantAgents || len(queries) != wantQueries {
					t.Errorf("%s: expected %d agents and %d queries, got %d and %q, %v", when, wantAgents, wantQueries, len(agents), queries, err)
				}
			}
			expect("at the start", size, 2)
			expect("without a change", 0, 1)
			attach(r, 1)
			expect("after a reconnection", 0, 1)
			s.wantName(size, s.link(model.Enrollment{}), "new", "new")
			attach(r, size)
			expect("after an enrollment", 1, 3)
			s.must(s.Assign(t.Context(), "h2", "shop"))
			expect("after an assignment", 1, 3)
			if got, _ := r.assignment(ctx, agentKey(2)); got.project != "shop" {
				t.Errorf("expected h2 to belong to shop, got %+v", got)
			}

			_, err := s.Remove(t.Context(), "h3")
			s.must(err)
			expect("after a removal", 0, 3)
			if !isClosed(r.agent(agentKey(3))) || isClosed(r.agent(agentKey(4))) {
				t.Error("expected only the removed host to be disconnected")
			}
			late := attach(r, 3) // it was admitted just before its removal
			expect("after a late connection", 0, 1)
			if !isClosed(late) {
				t.Error("expected the late connection of the removed host to be closed")
			}
		})
	}
}

func TestHostThatEnrollsDuringAPassStaysConnected(t *testing.T) {
	r := newSite(t).fleet(0)
	read := time.Now().Add(-time.Second)
	attach(r, 1)
	<-r.recheck
	if _, removed := r.applyChanges(store.EnrolledChanges{Complete: true}, read); len(removed) != 0 || len(r.recheck) != 1 {
		t.Errorf("expected another pass and no removal, got %d passes and %d removals", len(r.recheck), len(removed))
	}
}

func TestKeysAreSentOnlyAfterAChange(t *testing.T) {
	s := newSite(t)
	keys := &Keys{ByUser: map[string][]Controller{"": {{Key: agentKey(1)}, {Key: agentKey(2)}}, "a": {{Key: agentKey(3)}}}}
	set := &settings.Settings{Projects: map[string]settings.Project{"a": {User: "a"}}}
	var keysErr error
	r := New(Options{Log: s.Log, Access: &Access{Settings: set, Keys: func() (*Keys, error) { return keys, keysErr }}})
	expect := func(when string, want bool) {
		t.Helper()
		if got := r.updateKeyLists(); got != want {
			t.Errorf("%s: expected a change to be %t, got %t", when, want, got)
		}
	}
	expect("at the start", true)
	expect("without a change", false)
	keys.ByUser[""] = keys.ByUser[""][:1]
	expect("after an eviction", true)

	keysErr = errors.New("unreadable")
	set.Replace(&settings.Settings{Projects: map[string]settings.Project{"a": {User: "a", Access: &settings.Access{}}}})
	expect("after a project got access", true)
	for project, want := range map[string]bool{"a": true, "": false, "removed": false} {
		if got := strings.Contains(string(r.Access.lists.Load().of(project)), encoded(agentKey(3))); got != want {
			t.Errorf("expected the hosts of %q to serve the user of a: %t, got %t", project, want, got)
		}
	}
}

func TestGroupIsReservedWhileAHostHasIt(t *testing.T) {
	s := newSite(t)
	s.wantName(1, s.link(model.Enrollment{Hosts: 1, Groups: []string{"Edge", "db"}}), "a", "a")
	s.wantName(2, s.link(model.Enrollment{Hosts: 1, Groups: []string{"db"}}), "edge", "edge-2")
	_, err := s.Remove(t.Context(), "a")
	s.must(err)
	s.wantName(3, s.link(model.Enrollment{}), "edge", "edge")
	s.wantName(4, s.link(model.Enrollment{}), "db", "db-2")
}

func TestNumberingCostsTheSameAtAnySize(t *testing.T) {
	for _, size := range []int{1000, 100_000} {
		var servers [3]nameNumbers
		used, queries := map[int]bool{}, 0
		for i := range size {
			n, err := servers[i/maxBatch%len(servers)].next("web", func(n int) (bool, error) {
				queries++
				return used[n], nil
			})
			if n != i+1 || err != nil {
				t.Fatalf("expected the number %d, got %d, %v", i+1, n, err)
			}
			used[n] = true
		}
		if most := size * (fewNumbers + 2); queries > most {
			t.Errorf("expected at most %d queries for %d hosts, got %d", most, size, queries)
		}
	}
}

func TestWaitingAgentsShareATransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openSiteWith(t, storetest.OpenFile)
		const agents = 2*maxBatch - 10
		token := s.link(model.Enrollment{Hosts: agents - 5})
		commits := func() int { return storetest.Value[int](t, s.DB, "SELECT count(*) FROM commits") }
		before, names, broken := commits(), make([]string, agents), errors.New("broken")
		var all sync.WaitGroup
		s.must(s.DB.Update(t.Context(), func(*store.Tx) error {
			for i := range agents {
				all.Go(func() { names[i] = s.join(i, outbound.Hello{Token: token, Name: "web"}) })
				if i != 20 {
					continue
				}
				synctest.Wait()
				all.Go(func() {
					if err := s.writeForAgent(t.Context(), func(context.Context, *store.Tx) error { return broken }); !errors.Is(err, broken) {
						t.Errorf("expected the failing write to get its error, got %v", err)
					}
				})
			}
			synctest.Wait()
			return nil
		}))
		all.Wait()

		names = slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, "used up") })
		list, err := s.List(t.Context())
		var stored []string
		for _, h := range list {
			stored = append(stored, h.Name)
		}
		if err != nil || len(stored) != agents-5 || !slices.Equal(sorted(names), stored) {
			t.Errorf("expected %d hosts with the names that their agents got, got %v and %v, %v", agents-5, stored, names, err)
		}
		if n := commits() - before; n > agents/10 {
			t.Errorf("expected at most %d commits, got %d", agents/10, n)
		}
	})
}

func TestIdleRelayWritesOneRow(t *testing.T) {
	for _, size := range []int{20, 200} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			s := newSite(t)
			now := time.UnixMilli(time.Now().UnixMilli())
			s.Now = func() time.Time { return now }
			r := s.fleet(size)
			for _, wantWritten := range []int{size, 0, 0} {
				storetest.Exec(t, s.DB, "UPDATE callers SET seen = 0")
				now = now.Add(flushEvery)
				s.must(r.flush(t.Context()))
				written := storetest.Value[int](t, s.DB, "SELECT count(*) FROM callers WHERE seen > 0")
				if seen := s.host("h7").Seen; written != wantWritten || !seen.Equal(now) {
					t.Errorf("expected %d hosts to be written and h7 to be seen at %s, got %d and %s", wantWritten, now, written, seen)
				}
			}
		})
	}
}

func TestHostIsSeenWhileAnyRelayHasIt(t *testing.T) {
	s := newSite(t)
	begun := time.UnixMilli(time.Now().UnixMilli())
	now := begun
	s.Now = func() time.Time { return now }
	one, two := s.fleet(3), New(Options{Hosts: NewHosts(s.DB, s.Log)})
	two.Hosts.Now = s.Now
	after := func(want string, relays ...*Relay) {
		t.Helper()
		now = now.Add(time.Minute)
		for _, r := range relays {
			s.must(r.flush(t.Context()))
		}
		var got []float64
		for _, name := range []string{"h0", "h1", "h2"} {
			got = append(got, s.host(name).Seen.Sub(begun).Minutes())
		}
		if fmt.Sprint(got) != want {
			t.Errorf("expected the hosts to be last seen at the minutes %s, got %v", want, got)
		}
	}
	leave := func(r *Relay, n int) { r.remove(agentKey(n), r.agent(agentKey(n))) }

	after("[0 0 0]")
	attach(two, 0) // its earlier connection has not timed out, and is stored later
	after("[2 2 2]", two, one)
	leave(one, 0)
	leave(one, 1)
	after("[3 2 3]", two, one)
	after("[4 2 3]", two) // one is cut off

	// A failover loses the latest writes of one, among them the disconnection of h1.
	storetest.Exec(t, s.DB, "UPDATE callers SET relay = $1 WHERE name = 'h1'", one.confirmed.relay)
	storetest.Exec(t, s.DB, "UPDATE caller_relays SET confirmed = $1 WHERE id = $2", begun.Add(2*time.Minute).UnixMilli(), one.confirmed.relay)
	after("[5 2 5]", two, one)
	after("[6 2 6]", two, one)
}

func TestOnlyDueLeasesAreRead(t *testing.T) {
	s := newSite(t)
	token := s.link(model.Enrollment{Ephemeral: time.Hour})
	for i, name := range []string{"a", "b", "c"} {
		s.wantName(i, token, name, name)
	}
	s.wantName(3, s.link(model.Enrollment{}), "d", "d")
	run(2, s.server(0, 1))
	s.must(s.DB.Update(t.Context(), func(tx *store.Tx) error {
		leases, err := tx.HostLeases(t.Context(), 2*time.Minute, []ed25519.PublicKey{agentKey(1), agentKey(2), agentKey(3)})
		if len(leases) != 2 || leases[0].Name != "c" || leases[1].Name != "b" {
			t.Errorf("expected the absent host c and the named host b, got %+v", leases)
		}
		return err
	}))
}

// A query that reads a whole table would make each host cost more than the one before it.
func TestAgentsCauseNoTableScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openSiteWith(t, storetest.OpenFile)
		r, plain, narrow := s.fleet(1), s.link(model.Enrollment{}), s.link(model.Enrollment{Names: []string{"*"}})
		s.wantName(1, narrow, "first", "first")
		s.must(r.enforce(t.Context()))

		ctx, reads := storetest.RecordReads(t.Context(), s.DB)
		for i, token := range []string{plain, narrow} {
			for range 2 { // it enrolls, and reconnects
				_, err := s.admit(ctx, agentKey(2+i), "192.0.2.1:1", outbound.Hello{Token: token, Name: "web"})
				s.must(errors.Join(err, r.enforce(ctx), r.flush(ctx)))
			}
		}
		_, err := s.DB.HostNameTaken(ctx, "web") // a transaction calls it
		s.must(err)

		queries := sorted(reads.Take())
		if len(queries) < 10 {
			t.Errorf("expected at least 10 queries, got %q", queries)
		}
		// These tables do not grow with the fleet.
		small := regexp.MustCompile(`^SCAN (CONSTANT ROW|relay_clock|restores|unconfirmed_releases|people)\b`)
		for _, query := range queries {
			if strings.HasSuffix(query, "ORDER BY version DESC LIMIT 1") { // its scan ends at the first row
				continue
			}
			args := make([]any, len(sorted(regexp.MustCompile(`\$\d+`).FindAllString(query, -1))))
			storetest.Query(t, s.DB, func(rows *sql.Rows) error {
				var step string
				err := rows.Scan(new(int), new(int), new(int), &step)
				if strings.HasPrefix(step, "SCAN ") && !small.MatchString(step) {
					t.Errorf("expected no scan, got %s in %s", step, query)
				}
				return err
			}, "EXPLAIN QUERY PLAN "+query, args...)
		}
	})
}
