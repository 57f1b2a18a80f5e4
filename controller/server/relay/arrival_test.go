package relay

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/wire/outbound"
)

func TestHostGetsNoNameThatMeansSomethingElse(t *testing.T) {
	s := newSite(t)
	old := s.link(model.Enrollment{Groups: []string{"Laptops"}})
	s.wantName(2, old, "gone", "gone")
	if _, err := s.Remove(t.Context(), "gone"); err != nil {
		t.Fatal(err)
	}
	err := s.DB.Update(t.Context(), func(tx *store.Tx) error {
		ids, err := tx.EnsureHosts(t.Context(), []string{"Ran"}, time.Now())
		if err != nil {
			return err
		}
		return tx.ReplaceInventory(t.Context(), "i", "d", ids, []store.Membership{{Group: "Webs", Host: ids[0]}})
	})
	if err != nil {
		t.Fatal(err)
	}
	open := s.link(model.Enrollment{Jobs: []string{"web"}})
	narrow := s.link(model.Enrollment{Names: []string{"web-?", "*.example.com"}})
	for i, c := range []struct{ token, claimed, want string }{
		{open, "lab-db", "lab-db-3"},
		{open, "LAB-DB", "LAB-DB-4"},
		{open, "shop-db", "shop-db"}, // that project cannot see the host
		{s.link(model.Enrollment{Project: "lab", Names: []string{"*"}}), "lab-db-2", "lab-db-2-2"},
		{open, "Gone", "Gone-2"},
		{open, "ran", "ran-2"},
		{open, "webs", "webs-2"},
		{open, "laptops", "laptops-2"},
		{narrow, "web-1", "web-1"},
		{narrow, "web-1", "no free variant"},
		{narrow, "WEB-2", "does not allow"},
		{narrow, "a.example.com", "a.example.com"},
		{narrow, "a.example.com", "a-2.example.com"},
	} {
		s.wantName(10+i, c.token, c.claimed, c.want)
	}
}

func TestLinkWithoutOptionsProtectsNamesWithVariables(t *testing.T) {
	s := newSite(t)
	plain := s.link(model.Enrollment{Groups: []string{"laptops"}})
	for i, c := range []struct{ token, claimed, want string }{
		{plain, "infra-db", "infra-db-3"}, // infra-db-2 has variables too
		{plain, "INFRA-DB", "INFRA-DB-3"},
		{plain, "laptops", "laptops-2"},
		{plain, "laptop7", "laptop7"},
		{s.link(model.Enrollment{Project: "shop"}), "shop-db", "shop-db-3"},
		{s.link(model.Enrollment{Hosts: 1, Replaces: "lab-db"}), "anything", "lab-db"},
	} {
		s.wantName(i, c.token, c.claimed, c.want)
	}

	if _, err := s.Remove(t.Context(), "laptop7"); err != nil {
		t.Fatal(err)
	}
	s.wantName(10, plain, "laptop7", "laptop7")

	// Variables that are committed later are for the host that the server lists under that name.
	s.Reserved = func(context.Context, string) (map[string]bool, error) { return map[string]bool{"laptop7": true}, nil }
	s.wantName(10, plain, "laptop7", "laptop7")

	// They are not for the next machine that claims the name.
	if _, err := s.Remove(t.Context(), "laptop7"); err != nil {
		t.Fatal(err)
	}
	s.wantName(11, plain, "laptop7", "laptop7-2")
}

func TestManyHostsClaimOneName(t *testing.T) {
	s := newSite(t)
	token := s.link(model.Enrollment{Hosts: 20, Names: []string{"ip-*"}})
	var all sync.WaitGroup
	for i := range 25 {
		all.Go(func() { s.join(i, outbound.Hello{Token: token, Name: "ip-10-0-0-5"}) })
	}
	all.Wait()
	if list, err := s.List(t.Context()); len(list) != 20 {
		t.Errorf("expected the 20 hosts that the link allows, got %d, %v", len(list), err)
	}
}

