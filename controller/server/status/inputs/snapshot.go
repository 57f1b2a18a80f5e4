package inputs

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/internal/jobenv"
)

// stored is the JSON of a Snapshot. All ranges refer to Hosts.
type stored struct {
	// Hosts are those of the run, the members of the groups that they read, and their peers,
	// sorted.
	Hosts  []string          `json:"hosts"`
	Groups map[string]string `json:"groups,omitempty"`
	// Reached are the hosts of the run that answered, and Failed those that failed or did not
	// answer.
	Reached string       `json:"reached,omitempty"`
	Failed  string       `json:"failed,omitempty"`
	Check   bool         `json:"check,omitempty"`
	Reads   record.Reads `json:"reads"`
	unreadValues
	// UnreadBy has the values with a heldValue.reader.
	UnreadBy map[string]*unreadValues `json:"unread_by,omitempty"`
}

// unreadValues has the values that a run has taken over from earlier ones. See heldValue.
type unreadValues struct {
	UnreadSecrets   record.Values `json:"unread_secrets,omitempty"`
	UnreadVariables record.Values `json:"unread_variables,omitempty"`
	UnreadGroups    record.Values `json:"unread_groups,omitempty"`
	UnreadOrders    record.Values `json:"unread_orders,omitempty"`
	UnreadPeers     record.Values `json:"unread_peers,omitempty"`
}

// Snapshot is the inputs of one run. It is never modified.
type Snapshot struct {
	// Check says that the run was in check mode.
	Check bool

	inventory    *Inventory
	secrets      map[secretUse]string    // digests
	skippable    *record.Skippable       // nil unless the run had those tasks
	handlers     *record.Skippable       // nil unless one has read something
	handlerHosts *taskReaders            // nil if handlers counts for all hosts
	eachHandler  map[string]*taskReaders // as in record.Reads
	onlyFailed   *taskReaders            // likewise
	unread       map[string][]heldValue  // by host; see EncodeAfter
	unreadInputs map[input]bool          // of any host

	// These are sorted lists of hosts, in the maps by what they have read.
	reached, failed, hidden               []string
	variables, groups, peers, environment map[string][]string
	stores                                map[string][]string
}

// secretUse is a secret and the way in which a run gets it.
type secretUse struct {
	secret   string
	variable string
	inEnv    bool // variable is one of the environment
}

const (
	variableKind    = jobenv.SecretInVariable
	environmentKind = "env"
)

// VariableKey is the key in jobenv.SecretDigests of a secret that is the value of a variable.
func VariableKey(variable, secret string) string { return variableKind + " " + variable + " " + secret }

// EnvironmentKey is VariableKey for an environment variable.
func EnvironmentKey(variable, secret string) string {
	return environmentKind + " " + variable + " " + secret
}

func (u secretUse) key() string {
	if u.inEnv {
		return EnvironmentKey(u.variable, u.secret)
	}
	return VariableKey(u.variable, u.secret)
}

func parseSecretKey(key string) secretUse {
	kind, rest, _ := strings.Cut(key, " ")
	variable, secret, _ := strings.Cut(rest, " ")
	return secretUse{secret: secret, variable: variable, inEnv: kind == environmentKind}
}

// Encode returns the stored form of the inputs of a finished run, which must have a line Hosts. It
// has only the hosts that matter, so the run of a few hosts stays small in a large fleet.
func Encode(r *record.Report) string { return newStored(r).encode() }

func (s *stored) encode() string {
	text, _ := json.Marshal(s) // it has only strings
	return string(text)
}

