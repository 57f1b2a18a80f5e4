package record

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/events"
	"volant/internal/masking"
	"volant/internal/py/value"
)

// emitRandomRun sends the events of a random run on some hosts to a bus.
func emitRandomRun(rnd *rand.Rand, bus *events.Bus) *events.Stats {
	stats := events.NewStats()
	bus.Event(events.PlaybookStart{Path: "site.yml"})
	id := uint64(0)
	for play := range 1 + rnd.IntN(3) {
		var hosts []string
		for i := range 1 + rnd.IntN(5) {
			hosts = append(hosts, fmt.Sprintf("web%d", i))
		}
		strategy := []string{"linear", "linear", "ansible.builtin.free"}[rnd.IntN(3)]
		bus.Event(events.PlayStart{Play: &events.Play{Name: fmt.Sprint("play ", play), Strategy: strategy, Hosts: hosts}})
		for range rnd.IntN(5) {
			id++
			say := events.Reporter{To: bus}
			if rnd.IntN(4) == 0 {
				say.Note("a note %d", rnd.IntN(5))
			}
			t := &events.Task{ID: id, Name: fmt.Sprint("task ", id), Action: "command", Path: "site.yml:3", Loop: rnd.IntN(3) == 0, NoLog: rnd.IntN(8) == 0}
			if rnd.IntN(6) == 0 {
				t.DelegateTo = "db"
			}
			bus.Event(events.TaskStart{Task: t})
			if strategy == "linear" && rnd.IntN(6) == 0 { // as meta tasks do, once for each host
				bus.Event(events.TaskStart{Task: t})
			}
			order := hosts
			if rnd.IntN(4) == 0 {
				order = append([]string(nil), hosts...)
				rnd.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
			}
			if strategy != "linear" {
				emitInterleavedTask(rnd, bus, order, t)
				continue
			}
			for _, h := range order {
				if rnd.IntN(5) == 0 {
					continue
				}
				madeUpResult(rnd, bus, h, t)
				if rnd.IntN(9) == 0 {
					say.Verbose(rnd.IntN(2), "said loudly or not")
				}
			}
			bus.Event(events.StepDone{Task: t, Hosts: len(order), Wall: time.Millisecond * time.Duration(rnd.IntN(50))})
		}
		for _, h := range hosts {
			stats.Host(h).OK++
		}
	}
	bus.Event(events.StatsReady{Stats: stats})
	return stats
}

// emitInterleavedTask sends the events of a task whose hosts do not wait for each other, so that their results
// are interleaved.
func emitInterleavedTask(rnd *rand.Rand, bus *events.Bus, hosts []string, t *events.Task) {
	var all [][]events.Event
	for _, h := range hosts {
		var own eventList
		madeUpResult(rnd, events.NewBus(&own), h, t)
		all = append(all, own)
	}
	for len(all) > 0 {
		i := rnd.IntN(len(all))
		bus.Event(all[i][0])
		if all[i] = all[i][1:]; len(all[i]) == 0 {
			all = slices.Delete(all, i, i+1)
		}
	}
}

type eventList []events.Event

func (l *eventList) Event(e events.Event) { *l = append(*l, e) }