// The agent has given up on its first connection, whose write ends after the second has begun.
func TestAgentIsNotRefusedForUsingUpItsOwnLink(t *testing.T) {
	s := newSite(t)
	token := s.link(model.Enrollment{Hosts: 1})
	second := &arrival{host: model.EnrolledHost{Name: "a", Agent: agentKey(1), Seen: time.Now()}, hello: outbound.Hello{Token: token}}
	s.wantName(1, token, "a", "a")
	if name, err := s.enroll(t.Context(), second); name != "a" || err != nil || !second.repeated {
		t.Errorf("expected the name of the first enrollment, got %q, %v", name, err)
	}
}

func TestEnrollmentWaitsWhileNamesAreUnknown(t *testing.T) {
	s := newSite(t)
	token, working := s.link(model.Enrollment{Hosts: 1}), s.Reserved
	s.Reserved = func(context.Context, string) (map[string]bool, error) { return nil, errors.New("the listing failed") }
	if w, err := s.admit(t.Context(), agentKey(1), "", outbound.Hello{Token: token, Name: "a"}); err != nil || !w.Temporary || w.Gone || w.Name != "" {
		t.Errorf("expected a temporary refusal, got %+v, %v", w, err)
	}
	s.Reserved = working
	s.wantName(1, token, "a", "a")
}

func TestExpiredHostGetsAnotherNameIfAnEarlierReleaseGaveItsOwnAway(t *testing.T) {
	s := newSite(t)
	token := s.link(model.Enrollment{Ephemeral: time.Minute})
	s.wantName(1, token, "a", "a")
	run(2, s.server())
	s.wantName(2, s.link(model.Enrollment{}), "b", "b")
	storetest.Exec(t, s.DB, "UPDATE callers SET name = 'a'")
	s.wantName(1, token, "a", "a-2")
}

// TestRetriesDoNotWrite holds the lock for which any write of an agent would wait.
func TestRetriesDoNotWrite(t *testing.T) {
	s := newSite(t)
	token := s.link(model.Enrollment{Names: []string{"web-?"}})
	s.wantName(1, token, "web-1", "web-1")
	for i := range maxUpdates {
		s.join(1, outbound.Hello{System: fmt.Sprint(i)})
	}
	var log strings.Builder
	s.Log = slog.New(slog.NewTextHandler(&log, nil))
	defer func() {
		if strings.Count(log.String(), "\n") != strings.Count(log.String(), "needs a new enrollment link") {
			t.Errorf("expected no failed update in the log, got %s", &log)
		}
	}()
	err := s.DB.UpdateEnrolled(t.Context(), func(*store.Tx) error {
		s.wantName(2, "wrong", "web-2", "used up, expired")
		s.wantName(2, token, "db", "does not allow")
		s.wantName(2, token, "web-1", "no free variant")
		s.join(1, outbound.Hello{System: "last"})
		return nil
	})
	s.must(New(Options{Hosts: s.Hosts}).flush(t.Context()))
	if err != nil || s.host("web-1").System != "last" {
		t.Errorf("expected the flush to store the last details, got %+v, %v", s.host("web-1"), err)
	}
}