func newStored(r *record.Report) *stored {
	reads := readsOf(r)
	all := r.Hosts.Hosts
	s := &stored{Hosts: relevantHosts(r, reads), Check: r.Check}
	place := make(map[string]int, len(s.Hosts))
	for i, host := range s.Hosts {
		place[host] = i
	}

	converted := map[string]string{} // most sets of hosts are equal
	convert := func(ranges string) string {
		if _, done := converted[ranges]; !done {
			converted[ranges] = rangesOf(namesOf(ranges, all), place)
		}
		return converted[ranges]
	}
	convertAll := func(sets map[string]string) map[string]string {
		out := map[string]string{}
		for name, ranges := range sets {
			if text := convert(ranges); text != "" {
				out[name] = text
			}
		}
		return out
	}

	s.Groups = convertAll(r.Groups)
	s.Reads = record.Reads{
		Variables: convertAll(reads.Variables), Groups: convertAll(reads.Groups), Peers: convertAll(reads.Peers),
		Environment: convertAll(reads.Environment), Values: record.Values{}, Secrets: reads.Secrets, Hidden: convert(reads.Hidden),
		Skippable: reads.Skippable, Handlers: reads.Handlers, Stores: convertAll(reads.Stores),
	}
	convertReaders := func(h *record.Readers) *record.Readers {
		if h == nil {
			return nil
		}
		return &record.Readers{Variables: convertAll(h.Variables), Groups: convertAll(h.Groups), Environment: convertAll(h.Environment)}
	}
	s.Reads.ByHandlers = convertReaders(reads.ByHandlers)
	s.Reads.OnlyFailed = convertReaders(reads.OnlyFailed)
	s.Reads.EachHandler = map[string]*record.Readers{}
	for handler, readers := range reads.EachHandler {
		s.Reads.EachHandler[handler] = convertReaders(readers)
	}
	for name, digests := range reads.Values {
		s.Reads.Values[name] = convertAll(digests)
	}

	var reached, failed []string
	for _, h := range r.Recaps() {
		state := h.State()
		if state != record.StateUnreachable || h.OK > 0 {
			reached = append(reached, h.Host)
		}
		if state == record.StateUnreachable || state == record.StateFailed {
			failed = append(failed, h.Host)
		}
	}
	s.Reached = rangesOf(reached, place)
	s.Failed = rangesOf(failed, place)
	return s
}

func readsOf(r *record.Report) *record.Reads {
	if r.Reads == nil {
		return &record.Reads{}
	}
	return r.Reads
}

// relevantHosts returns stored.Hosts.
func relevantHosts(r *record.Report, reads *record.Reads) []string {
	all := r.Hosts.Hosts
	readsAll := reads.Groups[allHosts] != "" || reads.Groups[record.Everything] != "" || reads.Peers[record.Everything] != ""
	if readsAll {
		return slices.Compact(slices.Sorted(slices.Values(all)))
	}

	wanted := map[string]bool{}
	for _, h := range r.Recaps() {
		wanted[h.Host] = true
	}
	for peer := range reads.Peers {
		wanted[peer] = true
	}
	for group := range reads.Groups {
		for _, host := range r.Members(group) {
			wanted[host] = true
		}
	}
	for _, host := range orderedHosts(reads.Values, all) {
		wanted[host] = true
	}

	hosts := slices.DeleteFunc(slices.Clone(all), func(host string) bool { return !wanted[host] })
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// rangesOf returns the ranges of the hosts that have a place.
func rangesOf(hosts []string, place map[string]int) string {
	var numbers []int
	for _, host := range hosts {
		if i, ok := place[host]; ok {
			numbers = append(numbers, i)
		}
	}
	return record.Ranges(numbers)
}

// Decode reads what Encode has written.
func Decode(text string) (*Snapshot, error) {
	var s stored
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return nil, fmt.Errorf("reading the inputs of a run: %w", err)
	}
	return s.snapshot(), nil
}

func (s *stored) snapshot() *Snapshot {
	parsed := map[string][]string{} // equal sets share their memory
	hosts := func(ranges string) []string {
		if _, done := parsed[ranges]; !done {
			parsed[ranges] = namesOf(ranges, s.Hosts)
		}
		return parsed[ranges]
	}
	readers := func(sets map[string]string) map[string][]string {
		out := make(map[string][]string, len(sets))
		for name, ranges := range sets {
			out[name] = hosts(ranges)
		}
		return out
	}

	listing := record.Listing{Hosts: s.Hosts, Groups: s.Groups, Values: s.Reads.Values}
	out := &Snapshot{
		Check:     s.Check,
		inventory: NewInventory(listing, slices.Collect(maps.Keys(s.Reads.Variables))), secrets: map[secretUse]string{},
		reached: hosts(s.Reached), failed: hosts(s.Failed), hidden: hosts(s.Reads.Hidden),
		variables: readers(s.Reads.Variables), groups: readers(s.Reads.Groups), peers: readers(s.Reads.Peers),
		environment: readers(s.Reads.Environment), skippable: s.Reads.Skippable, handlers: s.Reads.Handlers, unread: s.unreadByHost(),
		handlerHosts: newTaskReaders(s.Reads.ByHandlers, s.Hosts), onlyFailed: newTaskReaders(s.Reads.OnlyFailed, s.Hosts),
		eachHandler: map[string]*taskReaders{}, stores: readers(s.Reads.Stores),
	}
	for handler, readers := range s.Reads.EachHandler {
		out.eachHandler[handler] = newTaskReaders(readers, s.Hosts)
	}
	out.unreadInputs = map[input]bool{}
	for _, held := range out.unread {
		for _, v := range held {
			out.unreadInputs[v.input] = true
		}
	}
	for key, digest := range s.Reads.Secrets {
		out.secrets[parseSecretKey(key)] = digest
	}
	return out
}

