package change

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"volant/controller/report/record"
	"volant/wire"
)

var (
	motd    = wire.Change{Kind: wire.ChangeFile, Name: "/etc/motd", After: "0644 root:root, 3 bytes", Reversal: wire.ReversalExact}
	program = wire.Change{Kind: wire.ChangeProgram, Name: "command", Reversal: wire.ReversalNone}
)

// recorded returns the listing and the size of a record after run.
func recorded(t *testing.T, run func(*Tracker)) (*Listing, int64) {
	t.Helper()
	dir := t.TempDir()
	tracker, err := NewTracker(testOptions(t, dir, nil))
	if err != nil {
		t.Fatal(err)
	}
	run(tracker)
	if err := tracker.Recorder().Close(0, nil, nil, ""); err != nil {
		t.Fatal(err)
	}
	path := record.Dir(dir).Path(testRun)
	list, err := List(path)
	if err != nil {
		t.Fatal(err)
	}
	st, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return list, st.Size()
}

func TestWhatIsRecorded(t *testing.T) {
	reports := func(changes ...wire.Change) func(*Collector) {
		return func(c *Collector) { c.Add("", &wire.Changes{List: changes}) }
	}
	uncovered := func(certain bool) func(*Collector) {
		return func(c *Collector) { c.Uncovered(ReasonNoStore, certain) }
	}
	for name, tc := range map[string]struct {
		collect func(*Collector)
		private bool
		end     Ending
		want    []wire.Change
		reason  string
	}{
		"unchanged program":            {collect: reports(program)},
		"unchanged program, with file": {collect: reports(program, motd), want: []wire.Change{motd}},
		"failed program, retried":      {collect: reports(program, program), end: Ending{Failed: true}, want: []wire.Change{program}},
		"no store, unchanged":          {collect: uncovered(false)},
		"no store, failed":             {collect: uncovered(false), end: Ending{Failed: true}},
		"no store, changed":            {collect: uncovered(false), end: Ending{Changed: true}, reason: ReasonNoStore},
		"no store, lost":               {collect: uncovered(false), end: Ending{Lost: true}, reason: ReasonNoStore},
		"no store, changed_when":       {collect: uncovered(true), reason: ReasonNoStore},
		"no_log":                       {collect: reports(motd), private: true, want: []wire.Change{{Kind: wire.ChangeFile, Reversal: wire.ReversalExact}}},
		"secret": {
			collect: reports(wire.Change{Kind: wire.ChangeUser, Name: testSecret, Note: testSecret, Reversal: wire.ReversalCounter}),
			want:    []wire.Change{{Kind: wire.ChangeUser, Name: record.Hidden, Note: record.Hidden, Reversal: wire.ReversalCounter}},
		},
		"unknown kind and reversal": {
			collect: reports(wire.Change{Kind: "<b>", Reversal: wire.ReversalExact}, wire.Change{Kind: wire.ChangeFile, Reversal: "magic"}),
			want: []wire.Change{
				{Kind: wire.ChangeExternal, Reversal: wire.ReversalNone, Note: "the agent reported an unknown kind of change"},
				{Kind: wire.ChangeFile, Reversal: wire.ReversalNone},
			},
		},
	} {
		list, _ := recorded(t, func(tracker *Tracker) {
			var c Collector
			tc.collect(&c)
			tracker.Record("web1", "web1", Task{ID: 1, Private: tc.private}, &c, tc.end)
		})
		var got Step
		if len(list.Hosts) > 0 {
			got = list.Hosts[0].Steps[0]
		}
		if diff := cmp.Diff(tc.want, got.Changes); diff != "" || got.NotUndoable != tc.reason || list.Incomplete != "" {
			t.Errorf("%s: reason %q, want %q; incomplete %q; changes (-want +got):\n%s", name, got.NotUndoable, tc.reason, list.Incomplete, diff)
		}
	}
}

func TestLimitsKeepWhatIsNotReversible(t *testing.T) {
	const reported = 3 * wire.MaxChanges
	list, _ := recorded(t, func(tracker *Tracker) {
		changes := make([]wire.Change, reported)
		for i := range changes {
			changes[i] = wire.Change{Kind: wire.ChangeFile, Name: strings.Repeat("x", 10_000), Reversal: wire.ReversalExact}
		}
		var c Collector
		c.Add("", &wire.Changes{List: append(changes, program), Omitted: -5})
		tracker.Record("web1", "web1", Task{ID: 1}, &c, Ending{Changed: true})
	})
	h := list.Hosts[0]
	if n := h.Count(); n.None != 1 || n.Exact > 256 || n.Exact+n.Omitted != reported || len(h.Steps[0].Changes[0].Name) > 4200 {
		t.Errorf("count %+v, want the program, at most 1 MiB of clipped names, and the rest of %d omitted", n, reported)
	}
}