func TestLinkReplacesOneHost(t *testing.T) {
	s := newSite(t)
	first := s.link(model.Enrollment{Project: "infra", Groups: []string{"g"}, Jobs: []string{"web"}, Ephemeral: time.Hour})
	s.wantName(1, first, "web", "web")
	old, token := s.host("web"), s.link(model.Enrollment{Hosts: 1, Replaces: "web"})
	s.Now = func() time.Time { return time.Now().Add(time.Second) }
	s.wantName(2, token, "anything", "web")
	h := s.host("web")
	if !reflect.DeepEqual([]any{h.Agent, h.Groups, h.Project, h.Jobs, h.Ephemeral}, []any{agentKey(2), old.Groups, "infra", old.Jobs, time.Hour}) || !h.Enrolled.After(old.Enrolled) {
		t.Errorf("expected a new enrollment with the settings of %+v, got %+v", old, h)
	}
	s.wantName(1, first, "web", "removed or replaced")
	s.wantName(3, token, "web", "used up, expired")

	s.wantName(3, s.link(model.Enrollment{Hosts: 1, Replaces: "web", Groups: []string{"h"}, Jobs: []string{"infra/base"}}), "x", "web")
	if h := s.host("web"); fmt.Sprint(h.Groups, h.Jobs) != "[h] [infra/base]" {
		t.Errorf("expected the groups and jobs of the link, got %+v", h)
	}
	s.wantName(4, s.link(model.Enrollment{Hosts: 1, Replaces: "WEB"}), "x", "only in case")
	s.wantName(4, s.link(model.Enrollment{Hosts: 1, Replaces: "infra-db"}), "x", "infra-db")
}

func TestInvalidLinkOptionsAreRefused(t *testing.T) {
	s := newSite(t)
	for _, e := range []model.Enrollment{
		{Names: []string{""}},
		{Names: []string{"a[b"}},
		{Names: strings.Fields(strings.Repeat("a ", 51))},
		{Ephemeral: time.Second},
		{Ephemeral: -time.Hour},
		{Proof: true},
		{Hosts: 2, Replaces: "a"},
		{Hosts: 1, Replaces: "localhost"},
		{Hosts: 1, Replaces: "a*"},
		{Hosts: 1, Replaces: "a", Names: []string{"a"}},
	} {
		if _, err := s.tryLink(t.Context(), &e); err == nil {
			t.Errorf("expected %+v to be refused", e)
		}
	}
}

// relayClock steps one server through time.
type relayClock struct {
	site
	now       time.Time
	last      expiry
	connected map[int]bool
}

func (s site) server(connected ...int) *relayClock {
	c := &relayClock{site: site{s.T, NewHosts(s.DB, s.Log)}, now: time.Now(), connected: map[int]bool{}}
	c.Now = func() time.Time { return c.now }
	for _, agent := range connected {
		c.connected[agent] = true
	}
	return c
}

// run lets minutes pass on servers that know nothing of each other.
func run(minutes int, servers ...*relayClock) {
	for range minutes {
		for _, c := range servers {
			var err error
			c.now = c.now.Add(time.Minute)
			c.last, err = c.expire(c.Context(), c.last, time.Minute, func(key ed25519.PublicKey) (since time.Time) {
				for agent := range c.connected {
					if key.Equal(agentKey(agent)) {
						since = c.now
					}
				}
				return since
			})
			if err != nil {
				c.Fatal(err)
			}
		}
	}
}

func (s site) wantHosts(when, want string) {
	s.Helper()
	list, err := s.List(s.Context())
	var names []string
	for _, h := range list {
		names = append(names, h.Name)
	}
	if got := strings.Join(names, " "); got != want || err != nil {
		s.Fatalf("%s: expected the hosts %q, got %q, %v", when, want, got, err)
	}
}

func TestAbsenceCountsOnlyWhileARelayIsUp(t *testing.T) {
	s := newSite(t)
	token := s.link(model.Enrollment{Ephemeral: 12 * time.Minute})
	for i, name := range []string{"a", "b", "c"} {
		s.wantName(i, token, name, name)
	}
	s.wantName(3, s.link(model.Enrollment{}), "d", "d")
	one, two := s.server(0), s.server(1, 2)
	run(40, one, two)
	s.wantHosts("while each is connected to one server", "a b c d")

	delete(two.connected, 2)
	two.markSeen(agentKey(2))
	run(12, one, two)
	s.wantHosts("just before the time of c is up", "a b c d")
	run(1, one, two)
	s.wantHosts("when the time of c is up", "a b d")

	run(6, one) // two was killed
	one.now = one.now.Add(24 * time.Hour)
	run(1, one) // a stall counts as two steps
	one = s.server(0)
	one.now = one.now.Add(48 * time.Hour)
	run(5, one) // the first step after a start counts nothing
	s.wantHosts("after 12 minutes with a relay", "a b d")
	run(6, one)
	s.wantHosts("after 18 minutes with a relay", "a d")
}

