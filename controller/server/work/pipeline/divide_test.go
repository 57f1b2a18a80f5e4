package pipeline

import (
	"fmt"
	"strings"
	"testing"
)

func TestDivideIntoSlices(t *testing.T) {
	servers := map[string]string{"a1": "A", "a2": "A", "a3": "A", "b1": "B", "b2": "B", "b3": "B"}
	for _, c := range []struct {
		hosts string
		rule  SliceRule
		want  string
	}{
		{"", SliceRule{Size: 2}, ""},
		{"", SliceRule{Count: 2}, ""},
		{"h1 h2 h10", SliceRule{Count: 2}, "[h1 h10] [h2]"},
		{"h1 h2 h10", SliceRule{Count: 9}, "[h1] [h2] [h10]"},
		{"h1 h2 h3 h4 h5", SliceRule{Size: 4}, "[h1 h3 h5] [h2 h4]"},
		{"a1 b1 a2 b2 a3 h1", SliceRule{Size: 2}, "[h1] A[a1 a3] A[a2] B[b1 b2]"},
		{"a1 b1 b2", SliceRule{Size: 3}, "B[a1 b1 b2]"},
		{"a1 b1 a2 b2 a3 b3", SliceRule{Count: 2}, "A[a1 a2 a3] B[b1 b2 b3]"},
		{"a1 b1 b2 b3 h1", SliceRule{Count: 2}, "[h1 a1 b1] B[b2 b3]"},
	} {
		stages, err := DivideIntoSlices(strings.Fields(c.hosts), servers, c.rule)
		var got []string
		for _, s := range stages {
			got = append(got, fmt.Sprint(s.Server, s.Hosts))
		}
		if text := strings.Join(got, " "); err != nil || text != c.want {
			t.Errorf("%q with %+v: expected %q, got %q and %v", c.hosts, c.rule, c.want, text, err)
		}
	}
}

func TestDivideLargeFleet(t *testing.T) {
	var hosts []string
	servers := map[string]string{}
	for i := range 100_000 {
		hosts = append(hosts, fmt.Sprint("h", i))
		servers[hosts[i]] = []string{"", "A", "B", "B", "C", "C", "C"}[i%7]
	}

	stages, err := DivideIntoSlices(hosts, servers, SliceRule{Size: 5000})
	seen := map[string]bool{}
	for _, s := range stages {
		if len(s.Hosts) > 5000 {
			t.Errorf("%s has %d hosts", s.Name, len(s.Hosts))
		}
		for _, host := range s.Hosts {
			if seen[host] || servers[host] != s.Server {
				t.Fatalf("%s is in two slices, or in %s on the wrong server", host, s.Name)
			}
			seen[host] = true
		}
	}
	if err != nil || len(seen) != len(hosts) || len(stages) != 3+3+6+9 {
		t.Errorf("got %d hosts in %d slices, and %v", len(seen), len(stages), err)
	}

	if _, err := DivideIntoSlices(hosts, servers, SliceRule{Size: 99}); err == nil || !strings.Contains(err.Error(), "at least 100.") {
		t.Errorf("expected the smallest size that works, got %v", err)
	}
}