func madeUpResult(rnd *rand.Rand, bus *events.Bus, host string, t *events.Task) {
	outcome := func(item string) *events.Outcome {
		v := value.DictOf("changed", false)
		if t.NoLog {
			v.Set("_ansible_no_log", true)
		}
		if item != "" {
			v.Set("item", item)
			v.Set("ansible_loop_var", "item")
		}
		o := &events.Outcome{Value: v, Timing: events.Timing{Total: time.Duration(rnd.IntN(3000)) * time.Millisecond}}
		switch rnd.IntN(8) {
		case 0:
			v.Set("changed", true)
			v.Set("stdout", fmt.Sprint("line ", rnd.IntN(3), "\n\"quoted\""))
		case 1:
			o.Status = events.Failed
			v.Set("msg", "it broke")
			v.Set("rc", int64(rnd.IntN(3)))
		case 2:
			o.Status = events.Skipped
		case 3:
			v.Set("_ansible_verbose_always", true)
			v.Set("msg", "hello")
		case 4:
			if t.NoLog { // nothing is kept of it
				break
			}
			o.Warnings = []events.Warning{{Msg: fmt.Sprint("careful ", rnd.IntN(9)), Pos: value.Pos{File: "<text>", Line: 3}}}
		}
		return o
	}
	if rnd.IntN(9) == 0 {
		o := outcome("")
		o.Status = events.Failed
		o.Value.Set("attempts", int64(1))
		o.Value.Set("retries", int64(3))
		bus.Event(events.Retry{Host: host, Task: t, Outcome: o})
	}
	if !t.Loop {
		bus.Event(events.Result{Host: host, Task: t, IgnoreErrors: rnd.IntN(3) == 0, Outcome: outcome("")})
		return
	}
	o := &events.Outcome{Value: value.DictOf("changed", false)}
	results := &value.List{}
	for i := range 1 + rnd.IntN(3) {
		name := fmt.Sprint("item", i)
		if rnd.IntN(6) == 0 {
			name = fmt.Sprint("other", rnd.IntN(9))
		}
		it := outcome(name)
		results.Items = append(results.Items, it.Value)
		if it.Value.Lookup("changed") == true {
			o.Value.Set("changed", true)
		}
		if it.Status == events.Failed {
			o.Status = events.Failed
		}
		bus.Event(events.Item{Host: host, Task: t, Outcome: it})
	}
	o.Value.Set("results", results)
	bus.Event(events.Result{Host: host, Task: t, Outcome: o})
}

// screen is what the default callback writes.
func screen(also ...events.Callback) (*events.Bus, *bytes.Buffer) {
	var out bytes.Buffer
	d := events.NewDisplay(&out, &out, nil)
	list := []events.Callback{events.NewScreen(d), events.NewDefault(d, events.DefaultOptions{ShowSkipped: true, ShowOK: true})}
	return events.NewBus(append(list, also...)...), &out
}

