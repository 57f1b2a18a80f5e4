package record

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
)

// Bounds of Stats.
const (
	maxStats     = 2000      // values
	maxStatBytes = 16 << 10  // of one value; a longer one is cut and becomes a string
	maxStatsSize = 256 << 10 // bytes of all names and values
)

// Stats are the results of set_stats, without secrets.
type Stats struct {
	Run     map[string]json.RawMessage            `json:"run,omitempty" doc:"Values of the whole run, by name"`
	Hosts   map[string]map[string]json.RawMessage `json:"hosts,omitempty" doc:"Values by host and name"`
	Omitted int                                   `json:"omitted,omitempty" doc:"The number of values that exceeded the limits"`
}

// Stat is one value of Stats. Host is empty for a value of the whole run.
type Stat struct{ Host, Name, Value string }

// boundedStats returns the bounded part of Recap.Custom, or nil if it has no values.
func boundedStats(custom json.RawMessage) *Stats {
	const wholeRun = "_run"
	var owners map[string]json.RawMessage
	_ = json.Unmarshal(custom, &owners) // the encoder wrote it
	s := &Stats{Hosts: map[string]map[string]json.RawMessage{}}
	count, size := 0, 0
	add := func(owner string) (kept map[string]json.RawMessage) {
		var values map[string]json.RawMessage
		if json.Unmarshal(owners[owner], &values) != nil && owners[owner] != nil { // the encoder cut it off
			s.Omitted++
		}
		for _, name := range slices.Sorted(maps.Keys(values)) {
			v := values[name]
			if len(v) > maxStatBytes {
				v, _ = json.Marshal(clipTo(plainJSON(v), maxStatBytes/2)) // a string always encodes
			}
			n := len(owner) + len(name) + len(v)
			if count == maxStats || size+n > maxStatsSize {
				s.Omitted++
				continue
			}
			if kept == nil {
				kept = map[string]json.RawMessage{}
			}
			kept[name], count, size = v, count+1, size+n
		}
		return kept
	}
	s.Run = add(wholeRun)
	delete(owners, wholeRun)
	for _, host := range slices.Sorted(maps.Keys(owners)) {
		if values := add(host); values != nil {
			s.Hosts[host] = values
		}
	}
	if count+s.Omitted == 0 {
		return nil
	}
	return s
}

// List returns the values for display: those of the run, then those of each host. Strings have no
// quotes. The bounds apply again, since a record may come from elsewhere.
func (s *Stats) List() (list []Stat) {
	add := func(host string, values map[string]json.RawMessage) {
		for _, name := range slices.Sorted(maps.Keys(values)) {
			if len(list) < maxStats {
				list = append(list, Stat{host, name, clipTo(plainJSON(values[name]), maxStatBytes)})
			}
		}
	}
	add("", s.Run)
	for _, host := range slices.Sorted(maps.Keys(s.Hosts)) {
		add(host, s.Hosts[host])
	}
	return list
}

// Line returns the values in one line of about limit bytes.
func (s *Stats) Line(limit int) string {
	var line []byte
	omitted := s.Omitted
	for _, stat := range s.List() {
		if len(line) > limit {
			omitted++
			continue
		}
		if stat.Host != "" {
			stat.Name = stat.Host + ":" + stat.Name
		}
		line = strconv.AppendQuote(append(line, " "+clipTo(stat.Name, briefText)+"="...), clipTo(stat.Value, briefText))
	}
	if omitted > 0 {
		line = append(line, " ("+strconv.Itoa(omitted)+" more)"...)
	}
	return string(line[min(1, len(line)):])
}

// plainJSON returns the content of a JSON string, and any other JSON as it is.
func plainJSON(raw json.RawMessage) string {
	text := string(raw)
	_ = json.Unmarshal(raw, &text) // fails for other types
	return text
}
