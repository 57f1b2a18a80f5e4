package record

import (
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/events"
	"volant/wire"
)

// beginIndexedRun starts a run on some hosts, of which the first has a change, the second a
// restart, and the third an undo.
func beginIndexedRun(t *testing.T, dir Dir, id string, hosts ...string) (r *Recorder, end func()) {
	t.Helper()
	r = New(Run{ID: id, Begun: time.Now().UTC().Round(0), Command: "playbook", Args: []string{}, User: "ana"}, nil)
	noError(t, r.Open(string(dir)))
	r.Line(&Hosts{Playbooks: []string{"site.yml"}, Hosts: append([]string{"idle"}, hosts...), Groups: map[string]string{"spare": "0", "web": "1"}})
	r.Line(&Logins{Login: Login{BecomeMethod: "sudo", BecomeUser: "root"}, Hosts: hosts[:2]})
	r.Changes(&Changes{Host: hosts[0], Changes: []wire.Change{{Kind: wire.ChangeFile, Name: "/etc/motd"}}}, hosts[0])
	for _, host := range hosts[:2] { // the second line refers to the first
		r.Changes(&Changes{Host: host, Changes: []wire.Change{{Kind: wire.ChangeRestart, Name: "nginx"}}}, host)
	}
	r.Line(&Undone{Run: "earlier", Host: hosts[2], State: HostUndone})
	r.Line(&Message{Kind: "text", Text: "stripping removes this"})
	return r, func() {
		stats := events.NewStats()
		for _, host := range hosts {
			stats.Host(host).OK++
		}
		stats.Host(hosts[0]).Changed++
		noError(t, r.Close(0, stats, nil, ""))
	}
}

func listed(t *testing.T, dir Dir, q Query) string {
	t.Helper()
	var found []string
	list, err := dir.List(q, func(id string, _ error) { found = append(found, "bad:"+id) })
	noError(t, err)
	for _, e := range list {
		found = append(found, e.Outline.ID+":"+string(e.Outline.State))
	}
	return strings.Join(found, " ")
}

func storedEntryOf(t *testing.T, dir Dir, id string) *Entry {
	t.Helper()
	version, err := os.Stat(dir.Path(id))
	noError(t, err)
	return dir.loadEntry(id, version)
}

func TestRunAndReaderMakeTheSameEntry(t *testing.T) {
	dir := Dir(t.TempDir())
	_, end := beginIndexedRun(t, dir, "run", "web1", "web10", "web2")
	end()
	written := storedEntryOf(t, dir, "run")
	if written == nil {
		t.Fatal("the run has stored no entry")
	}
	root := []Account{{Becomes: true, BecomeUser: "root"}}
	for host, want := range map[string]Part{
		"web1":  {Listed: true, State: StateChanged, HasChanges: true, Reached: true, Extent: ExtentMore, Accounts: root},
		"web10": {Listed: true, State: StateOK, Reached: true, Extent: ExtentRestarts, Accounts: root},
		"web2":  {Listed: true, State: StateOK, Reversed: []string{"earlier"}},
		"idle":  {Listed: true},
		"web":   {},
	} {
		if got := written.Host(host); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", host, got, want)
		}
	}

	for host, named := range map[string]bool{"web2": true, "idle": true, "web": false} {
		noError(t, os.Remove(dir.entryPath("run")))
		for range 2 { // the first search stores the entry
			if e, err := dir.EntryWith("run", host); err != nil || (e != nil) != named {
				t.Errorf("a search for %s finds %v, %v", host, e, err)
			}
		}
	}

	file, err := os.ReadFile(dir.entryPath("run"))
	noError(t, err)
	// A crash can leave any part of the file, or zeros in it.
	zeroed := slices.Clone(file)
	clear(zeroed[len(file)-12 : len(file)-checksumLen])
	for _, damaged := range [][]byte{nil, file[:len(file)-9], zeroed} {
		noError(t, os.WriteFile(dir.entryPath("run"), damaged, 0o600))
		_, err := dir.Entry("run")
		noError(t, err)
		if again, _ := os.ReadFile(dir.entryPath("run")); string(again) != string(file) {
			t.Errorf("a reader has stored %q, and the run %q", again, file)
		}
	}
}