func TestEqualChangesAreRecordedOnce(t *testing.T) {
	const hosts = 10_000
	list, size := recorded(t, func(tracker *Tracker) {
		var changes []wire.Change
		for i := range 10 {
			changes = append(changes, wire.Change{Kind: wire.ChangeFile, Name: fmt.Sprint("/etc/app/", i), Reversal: wire.ReversalExact})
		}
		tracker.Recorder().Line(&record.Task{ID: 1, Name: "configure"})
		for i := range hosts + 1 {
			var c Collector
			c.Add("root", &wire.Changes{List: changes[i/hosts:]}) // the last host differs
			host := fmt.Sprintf("web%05d", i)
			tracker.Record(host, host, Task{ID: 1}, &c, Ending{Changed: true})
		}
	})
	groups := list.Groups()
	if len(groups) != 2 || len(groups[0].Hosts) != hosts || groups[0].Count.Exact != 10 || groups[1].Count.Exact != 9 || groups[0].Steps[0].Task != "configure" {
		t.Errorf("%d groups, want %d hosts with 10 changes and one with 9", len(groups), hosts)
	}
	if size > 5*hosts {
		t.Errorf("the record has %d bytes, want at most 5 per host", size)
	}
}

func TestLoginIsInTheFileAfterWait(t *testing.T) {
	dir := t.TempDir()
	r := testOptions(t, dir, nil).Record
	login := record.Login{User: "deploy", BecomeMethod: "sudo", BecomeFlags: "-p " + testSecret}
	var batch *record.LoginBatch
	for _, host := range []string{"web1", "web2", "web1"} {
		batch = r.Login(record.LoginKey{Host: host, Address: host + ".test", Login: login}, func(*record.LoginKey) {})
	}
	batch.Wait(t.Context())
	// A copy is what a killed controller leaves: no lock and no end.
	data, err := os.ReadFile(record.Dir(dir).Path(testRun))
	if err == nil {
		err = os.WriteFile(dir+"/killed", data, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	list, err := List(dir + "/killed")
	if err != nil {
		t.Fatal(err)
	}
	login.BecomeFlags = "-p " + record.Hidden
	want := &Listing{Tracked: true, Incomplete: killed, Killed: true, Hosts: []*Host{
		{Name: "web1", Logins: []Login{{login, "web1.test"}}}, {Name: "web2", Logins: []Login{{login, "web2.test"}}},
	}}
	if diff := cmp.Diff(want, list, cmp.AllowUnexported(Listing{})); diff != "" {
		t.Errorf("listing (-want +got):\n%s", diff)
	}
}

func TestEarlierReleaseHasNoChanges(t *testing.T) {
	list, err := List("../report/record/testdata/20261224-150600-0001" + record.Suffix)
	if err != nil || list.Tracked || len(list.Hosts) > 0 {
		t.Errorf("List = %+v, %v; want a run that is not tracked", list, err)
	}
}

func TestStoredChangesSurviveReportingAndCleaning(t *testing.T) {
	data, err := os.ReadFile(record.Dir("testdata").Path(testRun))
	if err != nil {
		t.Fatal(err)
	}
	dir := record.Dir(t.TempDir())
	receiver := record.NewReceiver(dir)
	defer receiver.Close()
	if _, _, err := receiver.Take(testRun, "ann", 0, bytes.NewReader(data)); err != nil {
		t.Fatal(err)
	}
	if err := dir.Clean(record.Keep{Runs: time.Hour}, time.Now()); err != nil {
		t.Fatal(err)
	}
	if cleaned, err := os.ReadFile(dir.Path(testRun)); err != nil || bytes.Equal(cleaned, data) {
		t.Fatalf("expected Clean to remove the results (%v)", err)
	}
	list, err := List(dir.Path(testRun))
	if err != nil {
		t.Fatal(err)
	}
	const path = "/srv/site/site.yml:3"
	want := []*Group{
		{Hosts: []string{"web1", "web2"}, Count: Count{Exact: 1}, Steps: []Step{{Task: "motd", Path: path, Action: "copy", User: "root", Changes: []wire.Change{motd}}}},
		{Hosts: []string{"web3"}, Count: Count{None: 1}, Steps: []Step{{Task: "motd", Path: path, Action: "copy", NotUndoable: "the agent is too old to keep undo data"}}},
	}
	if diff := cmp.Diff(want, list.Groups(), cmpopts.IgnoreUnexported(Step{})); diff != "" || list.Incomplete != "" {
		t.Errorf("incomplete %q; groups (-want +got):\n%s", list.Incomplete, diff)
	}
	if got := list.Hosts[1].Logins; len(got) != 1 || got[0].User != "deploy" || got[0].BecomeUser != "root" {
		t.Errorf("logins %+v, want deploy becoming root", got)
	}
}
