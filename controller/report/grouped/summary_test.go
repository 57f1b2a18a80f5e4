package grouped

import (
	"fmt"
	"io"
	"testing"
	"time"

	"volant/controller/report/events"
	"volant/internal/py/value"
)

func TestSummaryOfManyErrorsIsShortAndKeepsUnreachableHosts(t *testing.T) {
	tally, stats := NewTally(nil), events.NewStats()
	report := func(host string, task *events.Task, s events.Status, message string) *events.Counts {
		tally.Event(events.Result{Host: host, Task: task, Outcome: &events.Outcome{Status: s, Value: value.DictOf("msg", message)}})
		return stats.Host(host)
	}
	task := &events.Task{Name: "Deploy"}
	for i := range 3000 {
		report(fmt.Sprintf("web%04d", i), task, events.Failed, fmt.Sprintf("error\n\x1b%d", i)).Failed++
	}
	report("db1", task, events.Unreachable, "db1 is down").Unreachable++
	report("db2", task, events.Unreachable, "db2 is down").Unreachable++
	report("db3", &events.Task{IgnoreUnreachable: true}, events.Unreachable, "db3 is down").Ignored++
	report("db3", &events.Task{Action: "debug"}, events.OK, "").OK++
	report("db4", &events.Task{IgnoreUnreachable: true}, events.Unreachable, "db4 is down").Ignored++
	report("db4", task, events.OK, "").OK++
	report("db5", task, events.OK, "").Changed++
	report("db5", &events.Task{IgnoreUnreachable: true}, events.Unreachable, "lost").Ignored++

	const want = `failed       web0000  [Deploy]  error ?0
failed       web0001  [Deploy]  error ?1
failed       web0002  [Deploy]  error ?2
failed       web[0003:2999]  (2,997 other errors)
unreachable  db1, db2  [Deploy]  HOST is down
unreachable  db3  (ignored) db3 is down
unreachable  db5  (ignored) lost
3,005 hosts in 1 min 30 s: 1 ok, 4 unreachable, 3,000 failed. Errors ignored on 3 hosts.
`
	display := events.NewDisplay(io.Discard, io.Discard, nil)
	if got := tally.Summary(display, Ending{Stats: stats, Duration: 90 * time.Second}); got != want {
		t.Errorf("expected\n%s\ngot\n%s", want, got)
	}
}

func TestFinalCommandMayEndTheConnection(t *testing.T) {
	for outcomes, want := range map[string]status{".u": ok, ".uu": unreachable, "u": unreachable} {
		tally, stats := NewTally(nil), events.NewStats()
		task := &events.Task{Action: "shell", IgnoreUnreachable: true}
		for _, letter := range outcomes {
			s := map[rune]events.Status{'.': events.OK, 'u': events.Unreachable}[letter]
			tally.Event(events.Result{Host: "a", Task: task, Outcome: &events.Outcome{Status: s, Value: value.DictOf()}})
			stats.Host("a").OK++
		}
		if got := tally.statuses(Ending{Stats: stats})["a"]; got != want {
			t.Errorf("%s: expected %s, got %s", outcomes, statuses[want].word, statuses[got].word)
		}
	}
}
