package runlog

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"volant/controller/report/events"
	"volant/controller/report/record"
)

// outline records a play on web1 and web2, and returns the tasks that q selects with their rows.
func outline(t *testing.T, q Query, lines ...record.Line) string {
	t.Helper()
	dir := t.TempDir()
	r := record.New(record.Run{ID: "20260102-030405-abcd", Begun: time.Now(), Command: "playbook"}, &record.Secrets{})
	if err := r.Open(dir); err != nil {
		t.Fatal(err)
	}
	r.Line(&record.Play{Name: "all", Hosts: []string{"web1", "web2"}})
	for _, l := range lines {
		r.Line(l)
	}
	if err := r.Close(0, events.NewStats(), nil, ""); err != nil {
		t.Fatal(err)
	}
	_, views := tasks(t, open(t, &Cache{}, dir, r.ID()), q)
	var list []string
	for _, v := range views {
		text := v.ID + " " + v.Name
		for _, row := range v.Rows {
			text += fmt.Sprint(" ", row.Label, row.Hosts)
		}
		list = append(list, text)
	}
	return strings.Join(list, "; ")
}

func TestEachRunOfAHandlerHasItsOwnFold(t *testing.T) {
	handler, meta := &record.Task{ID: 1, Name: "restart", Handler: true}, &record.Task{ID: 2, Name: "refresh", Action: "meta", Handler: true}
	lines := []record.Line{
		handler, &record.Outcomes{Task: 1, Outcomes: "cc"}, meta, meta,
		handler, &record.Outcomes{Task: 1, Outcomes: "."},
		&record.Task{ID: 3, Name: "last"}, &record.Outcomes{Task: 3, Outcomes: "s"},
	}
	for q, want := range map[Query]string{
		{}:                       "t1 restart changed[web1 web2]; t2 refresh; t1r1 restart ok[web1]; t3 last skipped[web1]",
		{Result: "changed"}:      "t1 restart changed[web1 web2]",
		{At: "t1r1", Only: true}: "t1r1 restart ok[web1]",
	} {
		if got := outline(t, q, lines...); got != want {
			t.Errorf("%+v: got %q, want %q", q, got, want)
		}
	}
}

func TestIncludedFileIsListedUnderItsTask(t *testing.T) {
	got := outline(t, Query{},
		&record.Task{ID: 1, Name: "include", Include: true}, &record.Outcomes{Task: 1, Outcomes: "."}, &record.Include{File: "a.yml", Hosts: []string{"web1"}},
		&record.Task{ID: 2, Name: "inner"}, &record.Outcomes{Task: 2, Outcomes: "c"},
		&record.Outcomes{Task: 1, Outcomes: " ."}, &record.Include{File: "a.yml", Hosts: []string{"web2"}}, // as with the free strategy
	)
	if want := "t1 include ok[web1 web2] included[web1 web2]; t2 inner changed[web1]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
