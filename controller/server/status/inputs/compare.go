package inputs

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"volant/controller/project/reads"
	"volant/controller/report/record"
	"volant/controller/server/model"
)

// State is what a run would read now. What it lacks is unknown, and does not count as changed.
type State struct {
	Inventory *Inventory
	// Outdated says that Inventory is older than the run. It is then only compared with what the
	// run has taken over from earlier ones.
	Outdated bool
	Hidden   []string          // the sorted hosts that tasks would not see
	Secrets  map[string]string // digests by name
	// Enrolled hosts connect by themselves, so their addresses matter only to tasks that read them.
	Enrolled func(host string) bool
	// Private says that causes name only the hosts that the run has reached.
	Private bool
}

// StateOf returns the inputs of a run as the state at that time.
func StateOf(r *record.Report) State {
	read := readsOf(r)
	listing := record.Listing{Hosts: r.Hosts.Hosts, Groups: r.Groups, Values: read.Values}
	state := State{
		Inventory: NewInventory(listing, slices.Collect(maps.Keys(read.Variables))),
		Hidden:    slices.Sorted(slices.Values(namesOf(read.Hidden, listing.Hosts))),
		Secrets:   map[string]string{},
		Enrolled:  func(string) bool { return true }, // another address does not explain what a task finds
	}
	for key, digest := range read.Secrets {
		state.Secrets[parseSecretKey(key).secret] = digest
	}
	return state
}

// inputKind is the kind of an input, in the order in which causes name them.
type inputKind int

const (
	secretInput inputKind = iota
	ownGroups
	groupMembers
	groupOrder // its name is that of the variable with reads.OrderPrefix
	ownVariable
	peerVariable
)

// input identifies one thing that a task can read.
type input struct {
	kind inputKind
	name string // of a group or a variable
	peer string
	use  secretUse
}

// Change is an input that differs from what a run has read.
type Change struct {
	model.InputChange
	input input
	// Emptied is the group that has lost all its members, or "".
	Emptied string
}

// ownChange returns the change of a secret or of a host's own variable.
func ownChange(in input) Change {
	if in.kind == secretInput {
		return Change{input: in, InputChange: model.InputChange{Kind: model.InputSecret, Name: in.use.secret}}
	}
	return Change{input: in, InputChange: model.InputChange{Kind: model.InputVariable, Name: in.name}}
}

// membersChange returns the change of a group that has gained or lost members.
func (c *Comparison) membersChange(group string, gained, lost []string) Change {
	what := model.InputChange{Kind: model.InputMembers, Name: group, Gained: c.list(gained), Lost: c.list(lost)}
	return Change{input: input{kind: groupMembers, name: group}, InputChange: what}
}

// peerChange returns the change of another host's variable.
func (c *Comparison) peerChange(name, peer string) Change {
	what := model.InputChange{Kind: model.InputPeerVariable, Name: name, Peer: c.list([]string{peer})}
	return Change{input: input{kind: peerVariable, name: name, peer: peer}, InputChange: what}
}

// Follow returns the value of the option follow that covers the change.
func (c Change) Follow() string {
	if c.input.kind == secretInput {
		return model.FollowSecrets
	}
	return model.FollowInventory
}

// Secret returns the name of the secret that has changed, or "".
func (c Change) Secret() string { return c.input.use.secret }

// IsOfOwnGroups reports whether the host has joined or left a group.
func (c Change) IsOfOwnGroups() bool { return c.input.kind == ownGroups }

// MayRedirect reports whether the change can make a task read other groups than before.
func (c Change) MayRedirect() bool { return c.input.kind == ownVariable || c.input.kind == ownGroups }

// Comparison has the changes since a run. A nil Comparison stands for a run whose inputs are
// unknown.
type Comparison struct {
	*Snapshot
	now     State
	changes map[string][]Change // by host
}

// Compare returns the changes since the run.
func (s *Snapshot) Compare(now State) *Comparison {
	c := &Comparison{Snapshot: s, now: now, changes: map[string][]Change{}}
	c.compareSecrets()
	c.compareUnread()
	if now.Inventory != nil && !now.Outdated {
		c.compareOwnGroups()
		c.compareMembers()
		c.compareVariables()
	}

	for _, changes := range c.changes {
		slices.SortFunc(changes, func(a, b Change) int {
			return cmp.Or(cmp.Compare(a.input.kind, b.input.kind), strings.Compare(a.Name, b.Name), strings.Compare(a.input.peer, b.input.peer))
		})
	}
	return c
}

// Changes returns the changes that concern a host. The caller must not modify them.
func (c *Comparison) Changes(host string) []Change {
	if c == nil {
		return nil
	}
	return c.changes[host]
}

func (c *Comparison) add(host string, change Change) {
	c.changes[host] = append(c.changes[host], change)
}

func (c *Comparison) compareSecrets() {
	for use, was := range c.secrets {
		digest, known := c.now.Secrets[use.secret]
		if !known || digest == was {
			continue
		}

		change := ownChange(input{kind: secretInput, use: use})
		for _, host := range c.readersOfSecret(use) {
			c.add(host, change)
		}
	}
}

