package updates_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/updates"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/cputime"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

func TestAgeLastsWhileTheHostLacksTheUpdate(t *testing.T) {
	s := newSite(t)
	for i, step := range []struct {
		answer host
		want   []string
	}{
		{lacks("web1", "1", "2", false), []string{"openssl 2 1 9d"}},
		{lacks("web1", "1", "3", false), []string{"openssl 3 1 9d"}},
		{lacks("web1", "1", "4", true), []string{"openssl 4 security 1 7d"}},
		{lacks("web1", "1", "5", true), []string{"openssl 5 security 1 7d"}},
		{host{Host: "web1", Unknown: "old lists"}, nil},
		{lacks("web1", "1", "6", false), []string{"openssl 6 security 1 7d"}},
		{lacks("web1", "1", "6", false), []string{"openssl 6 security 1 7d"}},
		{lacks("web1", "6", "7", true), []string{"openssl 7 security 1 2d"}},
		{host{Host: "web1", Machine: "rebuilt", Updates: lacks("", "6", "7", true).Updates}, []string{"openssl 7 security 1 1d"}},
		{host{Host: "web1"}, nil},
	} {
		s.ask("infra/patch", 9-i, step.answer)
		s.wantUpdates(step.want...)
	}
}

func TestAgeContinuesAfterARename(t *testing.T) {
	s := newSite(t)
	for i, name := range []string{"web1", "shop1"} {
		answer := lacks(name, "1", "2", true)
		answer.Machine = "m1"
		s.ask("infra/patch", 9-i, answer)
		s.wantUpdates("openssl 2 security 1 9d")
	}
}

func TestHostsAreUpToDateOnlyWithARecentAnswer(t *testing.T) {
	s := newSite(t)
	all := []string{"asked", "lost", "new", "old", "skipped"}
	plain := s.run("infra/patch", 20)
	plain.Hosts, plain.Lines = all[:3], nil
	s.index(plain)
	const notAsked = " [unknown] no run has asked the host yet"
	s.wantHosts("asked"+notAsked, "lost"+notAsked, "new"+notAsked)

	limited := func(daysAgo int, hosts ...host) sample.Run {
		run := s.run("infra/patch", daysAgo, hosts...)
		run.AllHosts, run.Limit, run.Lines = all, "some", sample.Updates(run.Begun, false, hosts...)
		return run
	}
	s.index(limited(11, host{Host: "old"}))
	s.index(limited(3, host{Host: "lost"}, host{Host: "skipped"}))
	last := limited(1, host{Host: "asked"})
	last.Hosts = []string{"asked", "lost", "skipped", "localhost"}
	last.Tasks[0].On = func(name string) sample.Outcome {
		return map[string]sample.Outcome{"lost": {Is: record.Unreachable}}[name]
	}
	s.index(last)
	s.index(limited(2, lacks("asked", "1", "2", true))) // a late record
	s.wantHosts("asked [up_to_date]", "lost [unknown] the host was unreachable", "new"+notAsked,
		"old [unknown] the last answer is older than the job's updates.max_age",
		"skipped [unknown] no task of the run connected to an agent on the host")
}

func TestOnlyAKilledRunThatChangesHostsMakesThemUnknown(t *testing.T) {
	s := newSite(t)
	s.ask("infra/patch", 3, lacks("web1", "1", "2", false))
	for i, want := range []string{"web1 [updates]", "web1 [unknown] a run that may have changed the host ended without asking it"} {
		run := s.run("infra/patch", 2-i, host{Host: "web1"})
		run.Check, run.Lines = i == 0, nil
		active, err := sample.Begin(s.records, run)
		check(t, err)
		active.Line(&record.Updates{})
		active.Step()
		check(t, active.Break(s.records))
		check(t, s.history.Add(t.Context(), run.ID))
		s.wantHosts(want)
	}
}

func TestHostsThatAFailedCheckLeavesOutAreUnknown(t *testing.T) {
	s := newSite(t)
	s.ask("infra/patch", 2, host{Host: "web1"}, host{Host: "web2"})
	run := s.run("infra/patch", 1, host{Host: "web1"})
	run.Check, run.AllHosts, run.Unfinished = true, []string{"web1", "web2", "web3"}, []string{"web2", "web3"}
	s.index(run)
	const leftOut = " [unknown] the last check ended before it reached the host"
	s.wantHosts("web1 [up_to_date]", "web2"+leftOut, "web3"+leftOut)
}

