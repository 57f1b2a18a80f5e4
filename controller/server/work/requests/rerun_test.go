package requests

import (
	"fmt"
	"slices"
	"testing"

	"volant/controller/report/record"
)

// TestMarkedIsShortAndRoundTrips: the encoding is short enough for a URL, and decodes to the same hosts.
func TestMarkedIsShortAndRoundTrips(t *testing.T) {
	names := make([]string, many)
	for i := range names {
		names[i] = fmt.Sprint(i)
	}
	for name, want := range map[string]func(i int) bool{
		"one": func(i int) bool { return i == 7 }, "all": func(int) bool { return true }, "every second": func(i int) bool { return i%2 == 1 }, "the last": func(i int) bool { return i == many-1 },
	} {
		var places []int
		var hosts []string
		for i := range many {
			if want(i) {
				places, hosts = append(places, i), append(hosts, names[i])
			}
		}
		which := Marked(append(places, -1, many), many)
		got, err := which.marked(names)
		if err != nil || !slices.Equal(got, hosts) || len(which) > 2000 {
			t.Errorf("%s: %d hosts of %d, in %d characters: %v", name, len(got), len(hosts), len(which), err)
		}
		if _, err := which.marked(names[1:]); err == nil {
			t.Errorf("%s: they count for other hosts, too", name)
		}
	}
	for _, wrong := range []Which{"10000", "10000x1", "10000b!", "7r1"} {
		if got, err := wrong.marked(names); err == nil {
			t.Errorf("%s names %v", wrong, got)
		}
	}
}

// many is how many hosts a rerun must support.
const many = 10_000

func TestRerunIncludesAHostWhoseLossWasIgnored(t *testing.T) {
	end := &record.End{Hosts: []*record.HostRecap{{Host: "a", OK: 1}, {Host: "b", OK: 1, Lost: true}}}
	for _, which := range []Which{Undone, Unreachable, Unfinished} {
		got, err := Chosen(&record.Report{Summary: &record.Summary{Run: &record.Run{}, End: end}}, which)
		if err != nil || !slices.Equal(got, []string{"b"}) {
			t.Errorf("%s: expected b, got %q and %v", which, got, err)
		}
	}
}
