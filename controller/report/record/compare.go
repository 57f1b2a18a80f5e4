package record

import (
	"cmp"
	"maps"
	"slices"
)

// Difference is a task whose outcome differs between two runs.
type Difference struct {
	Task  string   `json:"task"`
	Path  string   `json:"path,omitempty"`
	Then  string   `json:"then"` // the outcome in the first run, "" where it did not run
	Now   string   `json:"now"`
	Hosts []string `json:"hosts"`
}

// Compare returns the tasks of b whose outcomes differ from those in a, with their hosts. Tasks are
// matched by name and order.
func Compare(a, b *Report) []*Difference {
	type place struct {
		name string
		n    int
	}
	index := func(r *Report) (map[place]*TaskReport, []place) {
		times, out, order := map[string]int{}, map[place]*TaskReport{}, []place(nil)
		for _, t := range r.Tasks {
			p := place{t.Name, times[t.Name]}
			times[t.Name]++
			out[p] = t
			order = append(order, p)
		}
		return out, order
	}
	then, order := index(a)
	now, later := index(b)
	for _, p := range later {
		if then[p] == nil {
			order = append(order, p)
		}
	}
	var out []*Difference
	for _, p := range order {
		x, y := then[p], now[p]
		shown := cmp.Or(y, x)
		pairs := map[string][2]byte{}
		for i, t := range []*TaskReport{x, y} {
			if t == nil {
				continue
			}
			for host, c := range t.ByHost {
				pair := pairs[host]
				pair[i] = c
				pairs[host] = pair
			}
		}
		found := map[[2]byte]*Difference{}
		for _, host := range slices.Sorted(maps.Keys(pairs)) {
			pair := pairs[host]
			if pair[0] == pair[1] {
				continue
			}
			d := found[pair]
			if d == nil {
				d = &Difference{Task: shown.Name, Path: shown.Path, Then: Word(pair[0]), Now: Word(pair[1])}
				found[pair] = d
				out = append(out, d)
			}
			d.Hosts = append(d.Hosts, host)
		}
	}
	return out
}
