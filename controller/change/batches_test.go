package change

import (
	"fmt"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/wire"
)

func TestUndoBatchesReverseThoseOfTheRun(t *testing.T) {
	const (
		plain = iota + 1
		throttled
		delegatedLoop
	)
	play := func(hosts string) []record.Line { return []record.Line{&record.Play{Hosts: strings.Fields(hosts)}} }
	changes := func(task uint64, kind wire.ChangeKind, hosts string) (lines []record.Line) {
		for host := range strings.FieldsSeq(hosts) {
			lines = append(lines, &record.Changes{Task: task, Host: host, Changes: []wire.Change{{Kind: kind}}})
		}
		return lines
	}
	edit := func(hosts string) []record.Line { return changes(plain, wire.ChangeFile, hosts) }
	batch := func(hosts string) []record.Line { return append(play(hosts), edit(hosts)...) }
	for name, tc := range map[string]struct {
		lines  [][]record.Line
		killed bool
		hosts  string
		want   string
	}{
		"no serial":                     {lines: [][]record.Line{batch("a b c"), play("a b c"), edit("b")}, hosts: "a b c", want: "a b c"},
		"a list of sizes":               {lines: [][]record.Line{batch("d"), batch("a b"), batch("c")}, hosts: "a b c d", want: "c|a b|d"},
		"a limit":                       {lines: [][]record.Line{batch("a"), batch("b c"), batch("d")}, hosts: "b c", want: "b c"},
		"serial before a play for all":  {lines: [][]record.Line{batch("a"), batch("b"), batch("a b")}, hosts: "a b", want: "b|a"},
		"two plays with other sizes":    {lines: [][]record.Line{batch("a b"), batch("c d"), batch("a"), batch("b c d")}, hosts: "a b c d", want: "c d|b|a"},
		"serial that changed nothing":   {lines: [][]record.Line{batch("a b"), play("a"), play("b")}, hosts: "a b", want: "a b"},
		"a killed run may lack changes": {lines: [][]record.Line{play("a"), play("b")}, killed: true, hosts: "a b", want: "b|a"},
		"delegated hosts":               {lines: [][]record.Line{play("a"), edit("x lb"), play("b"), edit("y lb")}, hosts: "lb x y", want: "lb|y|x"},
		"a throttled restart":           {lines: [][]record.Line{batch("a b c d"), changes(throttled, wire.ChangeRestart, "a b c")}, hosts: "a b c d", want: "b c|a|d"},
		"a throttled download":          {lines: [][]record.Line{play("a b c"), changes(throttled, wire.ChangeFile, "a b c")}, hosts: "a b c", want: "a b c"},
		"restarts in a delegated loop":  {lines: [][]record.Line{play("a"), changes(delegatedLoop, wire.ChangeRestart, "x y")}, hosts: "x y", want: "y|x"},
	} {
		l := newLister()
		for _, line := range []record.Line{&record.Run{}, &record.Task{ID: throttled, Throttle: 2}, &record.Task{ID: delegatedLoop, Loop: true, Delegate: "{{ item }}"}} {
			l.add(line)
		}
		for _, lines := range tc.lines {
			for _, line := range lines {
				l.add(line)
			}
		}
		if !tc.killed {
			l.add(&record.End{})
		}
		var got []string
		for _, hosts := range l.finish(false).UndoBatches(strings.Fields(tc.hosts)) {
			got = append(got, strings.Join(hosts, " "))
		}
		if strings.Join(got, "|") != tc.want {
			t.Errorf("%s: expected the batches %s, got %q", name, tc.want, got)
		}
	}
}

func TestNamesOfOneMachineTakeTurnsOnAFile(t *testing.T) {
	l, hosts := newLister(), []string{"a", "alias", "other-file", "other-machine"}
	l.add(&record.Run{})
	l.add(&record.Play{Hosts: hosts})
	l.add(&record.Logins{Hosts: hosts, Addresses: []string{"", "a", "a", ""}})
	for i, path := range []string{"/f", "/f", "/g", "/f"} {
		l.add(&record.Changes{Host: hosts[i], Changes: []wire.Change{{Kind: wire.ChangeFile, Name: path}}})
	}

	const want = "[[alias other-file other-machine] [a]]"
	if got := fmt.Sprint(l.finish(false).UndoBatches(hosts)); got != want {
		t.Errorf("expected the batches %s, got %s", want, got)
	}
}

func TestTasksWithoutLinesHaveTheSamePlacesInEachBatch(t *testing.T) {
	l := newLister()
	var id uint64
	for _, pattern := range []string{"web", "web", "db"} {
		l.add(&record.Play{Pattern: pattern})
		for range 2 {
			id++
			l.add(&record.Task{ID: id, Name: "copy", Path: "site.json:0"})
			l.add(&record.Changes{Task: id, Host: "a"})
		}
	}

	steps := l.finish(false).Hosts[0].Steps
	for i, same := range []bool{true, false, true, false, false, false} {
		if (steps[i].Place == steps[0].Place) != same {
			t.Errorf("step %d has the place %+v", i, steps[i].Place)
		}
	}
}
