package record

import (
	"strings"
	"testing"

	"volant/controller/events"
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
	if got, want := strings.Join(seen, ", "), "result skipped, poll b, poll a, poll b, result a, result b"; got != want {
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
