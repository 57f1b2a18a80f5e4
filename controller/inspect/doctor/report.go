package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"volant/bootstrap"
)

// Format is the version of the JSON document. It rises when a field is removed or changes meaning.
const Format = 1

// State says whether the hosts of a Group were examined.
type State string

// The states of a Group.
const (
	Examined    State = "examined"
	Skipped     State = "skipped" // they are not reached by a login
	Unreachable State = "unreachable"
)

// Group is hosts of one kind with the same findings.
type Group struct {
	State State    `json:"state"`
	Kind  string   `json:"kind"` // the system, or why the hosts were not examined
	Hosts []string `json:"hosts"`
	// Example is the host that Error, Observations and the details of Findings are from.
	Example      string        `json:"example"`
	Error        string        `json:"error,omitempty"`
	Findings     []Finding     `json:"findings,omitempty"`
	Observations *Observations `json:"observations,omitempty"`
}

// Report collects hosts in groups. Its zero value is ready, and it is safe for concurrent use.
type Report struct {
	mu     sync.Mutex // guards groups
	groups map[string]*Group
}

// Add adds a host that was examined.
func (r *Report) Add(host string, o *Observations) {
	r.add(&Group{State: Examined, Kind: kindOf(o.Survey), Example: host, Findings: Diagnose(o), Observations: o})
}

// Skip adds a host that cannot be examined. detail may be empty.
func (r *Report) Skip(host, reason, detail string) {
	r.add(&Group{State: Skipped, Kind: reason, Example: host, Error: detail})
}

// loginFailures name the groups of unreachable hosts.
var loginFailures = map[bootstrap.Kind]string{
	bootstrap.KindResolve: "the name has no address",
	bootstrap.KindConnect: "the connection failed",
	bootstrap.KindTimeout: "no answer in time",
	bootstrap.KindHostKey: "unknown or changed host key",
	bootstrap.KindAuth:    "the login was refused",
	bootstrap.KindConfig:  "invalid SSH settings",
	bootstrap.KindNoise:   "the login shell runs no commands",
}

// Fail adds a host for which Examine returned err. message is its text, without secrets.
func (r *Report) Fail(host string, err error, message string) {
	kind := bootstrap.KindConnect
	if e, ok := errors.AsType[*bootstrap.Error](err); ok && loginFailures[e.Kind] != "" {
		kind = e.Kind
	}
	r.add(&Group{State: Unreachable, Kind: loginFailures[kind], Example: host, Error: message})
}

// add merges a group of one host. The example of a group is its first host by name.
func (r *Report) add(g *Group) {
	var parts strings.Builder
	fmt.Fprintf(&parts, "%q%q", g.State, g.Kind)
	for _, f := range g.Findings {
		fmt.Fprintf(&parts, "%q%q%q", f.Status, f.Summary, f.Remedy)
	}
	key := parts.String()

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.groups == nil {
		r.groups = map[string]*Group{}
	}
	known := cmp.Or(r.groups[key], g)
	hosts := append(known.Hosts, g.Example)
	if g.Example < known.Example {
		known = g
	}
	known.Hosts, r.groups[key] = hosts, known
}

// Groups returns the groups: those that were examined first, and larger ones before smaller ones.
func (r *Report) Groups() []*Group {
	r.mu.Lock()
	defer r.mu.Unlock()
	groups := slices.Collect(maps.Values(r.groups))
	for _, g := range groups {
		slices.Sort(g.Hosts)
	}
	slices.SortFunc(groups, func(a, b *Group) int {
		return cmp.Or(cmp.Compare(a.State, b.State), len(b.Hosts)-len(a.Hosts), cmp.Compare(a.Example, b.Example))
	})
	return groups
}

// NeedsAttention reports whether the hosts were not examined, or a feature is unavailable or
// unknown.
func (g *Group) NeedsAttention() bool {
	return g.State != Examined || slices.ContainsFunc(g.Findings, func(f Finding) bool { return f.Status == Unavailable || f.Status == Unknown })
}

// kindOf describes a host by what may make features behave differently.
func kindOf(s bootstrap.Survey) string {
	system, _, _ := strings.Cut(s.First("kernel"), " ")
	parts := []string{cmp.Or(s.First("os"), system, "unknown system"), cmp.Or(s.First("machine"), "unknown architecture")}
	if mode := s.First("selinux"); mode != "" {
		parts = append(parts, "SELinux "+mode)
	}
	if s.First("fapolicyd") != "" {
		parts = append(parts, "fapolicyd")
	}
	if policy := s.First("crypto_policy"); policy != "" {
		parts = append(parts, "crypto policy "+policy)
	}
	return strings.Join(slices.Concat(parts, s["network_manager"], s["firewall"]), ", ")
}