// TestReplayMatchesLiveOutput plays made-up runs again from their records: the terminal shows the same.
func TestReplayMatchesLiveOutput(t *testing.T) {
	for seed := range uint64(100) {
		dir := Dir(t.TempDir())
		rnd := rand.New(rand.NewPCG(seed, 1))
		r := New(Run{ID: "20260102-030405-abcd", Begun: time.Now(), Command: "playbook"}, &Secrets{})
		if rnd.IntN(2) == 0 {
			if err := r.Open(string(dir)); err != nil {
				t.Fatal(err)
			}
		}
		live, want := screen(r)
		stats := emitRandomRun(rnd, live)
		if err := r.Open(string(dir)); err != nil {
			t.Fatal(err)
		}
		if err := r.Close(0, stats, nil, ""); err != nil {
			t.Fatal(err)
		}
		again, got := screen()
		play := &Replay{Bus: again}
		read, err := Open(dir.Path(r.ID()))
		if err != nil {
			t.Fatal(err)
		}
		var end *End
		for {
			l, err := read.Next()
			if err != nil {
				t.Fatal(err)
			}
			if l == nil {
				break
			}
			if e, ok := l.(*End); ok {
				end = e
			}
			play.Line(l)
		}
		if got.String() != want.String() {
			a, b := strings.Split(want.String(), "\n"), strings.Split(got.String(), "\n")
			for i := range a {
				if i >= len(b) || a[i] != b[i] {
					t.Fatalf("seed %d: line %d of the terminal and of the record:\n%s\n%s", seed, i, a[i], strings.Join(b[min(i, len(b)):min(i+1, len(b))], "\n"))
				}
			}
		}
		if end == nil || len(end.Hosts) != len(stats.Hosts()) {
			t.Fatalf("seed %d: the end is %+v", seed, end)
		}
		s, err := dir.Summary(r.ID())
		if err != nil || s.End == nil || s.State != end.State || s.Command != "playbook" {
			t.Fatalf("seed %d: summary %+v, %v", seed, s, err)
		}
		if err := read.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestTruncatedRecordIsReadAndResumed truncates a record at every byte: all complete segments are read, and a process that
// resumes the run appends to it.
func TestTruncatedRecordIsReadAndResumed(t *testing.T) {
	dir := Dir(t.TempDir())
	const id = "20260102-030405-abcd"
	for range 3 { // three processes
		r := New(Run{ID: id, Begun: time.Now()}, nil)
		if err := r.Open(string(dir)); err != nil {
			t.Fatal(err)
		}
		emitRandomRun(rand.New(rand.NewPCG(7, 1)), events.NewBus(r))
		if err := r.Close(0, nil, nil, ""); err != nil {
			t.Fatal(err)
		}
	}
	whole, err := os.ReadFile(dir.Path(id))
	if err != nil {
		t.Fatal(err)
	}
	count := func(id string) int {
		r, err := Open(dir.Path(id))
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close() //nolint:errcheck // only read
		n := 0
		for {
			l, err := r.Next()
			if err != nil {
				t.Fatalf("%s: %v", id, err)
			}
			if l == nil {
				return n
			}
			n++
		}
	}
	all, last := count(id), 0
	for cut := range len(whole) + 1 {
		if err := os.WriteFile(dir.Path("cut"), whole[:cut], 0o600); err != nil {
			t.Fatal(err)
		}
		n := count("cut")
		if n < last || n > all {
			t.Fatalf("%d bytes have %d lines, fewer bytes had %d", cut, n, last)
		}
		last = n
		r := New(Run{ID: "cut", Begun: time.Now()}, nil)
		if err := r.Open(string(dir)); err != nil {
			t.Fatal(err)
		}
		if err := r.Close(0, nil, nil, ""); err != nil {
			t.Fatal(err)
		}
		if got := count("cut"); got != n+2 {
			t.Fatalf("%d lines and two more are %d", n, got)
		}
	}
}

// TestSecretsAreNeverRecorded looks for a secret in all that a record keeps.
func TestSecretsAreNeverRecorded(t *testing.T) {
	const secret, short = `hunter2&"x/=é`, "root"
	s := &Secrets{masking.New()}
	s.Add(secret, short, "-----BEGIN KEY-----\nMIIEpAIBAAKCAQEA\n-----END KEY-----\n")
	for _, text := range []string{
		secret, "a " + secret + " b " + secret, "x" + `hunter2&\"x/=é`, "hunter2%26%22x%2F%3D%C3%A9",
		"MIIEpAIBAAKCAQEA in a line",
	} {
		if got := s.Hide(text); strings.Contains(got, "hunter2") || strings.Contains(got, "MIIE") || !strings.Contains(got, Hidden) {
			t.Errorf("%q is shown as %q", text, got)
		}
	}
	if got := s.Hide("root@web1: 80"); got != "root@web1: 80" {
		t.Errorf("a short text is hidden: %q", got)
	}
	if got := s.Hide("https://joe:secret@example.com/x"); got != "https://joe:"+Hidden+"@example.com/x" {
		t.Errorf("a URL is shown as %q", got)
	}
	for before := range 4 {
		text := strings.Repeat("a", before) + secret + "zz"
		encoded := base64Of(text)
		if got := s.Hide(encoded); !strings.Contains(got, Hidden) {
			t.Errorf("base64 of %q is shown as %q", text, got)
		}
	}
	body := string(s.body(value.DictOf("password", "correct horse", "list", value.ListOf("x"+secret), "update_password", "on_create", "n", int64(12345678))))
	if body != `{"password":"********","list":["x********"],"update_password":"on_create","n":12345678}` {
		t.Error(body)
	}
}

// TestCleanRemovesResultsBeforeRuns expects results to be removed first, then runs.
func TestCleanRemovesResultsBeforeRuns(t *testing.T) {
	dir := Dir(t.TempDir())
	now := time.Now()
	write := func(id string, age time.Duration) {
		r := New(Run{ID: id, Begun: now}, nil)
		if err := r.Open(string(dir)); err != nil {
			t.Fatal(err)
		}
		stats := emitRandomRun(rand.New(rand.NewPCG(7, 1)), events.NewBus(r))
		if err := r.Close(2, stats, nil, ""); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(dir.Path(id), now.Add(-age), now.Add(-age)); err != nil {
			t.Fatal(err)
		}
	}
	const day = 24 * time.Hour
	write("new", day)
	write("old", 100*day)
	write("older", 500*day)
	going := New(Run{ID: "going", Begun: now}, nil)
	if err := going.Open(string(dir)); err != nil {
		t.Fatal(err)
	}
	defer going.Close(0, nil, nil, "") //nolint:errcheck // a test's
	before, _ := os.Stat(dir.Path("old"))
	if err := dir.Clean(Keep{Results: 90 * day, Size: 1 << 30, Runs: 400 * day}, now); err != nil {
		t.Fatal(err)
	}
	ids, err := dir.IDs()
	if err != nil || strings.Join(ids, " ") != "old new going" {
		t.Fatalf("left: %v, %v", ids, err)
	}
	after, _ := os.Stat(dir.Path("old"))
	if after.Size() >= before.Size() {
		t.Errorf("a record of %d bytes has %d without its results", before.Size(), after.Size())
	}
	if s, err := dir.Summary("old"); err != nil || s.End == nil || s.End.Code != 2 {
		t.Errorf("what is left of it: %+v, %v", s, err)
	}
	if left, _ := filepath.Glob(string(dir) + "/*.new*"); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	if after.Mode().Perm() != stripped {
		t.Errorf("its mode is %s, so that it is read again tomorrow", after.Mode())
	}

	// Runs leave the records alone for a day after another process has called Tended.
	keep := Keep{Results: day, Size: 1 << 30, Runs: 3 * day}
	if err := dir.Tended(now); err != nil {
		t.Fatal(err)
	}
	dir.CleanDaily(keep, now.Add(23*time.Hour))
	if ids, _ := dir.IDs(); len(ids) != 3 {
		t.Errorf("removed by a run: %v", ids)
	}
	dir.CleanDaily(keep, now.Add(25*time.Hour))
	if ids, _ := dir.IDs(); strings.Join(ids, " ") != "new going" {
		t.Errorf("left after a day without the other: %v", ids)
	}
}

func base64Of(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

// TestListOfManyRuns: a list reads little of each record.
func TestListOfManyRuns(t *testing.T) {
	dir := Dir(t.TempDir())
	for i := range 300 {
		r := New(Run{ID: fmt.Sprintf("20260102-0304%02d-%04x", i/10, i), Begun: time.Now(), User: []string{"ann", "bob"}[i%2]}, nil)
		if err := r.Open(string(dir)); err != nil {
			t.Fatal(err)
		}
		r.Line(&Hosts{Playbooks: []string{"site.yml"}, Hosts: []string{"web0", "web1"}, Groups: map[string]string{"web": "0-1"}})
		stats := emitRandomRun(rand.New(rand.NewPCG(uint64(i), 1)), events.NewBus(r))
		if err := r.Close(0, stats, nil, ""); err != nil {
			t.Fatal(err)
		}
	}
	bad := func(id string, err error) { t.Error(id, err) }
	for _, c := range []struct {
		q    Query
		want int
	}{
		{Query{}, 300},
		{Query{Most: 7}, 7},
		{Query{Who: "ann", Playbook: "site.yml", Group: "web"}, 150},
		{Query{Who: "eve"}, 0},
		{Query{Until: time.Date(2026, 1, 2, 3, 4, 0, 0, time.UTC)}, 10},
	} {
		list, err := dir.List(c.q, bad)
		if err != nil || len(list) != c.want {
			t.Errorf("%+v: %d runs, %v, want %d", c.q, len(list), err, c.want)
		}
	}
}

func TestResultsKeepZones(t *testing.T) {
	at := time.Date(2024, 3, 1, 10, 0, 0, 0, time.FixedZone("", 7200))
	got := string((&Secrets{}).body(value.ListOf(at, value.TimeOf(at), value.NewDate(2024, 3, 1))))
	if want := `["2024-03-01T10:00:00+02:00","10:00:00+02:00","2024-03-01"]`; got != want {
		t.Errorf("recorded %s, want %s", got, want)
	}
}
