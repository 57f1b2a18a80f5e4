package record

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/report/events"
)

// progress lists polls and results.
type progress []string

func (p *progress) Event(e events.Event) {
	switch e := e.(type) {
	case events.AsyncPoll:
		*p = append(*p, "poll "+e.Host)
	case events.Result:
		*p = append(*p, "result "+e.Host)
	}
}

func TestReplayShowsOneResultPerHostAfterAlternatingPolls(t *testing.T) {
	var seen progress
	p := &Replay{Bus: events.NewBus(&seen)}
	for _, l := range []Line{
		&Play{Hosts: []string{"skipped", "a", "b"}}, &Task{ID: 1},
		&Result{Task: 1, Host: "b", Kind: kindPoll}, &Result{Task: 1, Host: "a", Kind: kindPoll}, &Result{Task: 1, Host: "b", Kind: kindPoll},
		&Result{Task: 1, Host: "a", Outcome: "c"}, &Result{Task: 1, Host: "b", Kind: kindAsyncOK}, &Result{Task: 1, Host: "b", Outcome: "c"},
		&Outcomes{Task: 1, Outcomes: "scc", Wall: 1},
	} {
		p.Line(l)
	}
	if got, want := strings.Join(seen, ", "), "result skipped, poll a, result a, poll b, poll b, result b"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReplayIgnoresChangesAmongResults(t *testing.T) {
	for _, between := range []Line{&Logins{}, &Changes{}, &Undone{}, &Lockout{}, &Due{}, &Packages{}, &Updates{}} {
		var seen progress
		p := &Replay{Bus: events.NewBus(&seen)}
		for _, l := range []Line{
			&Play{Hosts: []string{"a"}}, &Task{ID: 1}, &Result{Task: 1, Host: "a", Outcome: "c"}, between, &Outcomes{Task: 1, Outcomes: "c", Wall: 1},
		} {
			p.Line(l)
		}
		if got, want := strings.Join(seen, ", "), "result a"; got != want {
			t.Errorf("with a %s line: got %q, want %q", between.kind(), got, want)
		}
	}
}

// With the strategy linear, the events of hosts alternate once a host is slow.
func TestReplayKeepsAlternatingItemsWithTheirHosts(t *testing.T) {
	for seed := range uint64(200) {
		rnd := rand.New(rand.NewPCG(seed, 2))
		dir := Dir(t.TempDir())
		r := New(Run{ID: "20260102-030405-abcd", Begun: time.Now(), Command: "playbook"}, &Secrets{})
		if err := r.Open(string(dir)); err != nil {
			t.Fatal(err)
		}

		hosts := []string{"a", "b", "c", "d"}
		task := &events.Task{ID: 1, Name: "loop", Action: "command", Loop: true}
		var alternating eventList
		emitInterleavedTask(rnd, events.NewBus(&alternating), hosts, task)
		live, want := screen(r)
		live.Event(events.PlayStart{Play: &events.Play{Strategy: "linear", Hosts: hosts}})
		live.Event(events.TaskStart{Task: task})
		for _, e := range alternating {
			live.Event(e)
			if rnd.IntN(8) == 0 {
				events.Reporter{To: live}.Note("a note")
			}
		}
		live.Event(events.StepDone{Task: task, Hosts: len(hosts), Wall: time.Second})
		if err := r.Close(0, events.NewStats(), nil, ""); err != nil {
			t.Fatal(err)
		}

		var got strings.Builder
		if err := dir.WriteText(t.Context(), &got, r.ID()); err != nil {
			t.Fatal(err)
		}
		hostLines := func(text string) []string {
			return slices.Sorted(slices.Values(regexp.MustCompile(`(?m)^.*\[[a-d]\].*$`).FindAllString(text, -1)))
		}
		if !slices.Equal(hostLines(got.String()), hostLines(want.String())) {
			t.Fatalf("seed %d: expected the lines of the terminal, in any order:\n%s\ngot:\n%s", seed, want, got.String())
		}
	}
}