// Variables returns the names that the run has read or taken over.
func (s *Snapshot) Variables() []string {
	names := slices.Collect(maps.Keys(s.variables))
	for in := range s.unreadInputs {
		if in.kind == ownVariable || in.kind == peerVariable || in.kind == groupOrder {
			names = append(names, in.name)
		}
	}
	return names
}

// Secrets returns the names of the secrets that the run has read or taken over.
func (s *Snapshot) Secrets() (names []string) {
	for use := range s.secrets {
		if len(s.readersOfSecret(use)) > 0 || s.unreadInputs[input{kind: secretInput, use: use}] {
			names = append(names, use.secret)
		}
	}
	return names
}

// SecretDigest returns the digest of a secret that the run has got, or "". The run may be nil.
func (s *Snapshot) SecretDigest(name string) string {
	if s == nil {
		return ""
	}
	for use, digest := range s.secrets {
		if use.secret == name {
			return digest
		}
	}
	return ""
}

// HasSecret reports whether the run has read or taken over a secret for a host. The run may be nil.
func (s *Snapshot) HasSecret(host, name string) bool {
	if s == nil {
		return false
	}
	for use := range s.secrets {
		in := input{kind: secretInput, use: use}
		isHeld := func(v heldValue) bool { return v.input == in }
		if use.secret == name && (s.read(host, in) || slices.ContainsFunc(s.unread[host], isHeld)) {
			return true
		}
	}
	return false
}

// NamesSecret reports whether a task has read a secret, other than as a part of the whole
// environment.
func (s *Snapshot) NamesSecret(name string) bool {
	for use := range s.secrets {
		if use.secret == name && (!use.inEnv || len(s.environment[use.variable]) > 0) {
			return true
		}
	}
	return false
}

// StoresOf returns the sorted lookups with which a host has read secrets. The run may be nil.
func (s *Snapshot) StoresOf(host string) (lookups []string) {
	if s == nil {
		return nil
	}
	for lookup, readers := range s.stores {
		if contains(readers, host) {
			lookups = append(lookups, lookup)
		}
	}
	slices.Sort(lookups)
	return lookups
}

// ReadsGroups reports whether the run has read the members of a group.
func (s *Snapshot) ReadsGroups() bool { return len(s.groups) > 0 }

// ReadsGroup reports whether the run has read the members of a group by its name.
func (s *Snapshot) ReadsGroup(group string) bool { return len(s.groups[group]) > 0 }

// Contradicts reports whether the run has read hosts, groups or values that an inventory lacks.
func (s *Snapshot) Contradicts(inv *Inventory) bool { return s.inventory.contradicts(inv) }

// Had reports whether a host of the run was in its inventory.
func (s *Snapshot) Had(host string) bool { return s.inventory.Has(host) }

// Lists reports whether the run has seen a host as a member of a group that it is still in.
func (s *Snapshot) Lists(host string, now *Inventory) bool {
	if !s.inventory.Has(host) || contains(s.hidden, host) || contains(s.failed, host) {
		return false
	}

	return slices.ContainsFunc(append([]string{allHosts}, s.inventory.Groups(host)...), func(group string) bool {
		return len(readersOf(s.groups, group)) > 0 && now.inGroup(group, host)
	})
}

// GroupsOf returns the groups with members that the tasks of a host have read by name, sorted.
func (s *Snapshot) GroupsOf(host string) (groups []string) {
	for group, readers := range s.groups {
		if contains(readers, host) && len(s.visibleMembers(group)) > 0 {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return groups
}

func (s *Snapshot) visibleMembers(group string) []string {
	return slices.DeleteFunc(slices.Clone(s.inventory.members[group]), func(host string) bool { return contains(s.hidden, host) })
}

func (s *Snapshot) readersOfSecret(use secretUse) []string {
	if use.inEnv {
		return readersOf(s.environment, use.variable)
	}
	return readersOf(s.variables, use.variable)
}

// readersOf returns the sorted hosts that have read a name, alone or with all others.
func readersOf(readers map[string][]string, name string) []string {
	ofAll := readers[record.Everything]
	if len(ofAll) == 0 || name == record.Everything {
		return readers[name]
	}

	hosts := slices.Concat(readers[name], ofAll)
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// hasRead reports whether a host is among the result of readersOf.
func hasRead(readers map[string][]string, name, host string) bool {
	return contains(readers[name], host) || contains(readers[record.Everything], host)
}
