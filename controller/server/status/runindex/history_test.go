package runindex_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

// fixture is an index whose runs start an hour ago, one per minute.
type fixture struct {
	*runindex.History
	t    testing.TB
	db   *store.DB
	next time.Time
	own  string // the job that the server runs
}

func newFixture(t testing.TB) *fixture {
	t.Helper()
	dir := t.TempDir()
	db, err := storetest.Open(t, filepath.Join(dir, "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	f := &fixture{t: t, db: db, next: time.Now().Add(-time.Hour).Truncate(time.Second)}
	f.History = runindex.NewWithProjects(db, record.Dir(filepath.Join(dir, "records")), runindex.Projects{Own: func(name string) bool { return name != "" && name == f.own }})
	t.Cleanup(func() { // whatever a test has done
		f.t = t
		f.expectRebuiltStatusesEqual()
	})
	return f
}

// run makes a record and adds it.
func (f *fixture) run(r sample.Run) string {
	f.t.Helper()
	f.next = f.next.Add(time.Minute)
	r.Begun = f.next
	id, err := sample.Write(string(f.Records()), r)
	if err == nil {
		err = f.Add(f.t.Context(), id)
	}
	if err != nil {
		f.t.Fatal(err)
	}
	return id
}

// states waits until the fleet has these states, because results are cached briefly.
func (f *fixture) states(when string, want model.States) {
	f.t.Helper()
	var diff string
	if !testwait.Poll(testwait.Timeout, func() bool {
		fleet, err := f.Fleet(f.t.Context(), "")
		if err != nil {
			f.t.Fatal(err)
		}
		diff = cmp.Diff(want, fleet.States)
		return diff == ""
	}) {
		f.t.Errorf("%s: %s", when, diff)
	}
}

// site returns a run of one task, with the given outcomes on some hosts.
func site(hosts []string, ends map[string]sample.Outcome) sample.Run {
	return sample.Run{
		Hosts: hosts, Groups: map[string][]string{"web": {"web1", "web2", "web3"}, "db": {"db1"}},
		Tasks: []sample.Task{{Name: "nginx : Configure", Action: "template", On: func(h string) sample.Outcome { return ends[h] }}},
	}
}

var unexported = cmpopts.IgnoreUnexported(runindex.Finding{}, runindex.Fleet{})

var (
	four    = []string{"db1", "web1", "web2", "web3"}
	changed = sample.Outcome{Is: record.Changed, File: "/etc/nginx/nginx.conf", Before: "workers 4\n", After: "workers 8\n"}
	failed  = sample.Outcome{Is: record.Failed, Message: "No space left on device"}
	lost    = sample.Outcome{Is: record.Unreachable, Message: "No route to host"}
)

func TestFleetFollowsLastRuns(t *testing.T) {
	f := newFixture(t)
	f.run(site(four, nil))
	check := site(four, map[string]sample.Outcome{"web1": changed, "web2": changed, "db1": lost})
	check.Check = true
	first := f.run(check)
	second := f.run(check)
	fleet, err := f.Fleet(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(model.States{Hosts: 4, InSync: 1, Drifted: 2, Unreachable: 1}, fleet.States); diff != "" {
		t.Errorf("states: %s", diff)
	}
	since := sinceOf(t, f, first)
	want := []*runindex.Finding{
		{
			State: model.HostDrifted, Job: "infra/site.yml", Task: "nginx : Configure", Run: second, Number: 1, Since: since, Hosts: []string{"web1", "web2"},
			Message: "--- before: /etc/nginx/nginx.conf\n+++ after: /etc/nginx/nginx.conf\n@@ -1 +1 @@\n-workers 4\n+workers 8\n\n",
		},
		{State: model.HostUnreachable, Job: "infra/site.yml", Task: "nginx : Configure", Message: "No route to host", Run: second, Number: 1, Since: since, Hosts: []string{"db1"}},
	}
	if diff := cmp.Diff(want, fleet.Findings, unexported); diff != "" {
		t.Errorf("what needs a look: %s", diff)
	}
	wantColumns := []*runindex.Column{{Name: "web", Hosts: []string{"web1", "web2", "web3"}}, {Name: "db", Hosts: []string{"db1"}}}
	if diff := cmp.Diff(wantColumns, fleet.Columns); diff != "" {
		t.Errorf("columns: %s", diff)
	}
	if got := fleet.JobsWithStates(1)[0].States; !slices.Equal(got, []string{"cc.", "u"}) {
		t.Errorf("cells: %q", got)
	}

	// A run that changes the hosts brings them in sync, and a host outside its limit keeps its status.
	mend := site([]string{"web1", "web2"}, map[string]sample.Outcome{"web1": changed, "web2": failed})
	mend.Limit = "web1,web2"
	f.run(mend)
	f.states("after mending", model.States{Hosts: 4, InSync: 2, Failed: 1, Unreachable: 1})

	// A host that is missing from a complete run is left out.
	f.run(site([]string{"web1", "web2", "web3"}, nil))
	f.states("without db1", model.States{Hosts: 3, InSync: 3})

	// A run on another inventory tells nothing about the hosts of this one, wherever it is run.
	f.run(site([]string{"web1", "web2", "web3"}, map[string]sample.Outcome{"web3": failed}))
	staging := site([]string{"stage1"}, nil)
	staging.Inventory = "staging"
	once := f.run(staging)
	again := f.run(staging)
	for id, want := range map[string]string{once: "", again: once} {
		if got, err := f.Index.PreviousRun(t.Context(), id); err != nil || got != want {
			t.Errorf("before %s on staging was %q, %v, want %q", id, got, err, want)
		}
	}
	f.states("after a run on staging", model.States{Hosts: 4, InSync: 3, Failed: 1})
	if h, err := f.Host(t.Context(), "web3"); err != nil || h.State != model.HostFailed || h.Jobs[0].Removed {
		t.Errorf("web3 after a run on staging: %+v, %v", h, err)
	}
	elsewhere := site([]string{"web1", "web2"}, nil)
	elsewhere.Directory, elsewhere.Inventory = "/builds/7/infra", "/builds/7/infra/inventory"
	f.run(elsewhere)
	f.states("without web3", model.States{Hosts: 3, InSync: 3})
}

func sinceOf(t *testing.T, f *fixture, id string) time.Time {
	t.Helper()
	list, err := f.Index.Runs(t.Context(), model.RunQuery{})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range list {
		if r.ID == id {
			return r.Started
		}
	}
	t.Fatalf("no run %s", id)
	return time.Time{}
}

func TestRunsCanBeFiltered(t *testing.T) {
	f := newFixture(t)
	good := f.run(site(four, nil))
	other := site([]string{"db1"}, map[string]sample.Outcome{"db1": failed})
	other.Who, other.Commit = "ben", "3f2a9c1e00000000000000000000000000000000"
	bad := f.run(other)
	for _, c := range []struct {
		name string
		q    model.RunQuery
		want []string
	}{
		{"all", model.RunQuery{}, []string{bad, good}},
		{"who", model.RunQuery{User: "ben"}, []string{bad}},
		{"host", model.RunQuery{Host: "web1"}, []string{good}},
		{"group", model.RunQuery{Group: "web"}, []string{good}},
		{"state", model.RunQuery{State: "bad"}, []string{bad}},
		{"commit", model.RunQuery{Commit: "3f2a"}, []string{bad}},
		{"before", model.RunQuery{Before: bad}, []string{good}},
		{"text", model.RunQuery{Search: "100%"}, nil},
		{"job", model.RunQuery{Job: "infra/site.yml", Limit: 1}, []string{bad}},
		{"until", model.RunQuery{Until: time.Now().Add(-24 * time.Hour)}, nil},
	} {
		list, err := f.Index.Runs(t.Context(), c.q)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, r := range list {
			got = append(got, r.ID)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
	list, err := f.Index.Runs(t.Context(), model.RunQuery{Host: "db1"})
	if err != nil {
		t.Fatal(err)
	}
	if len(list) != 2 || list[0].Host != record.StateFailed || list[1].Host != record.StateOK {
		t.Errorf("the host's outcomes: %+v", list)
	}
}

func TestHostHasFactsAndStatus(t *testing.T) {
	f := newFixture(t)
	r := site(four, map[string]sample.Outcome{"db1": failed})
	r.Facts = func(string) map[string]string {
		return map[string]string{"distribution": "Debian", "distribution_version": "13.1", "kernel": "6.12.0"}
	}
	r.Packages = func(string) map[string]string { return map[string]string{"openssl": "3.0.16-1", "nginx": "1.26.3"} }
	id := f.run(r)
	h, err := f.Host(t.Context(), "db1")
	if err != nil {
		t.Fatal(err)
	}
	if h.System != "Debian 13.1" || h.Kernel != "6.12.0" || h.State != model.HostFailed || h.Seen.IsZero() {
		t.Errorf("host: %+v", h.HostLine)
	}
	if diff := cmp.Diff([]model.Package{{Name: "nginx", Version: "1.26.3"}, {Name: "openssl", Version: "3.0.16-1"}}, h.Packages); diff != "" {
		t.Errorf("packages: %s", diff)
	}
	if j := h.Jobs[0]; j.Findings[0].Message != "No space left on device" || j.Run != id || j.Findings[0].Number != 3 {
		t.Errorf("job: %+v", j)
	}
	if none, err := f.Host(t.Context(), "db2"); none != nil || err != nil {
		t.Errorf("a host that nobody knows: %v, %v", none, err)
	}
	list, _, err := f.Hosts(t.Context(), runindex.HostQuery{State: model.HostFailed})
	if err != nil || len(list) != 1 || list[0].Name != "db1" {
		t.Errorf("failing hosts: %v, %v", list, err)
	}
}

func TestSearchFindsEachKind(t *testing.T) {
	f := newFixture(t)
	r := site(four, map[string]sample.Outcome{"db1": failed})
	r.Packages = func(string) map[string]string { return map[string]string{"openssl": "3.0.16-1"} }
	r.Commit = "3f2a9c1e00000000000000000000000000000000"
	id := f.run(r)
	search := func(text string) *runindex.Found {
		found, err := f.Search(t.Context(), text)
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		return found
	}
	if got := search("web"); !slices.Equal(got.Hosts, []string{"web1", "web2", "web3"}) {
		t.Errorf("hosts: %v", got.Hosts)
	}
	if got := search("space left"); len(got.Findings) != 1 || got.Findings[0].Run != id || got.Findings[0].Hosts != 1 {
		t.Errorf("message: %+v", got.Findings)
	}
	if got := search("nginx : conf"); len(got.Tasks) != 1 || got.Tasks[0].Job != "infra/site.yml" {
		t.Errorf("task: %+v", got.Tasks)
	}
	if got := search("openssl"); len(got.Packages) != 1 || len(got.Packages[0].Hosts) != 4 {
		t.Errorf("package: %+v", got.Packages)
	}
	if got := search("3F2A9c"); len(got.Runs) != 1 {
		t.Errorf("commit: %+v", got.Runs)
	}
	for _, odd := range []string{`"`, `%`, `_`, `\`, `a"b`, "NEAR(", "x*y", "\x00ab", "'; DROP TABLE hosts; --"} {
		if got := search(odd); len(got.Hosts)+len(got.Findings)+len(got.Tasks) != 0 {
			t.Errorf("%q finds %+v", odd, got)
		}
	}
}

// TestRebuiltIndexIsEqual: a rebuilt index equals the original.
func TestRebuiltIndexIsEqual(t *testing.T) {
	f := newFixture(t)
	f.run(site(four, map[string]sample.Outcome{"db1": failed}))
	f.run(site(four, map[string]sample.Outcome{"db1": failed, "web1": changed}))
	before, err := f.Fleet(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	var last [2]int
	if err := f.Reindex(t.Context(), func(n, of int) { last = [2]int{n, of} }); err != nil {
		t.Fatal(err)
	}
	if last != [2]int{2, 2} {
		t.Errorf("it says %v", last)
	}
	f.states("after it", before.States)
	after, err := f.Fleet(t.Context(), "")
	if diff := cmp.Diff(before, after, unexported); err != nil || diff != "" {
		t.Errorf("%v, %s", err, diff)
	}
	found, err := f.Search(t.Context(), "space left")
	if err != nil || len(found.Findings) == 0 {
		t.Errorf("search: %+v, %v", found, err)
	}
}

// TestInitiallyEmptyRecordIsIndexed: a record that is being received is empty when it is first seen.
func TestInitiallyEmptyRecordIsIndexed(t *testing.T) {
	f := newFixture(t)
	const key = "SHA256:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
	from := record.Dir(t.TempDir())
	id, err := sample.Write(string(from), sample.Run{Begun: f.next, Who: "ben", Machine: "laptop7", Key: key, Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure"}}})
	if err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(from.Path(id))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(string(f.Records()), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, body := range [][]byte{nil, whole} {
		if err := os.WriteFile(f.Records().Path(id), body, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := f.Add(t.Context(), id); err != nil {
			t.Fatal(err)
		}
	}
	runs, err := f.Index.Runs(t.Context(), model.RunQuery{User: "ben"})
	if err != nil || len(runs) != 1 || runs[0].Machine != "laptop7" || runs[0].Directory == "" || !runs[0].Started.Equal(f.next) {
		t.Errorf("runs: %+v, %v", runs, err)
	}
}

// TestCleanRemovesOldRuns: old runs are removed from the records and the index. Newer ones first lose their results.
func TestCleanRemovesOldRuns(t *testing.T) {
	f := newFixture(t)
	f.next = time.Now().Add(-50 * time.Hour)
	f.run(site(four, map[string]sample.Outcome{"db1": failed}))
	f.next = time.Now().Add(-30 * time.Hour)
	middle := f.run(site(four, map[string]sample.Outcome{"db1": failed}))
	f.next = time.Now().Add(-time.Hour)
	latest := f.run(site(four, map[string]sample.Outcome{"db1": failed}))
	list, err := f.Index.Runs(t.Context(), model.RunQuery{})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range list { // as if they had been written then
		if err := os.Chtimes(f.Records().Path(r.ID), r.Started, r.Started); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.Clean(t.Context(), record.Keep{Results: 24 * time.Hour, Size: 1 << 30, Runs: 48 * time.Hour}, time.Now()); err != nil {
		t.Fatal(err)
	}
	var got []string
	list, err = f.Index.Runs(t.Context(), model.RunQuery{})
	for _, r := range list {
		got = append(got, r.ID)
	}
	if err != nil || !slices.Equal(got, []string{latest, middle}) {
		t.Errorf("left in the index: %v, %v", got, err)
	}
	if ids, err := f.Records().IDs(); err != nil || !slices.Equal(ids, []string{latest, middle}) {
		t.Errorf("left on record: %v, %v", ids, err)
	}
	if found, err := f.Search(t.Context(), "space left"); err != nil || len(found.Findings) != 1 || found.Findings[0].Run != latest {
		t.Errorf("messages that are found: %+v, %v", found.Findings, err)
	}
}

// TestReportedRunCannotClaimJob: a reported run does not belong to a job of this server, whatever job it names.
func TestReportedRunCannotClaimJob(t *testing.T) {
	f := newFixture(t)
	run := site(sample.Names("web", 2), nil)
	own := f.run(run)
	runs, err := f.Index.Runs(t.Context(), model.RunQuery{})
	if err != nil || len(runs) != 1 || runs[0].Job == "" {
		t.Fatalf("%+v, %v", runs, err)
	}
	job := runs[0].Job
	f.own = job
	f.next = f.next.Add(time.Minute)
	run.Begun = f.next
	sent, err := sample.Write(string(f.Records()), run)
	if err == nil {
		err = os.WriteFile(f.Records().Path(sent)+".from", []byte("ben"), 0o600)
	}
	if err == nil {
		err = f.Add(t.Context(), sent)
	}
	if err != nil {
		t.Fatal(err)
	}
	if runs, err = f.Index.Runs(t.Context(), model.RunQuery{Job: job}); err != nil || len(runs) != 1 || runs[0].ID != own {
		t.Errorf("runs of the server's job: %+v, %v", runs, err)
	}
	if runs, err = f.Index.Runs(t.Context(), model.RunQuery{Job: job + ", sent by ben"}); err != nil || len(runs) != 1 {
		t.Errorf("runs that were sent: %+v, %v", runs, err)
	}
}

// A run that is killed together with its server leaves its record as it was indexed.
func TestRunIndexedAsRunningIsStale(t *testing.T) {
	f := newFixture(t)
	f.run(site([]string{"web1"}, nil))
	run, err := sample.Begin(string(f.Records()), site([]string{"web1"}, nil))
	if err != nil {
		t.Fatal(err)
	}
	defer run.End() //nolint:errcheck // only releases the record
	testwait.Until(t, "the record has its hosts", func() bool {
		report, err := f.Records().Read(run.ID())
		return err == nil && report.Hosts != nil
	})
	if err := f.Add(t.Context(), run.ID()); err != nil {
		t.Fatal(err)
	}
	stale, err := f.Stale(t.Context())
	if err != nil || !slices.Equal(stale, []string{run.ID()}) {
		t.Errorf("expected only %s to be stale, got %v, %v", run.ID(), stale, err)
	}
}