func TestALostLineGivesUnknownAnswers(t *testing.T) {
	s := newSite(t)
	run := s.run("infra/patch", 1, lacks("web1", "1", "2", true))
	run.Lines[1].(*record.Updates).First = 1
	s.index(run)
	if h := s.fleet().Hosts[0]; !h.Is(updates.Unknown) || h.Count() > 0 {
		t.Errorf("got %+v, want an unknown host without updates", h)
	}
}

func TestTextsOfHostsAreBoundedAndPrintable(t *testing.T) {
	s := newSite(t)
	long := "\x1b[2J\x00\n" + strings.Repeat("é", 5000)
	s.ask("infra/patch", 1, host{Host: "web1", Updates: []record.Update{{Package: long, Version: long}}, Services: slices.Repeat([]string{long}, 200)})
	h := s.fleet().Hosts[0]
	services := h.Answers.Services.Details
	for _, text := range append([]string{h.Sorted()[0].Package, h.Sorted()[0].Version}, services...) {
		if len(text) > 300 || strings.ContainsAny(text, "\x1b\x00\n") || len(services) > 100 {
			t.Fatalf("got %d services and the text %q, want at most 100, and 300 printable bytes", len(services), text)
		}
	}
}

func TestHostsThatLeftDisappear(t *testing.T) {
	s := newSite(t)
	s.ask("infra/patch", 5, host{Host: "a"}, host{Host: "b"}, host{Host: "c"}, host{Host: "d"})
	limited := s.run("infra/patch", 4, host{Host: "a"})
	limited.Others, limited.Limit, limited.Lines = []string{"b", "c"}, "a", sample.Updates(limited.Begun, false, host{Host: "a"})
	s.index(limited)
	s.wantHosts("a [up_to_date]", "b [up_to_date]", "c [up_to_date]")

	whole := s.run("infra/patch", 3, lacks("a", "1", "2", false), host{Host: "b"})
	whole.Others = []string{"c"} // no play has it
	s.index(whole)
	s.wantHosts("a [updates]", "b [up_to_date]")

	check(t, s.DB.Update(t.Context(), func(tx *store.Tx) error { return tx.RetireHost(t.Context(), "b", s.now) }))
	s.wantHosts("a [updates]")

	s.projects["infra"] = nil // it cannot be read
	check(t, s.Forget(t.Context(), s.now.Add(90*day)))
	s.wantHosts("a [unknown] the last answer is older than the job's updates.max_age")

	s.projects["infra"] = append(s.projects["infra"], job("other", "hosts"))
	s.wantHosts()
	for days, want := range []int{2, 0} {
		check(t, s.Forget(t.Context(), s.now.Add(time.Duration(days)*90*day)))
		if got := storetest.Value[int](t, s.DB, "SELECT count(*) FROM host_updates"); got != want {
			t.Errorf("after %d days: got %d rows, want %d", 90*days, got, want)
		}
	}
}

func TestForgetAndReindexKeepPendingUpdates(t *testing.T) {
	s := newSite(t)
	for i, version := range []string{"2", "3", "4"} {
		s.ask("infra/patch", 3-i, lacks("web1", "1", version, true), lacks("web2", "1", "2", true))
	}
	check(t, s.Forget(t.Context(), s.now))
	if got := storetest.Column[string](t, s.DB, "SELECT version FROM package_updates ORDER BY 1"); !slices.Equal(got, []string{"2", "4"}) {
		t.Errorf("got the stored versions %q, want 2 and 4", got)
	}
	s.wantUpdates("openssl 2 security 1 3d", "openssl 4 security 1 3d")
	check(t, s.history.Reindex(t.Context(), func(int, int) {}))
	s.wantUpdates("openssl 2 security 1 3d", "openssl 4 security 1 3d")
}

func on(machine string, h host) host {
	h.Machine = machine
	return h
}

