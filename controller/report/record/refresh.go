package record

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// refreshKeys are the keys in the result of an apt task that ends after it has refreshed the
// package lists. A task that also changes packages returns apt's output.
var refreshKeys = []string{"changed", "failed", "cache_updated", "cache_update_time", "invocation", "ansible_facts", "attempts"}

// onlyRefreshes reports whether a result shows nothing but a refresh of the package lists.
func (l *Result) onlyRefreshes() bool {
	if !bytes.Contains(l.Result, []byte(`"cache_updated"`)) {
		return false
	}
	var body map[string]json.RawMessage
	if err := json.Unmarshal(l.Result, &body); err != nil {
		return false
	}

	for key := range body {
		if !slices.Contains(refreshKeys, key) && !strings.HasPrefix(key, "_ansible_") {
			return false
		}
	}
	return string(body["cache_updated"]) == "true"
}

// RefreshesByHost counts each host's changed tasks that only refresh the package lists.
func (r *Report) RefreshesByHost() map[string]int {
	counts := map[string]int{}
	for _, f := range r.Changed {
		if !f.OnlyRefreshes {
			continue
		}
		for _, host := range f.Hosts {
			counts[host]++
		}
	}
	return counts
}
