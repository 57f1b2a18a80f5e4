package relay

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/link/fleet"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/wire/outbound"
)

func (s site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s site) leaves(agent int) {
	s.Helper()
	if w, err := s.leave(s.Context(), agentKey(agent), "192.0.2.1:1"); !w.Left || err != nil {
		s.Fatalf("expected agent %d to leave, got %+v, %v", agent, w, err)
	}
}

// later moves the clock ahead.
func (s site) later(d time.Duration) {
	now := s.Now
	s.Now = func() time.Time { return now().Add(d) }
}

func (s site) wantLeft(want string) {
	s.Helper()
	left, err := s.DB.LeftHosts(s.Context())
	if got := strings.Join(slices.Sorted(maps.Keys(left)), " "); got != want || err != nil {
		s.Errorf("expected the hosts %q to have left, got %q, %v", want, got, err)
	}
}

func TestHostLeavesAndReturnsAfterItsLinkHasExpired(t *testing.T) {
	s := newSite(t)
	token := s.link(model.Enrollment{Hosts: 1, Groups: []string{"g"}, Jobs: []string{"web", "infra/base"}, Variables: model.HostVariables{"zone": "a"}})
	s.wantName(1, token, "web", "web")
	s.wantName(2, s.link(model.Enrollment{Ephemeral: time.Hour}), "other", "other")
	s.must(s.Configure(t.Context(), []string{"web"}, func(h *model.EnrolledHost) error {
		h.Groups = append(h.Groups, "h")
		h.Variables["rack"] = "7"
		return nil
	}))
	before := s.host("web")

	s.leaves(1)
	s.leaves(1)
	s.wantHosts("after the departure", "other")
	s.wantLeft("web")
	if n := storetest.Value[int](t, s.DB, "SELECT count(*) FROM audit WHERE action = 'host left'"); n != 1 {
		t.Errorf("expected one audit entry, got %d", n)
	}
	s.wantName(1, token, "web", "has just left")
	s.wantName(3, s.link(model.Enrollment{}), "web", "web-2")

	s.later(48 * time.Hour)
	s.wantName(1, token, "renamed", "web")
	s.wantLeft("")
	h := s.host("web")
	if got := fmt.Sprint(h.Groups, h.Jobs, h.Variables); got != "[g h] [infra/web infra/base] map[rack:7 zone:a]" || !h.Enrolled.After(before.Enrolled) {
		t.Errorf("expected a new arrival with the former groups, jobs and variables, got %+v", h)
	}

	s.leaves(2)
	s.later(time.Minute)
	s.wantName(2, "", "other", "other")
	if h := s.host("other"); h.Ephemeral != time.Hour || h.Remaining != time.Hour {
		t.Errorf("expected a full lease, got %+v", h)
	}
}

func TestUnknownAgentCannotLeave(t *testing.T) {
	s := newSite(t)
	if w, err := s.leave(t.Context(), agentKey(1), ""); w.Left || !w.Gone || err != nil {
		t.Errorf("expected a refusal, got %+v, %v", w, err)
	}
	s.wantLeft("")
}

func TestRemovedRevokedOrReplacedHostCannotReturn(t *testing.T) {
	s := newSite(t)
	links := map[string]*model.Enrollment{}
	tokens := map[string]string{}
	names := []string{"removed", "revoked", "replaced", "kept"}
	for i, name := range names {
		var err error
		links[name] = &model.Enrollment{}
		tokens[name], err = s.tryLink(t.Context(), links[name])
		s.must(err)
		s.wantName(i, tokens[name], name, name)
	}
	s.must(s.Revoke(t.Context(), links["kept"].ID)) // which keeps the hosts that are enrolled
	for i := range names {
		s.leaves(i)
	}
	s.later(time.Minute)
	if key, err := s.Remove(t.Context(), "removed"); key == nil || err != nil {
		t.Fatalf("expected the host to be removed, got %v", err)
	}
	s.must(s.Revoke(t.Context(), links["revoked"].ID))
	s.wantName(9, s.link(model.Enrollment{Hosts: 1, Replaces: "replaced"}), "x", "replaced")
	if list, err := s.DB.ReturnableHosts(t.Context()); len(list) != 1 || list[0].Name != "kept" || err != nil {
		t.Errorf("expected only the host kept to be able to return, got %+v, %v", list, err)
	}

	s.wantName(0, tokens["removed"], "removed", "not enrolled")
	s.wantName(1, tokens["revoked"], "revoked", "not enrolled")
	s.wantName(2, "", "replaced", "not enrolled")
	s.wantName(3, tokens["kept"], "kept", "kept")
}