func TestAHostCountsOnceForEachMachine(t *testing.T) {
	s := newSite(t)
	old := func(name, machine string) host { return on(machine, lacks(name, "1", "2", true)) }
	s.ask("infra/audit", 5, old("web1", "m1"), old("web2", "m2"), old("db", "m3"), old("clone1", "m4"), old("clone2", "m4"))
	s.ask("infra/patch", 3, on("m1", host{Host: "web1"}), old("web2", "m2"), on("m4", host{Host: "clone1"}))
	s.ask("shop/site", 1, old("web2.example.com", "m2"), on("m5", host{Host: "db"}))
	const missing = " [security updates]"
	s.wantHosts("clone1 [up_to_date]", "clone2"+missing, "db"+missing, "db [up_to_date]", "web1 [up_to_date]", "web2.example.com"+missing)
	s.wantUpdates("openssl 2 security 3 5d")

	openssl := updates.Selection{Package: "openssl"}
	for name, want := range map[string][]string{"infra/patch": {"clone2", "db", "web2"}, "shop/site": {"web2.example.com"}} {
		project, job, _ := strings.Cut(name, "/")
		if got, err := s.HostsInNeed(t.Context(), project, job, openssl); !slices.Equal(got, want) {
			t.Errorf("%s: got the hosts %q (%v), want %q", name, got, err, want)
		}
	}
	if hosts, err := s.Hosts(t.Context(), "web2"); len(hosts) != 1 || len(hosts[0].Jobs()) != 3 {
		t.Errorf("got %+v (%v), want one host with three jobs", hosts, err)
	}

	shop := model.WithPermissions(t.Context(), &model.Permissions{Projects: map[string]model.ProjectRights{"shop": {Project: model.RightView}}})
	f, err := s.Fleet(shop)
	check(t, err)
	got := updates.Group(f.Hosts)
	if len(f.Hosts) != 2 || !slices.Equal(f.Jobs, []string{"shop/site"}) || got[0].Hosts != 1 || s.now.Sub(got[0].Since) != day {
		t.Errorf("got %+v and %+v, want only what the team's job knows", f, got)
	}
}

func TestARenamedHostIsRequestedOnce(t *testing.T) {
	s := newSite(t)
	s.ask("infra/audit", 5, on("m1", lacks("old", "1", "2", true)))
	s.ask("infra/patch", 3, on("m1", lacks("new", "1", "2", true)))

	got, err := s.HostsInNeed(t.Context(), "infra", "patch", updates.Selection{Package: "openssl"})
	if !slices.Equal(got, []string{"new"}) {
		t.Errorf("got the hosts %q (%v), want only the new name", got, err)
	}
}

func TestNoSelectionMeansAllHosts(t *testing.T) {
	s := newSite(t)
	s.projects["infra"][0].Check = true
	s.ask("infra/audit", 1, lacks("web1", "1", "2", false), host{Host: "web2", Unknown: "old lists"})
	for _, c := range []struct {
		job       string
		selection updates.Selection
		want      string
	}{
		{"patch", updates.Selection{}, "Specify a package"},
		{"patch", updates.Selection{Status: updates.Unknown}, "Specify a package"},
		{"patch", updates.Selection{Status: "all"}, "must be one of"},
		{"patch", updates.Selection{Status: updates.Updates, Version: "2"}, "requires a package"},
		{"patch", updates.Selection{Status: updates.Security}, "No host"},
		{"patch", updates.Selection{Package: "openssl", Version: "3"}, "No host"},
		{"missing", updates.Selection{Package: "openssl"}, "No host"},
		{"audit", updates.Selection{Package: "openssl"}, "check mode"},
	} {
		if hosts, err := s.HostsInNeed(t.Context(), "infra", c.job, c.selection); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s, %+v: got %q and %v, want an error with %q", c.job, c.selection, hosts, err, c.want)
		}
	}
}

const fleetHosts, hostUpdates = 10_000, 200

// largeFleet stores a job whose hosts each lack their own 200 of some packages.
func (s *site) largeFleet(packages int) {
	ctx, random := s.t.Context(), rand.New(rand.NewPCG(1, 2))
	check(s.t, s.DB.Update(ctx, func(tx *store.Tx) (err error) {
		ids := make([]uint32, packages)
		for i := range ids {
			update := record.Update{Package: fmt.Sprint("libsample", i), Installed: "1.2.3-1+deb12u1", Version: "1.2.3-1+deb12u2", Security: i%5 == 0}
			if ids[i], err = tx.AddPackageUpdate(ctx, update); err != nil {
				return err
			}
		}
		row := store.HostUpdates{Project: "infra", Job: "patch", Run: "1", At: s.now, Pending: make([]store.PendingUpdate, hostUpdates)}
		row.Answers.Updates.Known = true
		for i := 0; i < fleetHosts && err == nil; i++ {
			row.Host = fmt.Sprint("web", i)
			row.Machine = row.Host
			for j := range row.Pending {
				place := j*packages/hostUpdates + random.IntN(packages/hostUpdates)
				row.Pending[j] = store.PendingUpdate{ID: ids[place], Since: uint32(s.now.Unix()) - uint32(place%30)*86400}
			}
			err = tx.SaveHostUpdates(ctx, &row)
		}
		return err
	}))
}

// loadLimit is the CPU time in which a large fleet must load.
const loadLimit = slowdown * time.Second

