package events

import (
	"cmp"
	"slices"

	"volant/internal/py/value"
)

// Counts are the numbers of one host in the recap.
type Counts struct {
	OK, Failed, Unreachable, Changed, Skipped, Rescued, Ignored int
	// Offline marks an unreachable host that a run of a job with converge has neither reached nor changed.
	Offline bool
	// PartlyChanged means that an item made a change in a loop that did not succeed. As in
	// ansible-core, Changed counts such a loop only with ignore_errors.
	PartlyChanged bool
}

// HasChanges reports whether a task or a loop item has reported a change.
func (c Counts) HasChanges() bool { return c.Changed > 0 || c.PartlyChanged }

// Stats is the recap of a run. It is owned by the coordinator.
type Stats struct {
	// Aborted says that failures ended the run before its last batch, play or playbook.
	Aborted bool
	// Unfinished are the sorted hosts that did not fail, and either have no result or were
	// stopped before the end of their plays. It is set when the run ends.
	Unfinished []string

	hosts  map[string]*Counts
	custom *value.Dict        // host, or "_run" -> dict
	noLog  map[[2]string]bool // the hosts and keys that tasks with no_log have set
}

// NewStats returns empty Stats.
func NewStats() *Stats {
	return &Stats{hosts: map[string]*Counts{}, custom: value.NewDict(0), noLog: map[[2]string]bool{}}
}

// Host returns the numbers of host, which count as processed from now on.
func (s *Stats) Host(host string) *Counts {
	c := s.hosts[host]
	if c == nil {
		c = new(Counts)
		s.hosts[host] = c
	}
	return c
}

// Lookup returns the numbers of host, and whether it was processed.
func (s *Stats) Lookup(host string) (Counts, bool) {
	if c := s.hosts[host]; c != nil {
		return *c, true
	}
	return Counts{}, false
}

// Offline returns the sorted names of the hosts with Counts.Offline.
func (s *Stats) Offline() []string {
	return slices.DeleteFunc(s.Hosts(), func(host string) bool { return !s.hosts[host].Offline })
}

// Hosts are the names of the processed hosts, sorted.
func (s *Stats) Hosts() []string {
	out := make([]string, 0, len(s.hosts))
	for h := range s.hosts {
		out = append(out, h)
	}
	slices.Sort(out)
	return out
}

// SetCustom stores a set_stats value for host, or for the run when empty.
func (s *Stats) SetCustom(host, key string, v any) { s.customOf(host).Set(key, v) }

// UpdateCustom adds v to what is stored: numbers and strings are added, lists
// joined and dicts merged; values of different types are left alone.
func (s *Stats) UpdateCustom(host, key string, v any) {
	d := s.customOf(host)
	old, ok := d.Get(key)
	if !ok {
		d.Set(key, v)
		return
	}
	switch a := old.(type) {
	case int64:
		if b, ok := v.(int64); ok {
			d.Set(key, a+b)
		}
	case float64:
		if b, ok := v.(float64); ok {
			d.Set(key, a+b)
		}
	case string:
		if b, ok := value.Text(v); ok {
			d.Set(key, a+b)
		}
	case *value.List:
		if b, ok := v.(*value.List); ok {
			d.Set(key, value.ListOf(append(slices.Clone(a.Items), b.Items...)...))
		}
	case *value.Dict:
		if b, ok := v.(*value.Dict); ok {
			m := a.Clone()
			m.Update(b)
			d.Set(key, m)
		}
	}
}

func (s *Stats) customOf(host string) *value.Dict {
	if host == "" {
		host = "_run"
	}
	if d, ok := s.custom.Lookup(host).(*value.Dict); ok {
		return d
	}
	d := value.NewDict(1)
	s.custom.Set(host, d)
	return d
}

// MarkNoLog notes that a task with no_log has set a value for host, or for the run when empty.
func (s *Stats) MarkNoLog(host, key string) { s.noLog[[2]string{cmp.Or(host, "_run"), key}] = true }

// WithoutNoLog returns s with a placeholder for each value that MarkNoLog has named.
func (s *Stats) WithoutNoLog(placeholder string) *Stats {
	out := &Stats{hosts: s.hosts, custom: value.NewDict(s.custom.Len())}
	for host, values := range s.custom.All() {
		if d, ok := values.(*value.Dict); ok {
			out.custom.Set(host, d.Clone())
		}
	}
	for name := range s.noLog {
		out.SetCustom(name[0], name[1], placeholder)
	}
	return out
}

// Custom is what set_stats collected: host or "_run" to its values.
func (s *Stats) Custom() *value.Dict { return s.custom }