func TestIndexFollowsTheRecords(t *testing.T) {
	dir, other := Dir(t.TempDir()), Dir(t.TempDir())
	expect := func(when string, q Query, want string) {
		t.Helper()
		for range 2 { // the first search may store an entry
			if got := listed(t, dir, q); got != want {
				t.Errorf("%s: %+v finds %q, want %q", when, q, got, want)
			}
		}
	}

	r, end := beginIndexedRun(t, dir, "a", "web1", "web2", "web3")
	<-r.w.written()
	expect("in progress", Query{Host: "idle"}, "a:running")
	if e, err := dir.Entry("a"); err != nil || e.Host("web1").Extent != ExtentMore {
		t.Errorf("a run in progress lacks its changes: %v", err)
	}
	end()
	expect("ended", Query{Host: "idle"}, "")
	expect("ended", Query{Group: "spare"}, "")
	expect("ended", Query{Group: "web", Changed: true}, "a:changed")

	_, end = beginIndexedRun(t, other, "b", "db1", "db2", "db3")
	end()
	whole, err := os.ReadFile(other.Path("b"))
	noError(t, err)
	noError(t, os.WriteFile(dir.Path("copy"), whole[:len(whole)-40], 0o600))
	expect("cut short", Query{Host: "db3"}, "copy:interrupted")
	noError(t, os.WriteFile(dir.Path("copy"), whole, 0o600))
	expect("copied in", Query{Host: "db3"}, "copy:changed")

	r, end = beginIndexedRun(t, dir, "copy", "db4", "db5", "db6")
	<-r.w.written()
	expect("resumed", Query{Host: "db3"}, "copy:running")
	end()
	if e, err := dir.Entry("copy"); err != nil || e.Host("db1").Extent != ExtentMore || e.Host("db4").Extent != ExtentMore {
		t.Errorf("a resumed run lacks the changes of one process: %v", err)
	}

	noError(t, dir.Strip("a"))
	if storedEntryOf(t, dir, "a") == nil {
		t.Error("a record without results has to be read again")
	}
	noError(t, os.WriteFile(dir.Path("a"), []byte("something else"), 0o600))
	expect("damaged", Query{Host: "web1"}, "bad:a")

	noError(t, os.Remove(dir.Path("a")))
	noError(t, dir.Remove("copy"))
	expect("removed", Query{}, "")
	noError(t, dir.Clean(Keep{}, time.Now()))
	if left, _ := os.ReadDir(dir.entryPath("")); len(left) > 0 {
		t.Errorf("the index still has %v", left)
	}
}

func TestCheckRunHasMadeNoChanges(t *testing.T) {
	dir := Dir(t.TempDir())
	for id, check := range map[string]bool{"check": true, "run": false} {
		r := New(Run{ID: id, Command: "playbook"}, nil)
		noError(t, r.Open(string(dir)))
		r.Line(&Hosts{Hosts: []string{"web1"}, Check: check})
		stats := events.NewStats()
		stats.Host("web1").Changed++
		noError(t, r.Close(0, stats, nil, ""))
	}
	if got := listed(t, dir, Query{Changed: true}); got != "run:changed" {
		t.Errorf("got %q, want only the run that was no check", got)
	}
}

func TestSearchCostsTheSameForAnyNumberOfHosts(t *testing.T) {
	allocations := func(count int) float64 {
		dir, hosts := Dir(t.TempDir()), make([]string, count)
		for i := range hosts {
			hosts[i] = fmt.Sprint("web", i)
		}
		_, end := beginIndexedRun(t, dir, "run", hosts...)
		end()
		return testing.AllocsPerRun(5, func() { listed(t, dir, Query{Host: "web3"}) })
	}
	if few, many := allocations(10), allocations(2000); many > few+20 {
		t.Errorf("a search allocates %.0f times with 10 hosts, and %.0f times with 2,000", few, many)
	}
}

func TestNameTableFindsExactlyItsNames(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	randomName := func() string {
		var name string
		for range rnd.IntN(5) {
			name += []string{"a", "b", "\xff", strings.Repeat("c", 130)}[rnd.IntN(4)]
		}
		return name
	}
	for range 300 {
		names := make([]string, rnd.IntN(40))
		for i := range names {
			names[i] = randomName()
		}
		slices.Sort(names)
		names = slices.Compact(names)
		var w nameWriter
		for i, name := range names {
			w.add(name, 10*i)
		}

		var all []string
		for name := range w.table.all {
			all = append(all, string(name))
		}
		if !slices.Equal(all, names) {
			t.Fatalf("got %q, want %q", all, names)
		}
		for range 50 {
			name := randomName()
			i, want := slices.BinarySearch(names, name)
			if number, found := w.table.lookup(name); found != want || (found && number != 10*i) {
				t.Fatalf("%q among %q: got %d, %t", name, names, number, found)
			}
		}
		w.table[:rnd.IntN(len(w.table)+1)].has(randomName()) // it must not panic
	}
}

func TestRunsShareALargeCleaning(t *testing.T) {
	dir := Dir(t.TempDir())
	for _, id := range []string{"a", "b"} {
		_, end := beginIndexedRun(t, dir, id, "web1", "web2", "web3")
		end()
	}
	for _, want := range []bool{true, false} {
		if unfinished, err := dir.clean(Keep{Runs: time.Hour}, time.Now(), 1); err != nil || unfinished != want {
			t.Errorf("unfinished is %t, want %t: %v", unfinished, want, err)
		}
	}
}