func TestAgentOfARunLeavesUnderItsInventoryName(t *testing.T) {
	s := newSite(t)
	token, err := s.Enroll(t.Context(), &model.Enrollment{Hosts: 9, Expires: time.Now().Add(time.Hour), Who: model.EnrolledByRuns})
	s.must(err)
	s.wantName(1, token, "db", "db") // only what it claims
	r, dir := New(Options{Hosts: s.Hosts}), t.TempDir()
	reach := func(name string, agent int) {
		s.must(fleet.SaveRoutedHost(dir, fleet.RoutedHost{Name: name, Agent: agentKey(agent)}))
		s.must(r.NameLeftAgents(t.Context(), func() ([]fleet.RoutedHost, error) { return fleet.RoutedHosts(dir) }))
	}
	storetest.Exec(t, s.DB, "UPDATE callers SET made = made - 60000")
	reach("db", 2)
	s.leaves(1)
	s.wantLeft("")
	reach("web", 1)
	s.wantLeft("web")
	s.wantHosts("after the departure", "db")

	s.later(stayAway)
	s.wantName(1, "", "db", "db")
	s.wantLeft("")
	s.leaves(1)
	reach("web", 1)
	s.wantLeft("web")
	reach("web", 3) // a new machine
	s.wantLeft("")
}

func TestHostThatHasLeftIsDepartedUntilItReturns(t *testing.T) {
	s := newSite(t)
	s.wantName(1, s.link(model.Enrollment{}), "web", "web")
	var ids []int64
	s.must(s.DB.Update(t.Context(), func(tx *store.Tx) (err error) {
		ids, err = tx.EnsureHosts(t.Context(), []string{"web"}, time.Now())
		return err
	}))
	id := ids[0]
	s.leaves(1)
	if departed, err := s.DB.DepartedHosts(t.Context(), "web"); !departed[id] {
		t.Errorf("expected the host to have departed, got %v, %v", departed, err)
	}
	s.later(stayAway)
	s.wantName(1, "", "web", "web")
	if departed, err := s.DB.DepartedHosts(t.Context(), ""); len(departed) > 0 || err != nil {
		t.Errorf("expected no departed host, got %v, %v", departed, err)
	}
}

func TestHostLearnsWhyItHasAnotherName(t *testing.T) {
	s := newSite(t)
	token := s.link(model.Enrollment{Names: []string{"*"}})
	for i, c := range []struct{ claimed, name, why string }{
		{"web", "web", ""},
		{"web", "web-2", "Another host or a group has or had the name web. A rebuilt host keeps its name with volant agent enroll --replace."},
		{"lab-db", "lab-db-3", "The name lab-db is a group, has host_vars or group_vars, or is in another inventory. " +
			"To give it to this host, remove the host and use volant agent enroll --replace lab-db."},
		{"192.0.2.7", "192-0-2-7", "Its own name cannot be used in an inventory."},
		{"192.0.2.1", "192.0.2.1", ""},
	} {
		w, err := s.admit(t.Context(), agentKey(i), "192.0.2.1:1", outbound.Hello{Token: token, Name: c.claimed})
		if w.Name != c.name || w.Renamed != c.why || err != nil {
			t.Errorf("expected %+v, got %+v, %v", c, w, err)
		}
	}
}

func TestJobsKeepTheirOrder(t *testing.T) {
	s := newSite(t)
	s.wantName(1, s.link(model.Enrollment{Jobs: []string{"lab/base", "web", "lab/base"}}), "a", "a")
	s.must(s.Admit(t.Context(), []string{"a"}, AddJobs([]string{"infra/base", "web"})))
	if got := fmt.Sprint(s.host("a").Jobs); got != "[lab/base infra/web infra/base]" {
		t.Errorf("expected the jobs of the link and then the added one, got %s", got)
	}
	s.must(s.Admit(t.Context(), []string{"a"}, SetJobs([]string{"web", "lab/base"})))
	if got := fmt.Sprint(s.host("a").Jobs); got != "[infra/web lab/base]" {
		t.Errorf("expected the new order, got %s", got)
	}
}

func TestHostLearnsThatItsNewLinkIsUnused(t *testing.T) {
	s := newSite(t)
	first, second := s.link(model.Enrollment{}), s.link(model.Enrollment{Groups: []string{"new"}})
	connect := func(token string) {
		t.Helper()
		w, err := s.admit(t.Context(), agentKey(1), "192.0.2.1:1", outbound.Hello{Token: token, Name: "web"})
		if want := token == second; w.Name != "web" || w.LinkUnused != want || err != nil {
			t.Errorf("expected LinkUnused to be %t, got %+v, %v", want, w, err)
		}
	}
	connect(first)
	connect(first)
	connect(second)
	s.leaves(1)
	s.later(stayAway)
	connect(second)
}

func TestConfiguringADepartedHostSaysThatItHasDeparted(t *testing.T) {
	s := newSite(t)
	s.wantName(1, s.link(model.Enrollment{}), "web", "web")
	s.leaves(1)
	for host, want := range map[string]string{"web": "has departed", "other": "no such"} {
		if err := s.setVariables(host, "zone=a"); !errors.Is(err, ErrNoHost) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: expected ErrNoHost with %q, got %v", host, want, err)
		}
	}
}