func (c *Comparison) compareOwnGroups() {
	for _, host := range c.reached {
		if !c.now.Inventory.Has(host) { // a departure
			continue
		}

		gained, lost := difference(c.inventory.Groups(host), c.now.Inventory.Groups(host))
		if len(gained)+len(lost) > 0 {
			what := model.InputChange{Kind: model.InputOwnGroups, Gained: model.NamesOf(gained, 0), Lost: model.NamesOf(lost, 0)}
			c.add(host, Change{input: input{kind: ownGroups}, InputChange: what})
		}
	}
}

func (c *Comparison) compareMembers() {
	groups := slices.Collect(maps.Keys(c.groups))
	if len(c.groups[record.Everything]) > 0 {
		groups = slices.AppendSeq(groups, maps.Keys(c.inventory.members))
		groups = slices.AppendSeq(groups, maps.Keys(c.now.Inventory.members))
	}
	slices.Sort(groups)

	for _, group := range slices.Compact(groups) {
		members := model.Without(c.now.Inventory.members[group], c.now.Hidden)
		gained, lost := difference(c.visibleMembers(group), members)
		if len(gained)+len(lost) == 0 {
			continue
		}

		common := c.membersChange(group, gained, lost)
		for _, host := range readersOf(c.groups, group) {
			change := common
			if contains(gained, host) || contains(lost, host) { // a host always sees itself
				if len(gained)+len(lost) == 1 {
					continue
				}
				self := []string{host}
				change = c.membersChange(group, model.Without(gained, self), model.Without(lost, self))
			}
			if len(members) == 0 {
				change.Emptied = group
			}
			c.add(host, change)
		}
	}
}

func (c *Comparison) compareVariables() {
	for name, now := range c.now.Inventory.values {
		was, read := c.inventory.values[name]
		if !read || len(was)+len(now) == 0 {
			continue
		}
		if strings.HasPrefix(name, reads.OrderPrefix) {
			c.compareOrder(name)
			continue
		}

		for _, host := range c.inventory.Hosts() {
			// A departure shows as a change of the groups.
			if was[host] != now[host] && c.now.Inventory.Has(host) {
				c.addVariable(name, host)
			}
		}
	}
}

// addVariable adds the change of a host's variable to that host, and to the others that have read
// it.
func (c *Comparison) addVariable(name, host string) {
	// Another address may belong to another machine.
	movedHost := name == record.AddressVariable && contains(c.reached, host) && !c.now.Enrolled(host)
	if movedHost || contains(c.variables[name], host) {
		c.add(host, ownChange(input{kind: ownVariable, name: name}))
	}

	if contains(c.hidden, host) {
		return
	}
	change := c.peerChange(name, host)
	for _, reader := range readersOf(c.peers, host) {
		if reader != host && contains(c.variables[name], reader) {
			c.add(reader, change)
		}
	}
}

// confirms reports whether the run has read the present value of an input for a host.
func (c *Comparison) confirms(host string, in input) bool {
	if c == nil || !c.read(host, in) {
		return false
	}

	return !slices.ContainsFunc(c.changes[host], func(change Change) bool {
		coversAllVariables := change.input.kind == in.kind && change.input.name == record.Everything
		return change.input == in || coversAllVariables
	})
}

// read reports whether an input has gone into the run on a host.
func (s *Snapshot) read(host string, in input) bool {
	switch in.kind {
	case secretInput:
		_, had := s.secrets[in.use]
		if in.use.inEnv {
			return had && hasRead(s.environment, in.use.variable, host)
		}
		return had && hasRead(s.variables, in.use.variable, host)
	case ownGroups:
		return contains(s.reached, host)
	case groupMembers:
		return hasRead(s.groups, in.name, host)
	case groupOrder:
		return contains(s.variables[in.name], host)
	case ownVariable:
		connected := in.name == record.AddressVariable && contains(s.reached, host)
		return connected || hasRead(s.variables, in.name, host)
	case peerVariable:
		return hasRead(s.peers, in.peer, host) && hasRead(s.variables, in.name, host)
	}
	return false
}

// Outstanding returns the changes that a host has not got. applied is the run that gave it its
// revision. check is a later check that has found it in sync, or nil. That shows that the inputs of
// both runs have the same result, so a change counts unless one of them has read the present value.
func Outstanding(host string, applied, check *Comparison) (changes []Change) {
	for _, change := range applied.Changes(host) {
		needsHandler := change.Unread || applied.handlerNames(host, change.input)
		if needsHandler || !check.confirms(host, change.input) {
			changes = append(changes, change)
		}
	}

	for _, change := range check.Changes(host) {
		listed := slices.ContainsFunc(changes, func(other Change) bool { return other.input == change.input })
		if !listed && !applied.confirms(host, change.input) {
			changes = append(changes, change)
		}
	}
	return changes
}

// Summary returns what is stored of some changes.
func Summary(changes []Change) []model.InputChange {
	var all []model.InputChange
	for _, change := range changes {
		all = append(all, change.InputChange)
	}

	// A secret may have several variables, and hidden peers look alike.
	return model.FirstInputs(slices.CompactFunc(all, func(a, b model.InputChange) bool { return reflect.DeepEqual(a, b) }))
}

// difference compares two sorted lists.
func difference(was, now []string) (gained, lost []string) {
	if slices.Equal(was, now) {
		return nil, nil
	}
	return model.Without(now, was), model.Without(was, now)
}