func TestReturningHostOutlastsTheStepOfAnotherServer(t *testing.T) {
	s := newSite(t)
	s.wantName(1, s.link(model.Enrollment{Ephemeral: 10 * time.Minute}), "a", "a")
	other := s.server()
	run(10, other)
	s.wantName(1, "", "", "a")
	run(2, other)
	s.wantHosts("after it has connected here", "a")
}

func TestExpiredHostReturnsWithItsLink(t *testing.T) {
	s := newSite(t)
	single := s.link(model.Enrollment{Hosts: 1, Ephemeral: time.Minute, Jobs: []string{"web"}})
	revoked := &model.Enrollment{Ephemeral: time.Minute}
	token, err := s.tryLink(t.Context(), revoked)
	s.wantName(1, single, "a", "a")
	s.wantName(2, token, "b", "b")
	if err := errors.Join(err, s.Revoke(t.Context(), revoked.ID), s.Admit(t.Context(), []string{"a"}, SetJobs([]string{"lab/base"}))); err != nil {
		t.Fatal(err)
	}
	run(2, s.server())
	s.wantHosts("after a minute", "")
	s.wantName(2, token, "b", "used up, expired")
	s.wantName(3, single, "c", "used up, expired")
	s.wantName(3, s.link(model.Enrollment{}), "a", "a-2")
	s.wantName(4, s.link(model.Enrollment{Names: []string{"*"}}), "B", "B-2")
	s.wantName(1, single, "renamed", "a")
	if h := s.host("a"); fmt.Sprint(h.Jobs, h.Ephemeral) != "[lab/base] 1m0s" {
		t.Errorf("expected the jobs that the host had, got %+v", h)
	}
	if _, err := s.Remove(t.Context(), "a"); err != nil {
		t.Fatal(err)
	}
	s.wantName(1, single, "a", "used up, expired")
}

func TestHostsOfALostServerHaveTimeToReconnect(t *testing.T) {
	s := newSite(t)
	s.wantName(0, s.link(model.Enrollment{Ephemeral: shortestEphemeral}), "a", "a")
	r := New(Options{Hosts: s.Hosts})
	last, err := r.extendLeases(t.Context(), time.Now())
	if left := s.host("a").Remaining; err != nil || left != shortestEphemeral {
		t.Fatalf("expected no more time while no server is lost, got %s, %v", left, err)
	}
	r.peerLost = last.Add(time.Nanosecond)
	_, err = r.extendLeases(t.Context(), last)
	if left := s.host("a").Remaining; err != nil || left != reconnectWithin {
		t.Errorf("expected %s after the loss of a server, got %s, %v", reconnectWithin, left, err)
	}
}

func TestLeasesOfManyHostsAreRenewedTogether(t *testing.T) {
	s := newSite(t)
	token := s.link(model.Enrollment{Ephemeral: time.Minute})
	s.wantName(0, token, "first", "first")
	s.wantName(2499, token, "last", "last")
	s.wantName(2500, token, "other", "other")
	var agents []ed25519.PublicKey
	for i := range 2500 {
		agents = append(agents, agentKey(i))
	}
	if err := s.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.RenewHostLeases(t.Context(), time.Hour, agents...) }); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]time.Duration{"first": time.Hour + time.Minute, "last": time.Hour + time.Minute, "other": time.Minute} {
		if got := s.host(name).Remaining; got != want {
			t.Errorf("expected %s to have %s left, got %s", name, want, got)
		}
	}
}