func TestTenThousandDifferentHostsLoadInASecond(t *testing.T) {
	s := newSite(t)
	s.largeFleet(4000)

	var groups []updates.Update
	var summary updates.Summary
	loading := time.Hour
	for try := 0; try < 3 && loading > loadLimit; try++ { // a busy machine inflates CPU time too
		started := cputime.Used(t)
		f := s.fleet()
		groups, summary = updates.Group(f.Hosts), updates.Summarize(f.Hosts)
		loading = cputime.Used(t) - started
	}
	t.Logf("loading took %s of CPU time", loading)

	pairs := 0
	for _, u := range groups {
		pairs += u.Hosts
	}
	if pairs != fleetHosts*hostUpdates || summary.ByStatus[updates.Updates] != fleetHosts {
		t.Errorf("got %d updates on %v, want %d on each of %d hosts", pairs, summary.ByStatus, hostUpdates, fleetHosts)
	}
	if loading > loadLimit {
		t.Errorf("loading took %s of CPU time, want at most %s", loading, loadLimit)
	}
}

func TestAgeContinuesWhenAnotherJobSeesAChangedUpdate(t *testing.T) {
	s := newSite(t)
	held := lacks("web1", "1", "2", true)
	held.Updates[0].Note = "held"
	s.ask("infra/audit", 5, held)
	s.ask("infra/patch", 3, lacks("web1", "1", "2", true))
	s.wantUpdates("openssl 2 security 1 5d")
	s.ask("infra/patch", 2, lacks("web1", "1", "3", true))
	s.wantUpdates("openssl 3 security 1 5d")
	s.ask("infra/patch", 1, lacks("web1", "3", "4", true))
	s.wantUpdates("openssl 4 security 1 1d")
}

func TestASupersededAnswerDoesNotReturn(t *testing.T) {
	s := newSite(t)
	a, b := on("m1", host{Host: "a"}), on("m2", host{Host: "b"})
	s.ask("infra/audit", 5, a, b)
	s.ask("infra/patch", 3, a, on("m2", lacks("b", "1", "2", true)))
	s.ask("infra/patch", 2, on("m1", lacks("a", "1", "2", true)))
	const superseded = " [unknown] the job with the latest answer no longer asks the host"
	s.wantHosts("a [security updates]", "b"+superseded)

	s.projects["infra"] = s.projects["infra"][:1]
	s.wantHosts("a"+superseded, "b"+superseded)
	s.ask("infra/audit", 1, a, b)
	s.wantHosts("a [up_to_date]", "b [up_to_date]")
}

func TestAJobIsRequestedOnlyWithinItsLimit(t *testing.T) {
	s := newSite(t)
	s.projects["infra"][1].Limit = "web"
	web, openssl := lacks("web1", "1", "2", true), updates.Selection{Package: "openssl"}
	s.ask("infra/audit", 2, web, lacks("db1", "1", "2", true))
	if got, err := s.HostsInNeed(t.Context(), "infra", "patch", openssl); err == nil || !strings.Contains(err.Error(), "limit") {
		t.Errorf("got the hosts %q (%v), want an error about the limit", got, err)
	}
	s.ask("infra/patch", 1, web)
	if got, err := s.HostsInNeed(t.Context(), "infra", "patch", openssl); !slices.Equal(got, []string{"web1"}) {
		t.Errorf("got the hosts %q (%v), want web1", got, err)
	}
}

func TestTypeOfAnUpdateIsUnknownUnlessAHostCanTell(t *testing.T) {
	s := newSite(t)
	unsure := lacks("web1", "1", "2", false)
	unsure.SecurityUnknown = "no advisories"
	s.ask("infra/patch", 1, unsure)
	s.wantUpdates("openssl 2 unknown 1 1d")
	if h := s.fleet().Hosts[0]; h.KnowsSecurity() || !h.Sorted()[0].SecurityUnknown {
		t.Errorf("expected the host's count and type to be unknown, got %+v", h)
	}

	s.ask("infra/patch", 0, unsure, lacks("web2", "1", "2", false))
	s.wantUpdates("openssl 2 2 1d")
}

func TestAgeEndsWithAnUpgradeToAnIntermediateVersion(t *testing.T) {
	s := newSite(t)
	s.ask("infra/patch", 9, lacks("web1", "1", "2", true))
	s.ask("infra/patch", 5, lacks("web1", "1", "3", true))
	s.ask("infra/patch", 1, lacks("web1", "2", "3", true))
	s.wantUpdates("openssl 3 security 1 1d")
}
