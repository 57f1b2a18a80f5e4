package inputs

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"volant/controller/project/reads"
	"volant/controller/report/record"
)

// A handler only runs when a task notifies it, so what it has written stays on a host through later
// runs. Each run therefore takes over the inputs that handlers have read earlier, unless the same
// handlers read them again. Tasks with a condition on a change count as handlers.

// heldValue is the value of an input that a host has got.
type heldValue struct {
	input input // of a peerVariable, it has no peer
	// value is a digest. For groupMembers and groupOrder, it has a line for each member instead,
	// and for peerVariable one with the digest, a space and the name of each peer.
	value string
	// reader is a key of record.Reads.EachHandler, afterFailure, or "" for any handler.
	reader string
}

// Earlier is the last run on a host before another one.
type Earlier struct {
	Run *Snapshot // nil if its inputs are unknown
	// Confirmed says that a user has applied the changes that only handlers read. The host then
	// counts as having the values of the run.
	Confirmed bool
}

// EncodeAfter is Encode for a run that takes over what handlers have read earlier on its hosts.
func EncodeAfter(r *record.Report, earlier map[string]Earlier) string {
	s := newStored(r)
	run := s.snapshot()
	runReads := newHostReads(run)
	failures := newToleratedFailures(r, runReads)
	earlierReads := map[*Snapshot]*hostReads{}
	confirmed := sync.OnceValue(func() *confirmedValues { return newConfirmedValues(r) })
	places := map[heldValue][]int{}
	for place, host := range s.Hosts {
		was := earlier[host]
		if was.Run == nil {
			continue
		}
		if earlierReads[was.Run] == nil {
			earlierReads[was.Run] = newHostReads(was.Run)
		}

		held := earlierReads[was.Run].ofHandlers(host)
		held = slices.DeleteFunc(held, func(v heldValue) bool { // its handlers only may have read it
			return runReads.has(host, v.input) && !was.Run.handlerNames(host, v.input)
		})
		for _, v := range slices.Concat(held, failures.takeOver(host, earlierReads[was.Run]), was.Run.unread[host]) {
			_, isSecretOfRun := run.secrets[v.input.use]
			isRemoved := v.input.kind == secretInput && !isSecretOfRun
			isApplied := runReads.reapplies(host, v)
			if v.reader == afterFailure {
				isApplied = !failures.mayHaveMissed(host, v.input) && (!r.Check || runReads.has(host, v.input))
			}
			if isRemoved || isApplied {
				continue
			}
			if was.Confirmed {
				v.value = confirmed().valueOf(host, v)
			}
			places[v] = append(places[v], place)
		}
	}

	for v, hosts := range places {
		values, name := s.unreadOf(v.reader).fields()[v.input.kind], v.input.name
		if v.input.kind == secretInput {
			name = v.input.use.key()
		}
		if *values == nil {
			*values = record.Values{}
		}
		if (*values)[name] == nil {
			(*values)[name] = map[string]string{}
		}
		(*values)[name][v.value] = record.Ranges(slices.Compact(hosts))
	}
	return s.encode()
}

// isImplied reports whether an input counts as read without a task naming it.
func isImplied(in input) bool { return in.name == record.Everything || in.name == reads.GroupNames }

// handlerNames reports whether a handler of the run has read an input by its name on a host.
func (s *Snapshot) handlerNames(host string, in input) bool {
	switch {
	case s.handlers == nil || isImplied(in):
		return false
	case s.handlerHosts != nil:
		return s.handlerHosts.names(host, in)
	case in.use.inEnv:
		return slices.Contains(s.handlers.Environment, in.use.variable)
	case in.kind == secretInput:
		return slices.Contains(s.handlers.Variables, in.use.variable)
	case in.kind == groupMembers:
		return slices.Contains(s.handlers.Groups, in.name)
	}
	return slices.Contains(s.handlers.Variables, in.name)
}

// hostReads tells what the hosts of a run have read, in terms of heldValue.
type hostReads struct {
	*Snapshot
	byHandlers    Skippable
	peerReaders   map[string]bool
	handlerValues []heldValue        // those of ownVariable lack their values
	allValues     func() []heldValue // the same for all tasks
}

func newHostReads(s *Snapshot) *hostReads {
	r := &hostReads{Snapshot: s, peerReaders: map[string]bool{}}
	type list struct { // equal lists share their memory
		first  *string
		length int
	}
	added := map[list]bool{}
	for _, readers := range s.peers {
		if len(readers) == 0 || added[list{&readers[0], len(readers)}] {
			continue
		}
		added[list{&readers[0], len(readers)}] = true
		for _, host := range readers {
			r.peerReaders[host] = true
		}
	}

	if s.handlers != nil {
		r.byHandlers.addNames(s.handlers)
		r.handlerValues = r.valuesOf(&r.byHandlers)
	}
	r.allValues = sync.OnceValue(func() []heldValue {
		all := nameSet{record.Everything: true, reads.OrderPrefix + record.Everything: true}
		return r.valuesOf(&Skippable{variables: all, groups: all, environment: all})
	})
	return r
}

// valuesOf returns the values of the inputs that some tasks have read.
func (r *hostReads) valuesOf(tasks *Skippable) (held []heldValue) {
	add := func(in input, value func() string) {
		if tasks.Reads(Change{input: in}) {
			held = append(held, heldValue{input: in, value: value()})
		}
	}

	for use, digest := range r.secrets {
		add(input{kind: secretInput, use: use}, func() string { return digest })
	}

	groups := slices.Collect(maps.Keys(r.groups))
	if len(r.groups[record.Everything]) > 0 {
		groups = slices.AppendSeq(groups, maps.Keys(r.inventory.members))
	}
	slices.Sort(groups)
	for _, group := range slices.Compact(groups) {
		add(input{kind: groupMembers, name: group}, func() string { return strings.Join(r.visibleMembers(group), "\n") })
	}

	readsPeers := len(r.peers) > 0 && tasks.variables.overlaps(reads.GroupNames) // see there
	for name := range r.variables {
		values := r.inventory.values[name]
		if strings.HasPrefix(name, reads.OrderPrefix) {
			add(input{kind: groupOrder, name: name}, func() string { return strings.Join(inOrder(values, r.hidden), "\n") })
			continue
		}
		add(input{kind: ownVariable, name: name}, func() string { return "" })
		if readsPeers && len(values) > 0 {
			add(input{kind: peerVariable, name: name}, func() string { return r.peerValues(values) })
		}
	}
	return held
}

// peerValues returns the value of a peerVariable. It has the peers of all hosts of the run, so that
// they can share it.
func (r *hostReads) peerValues(digests map[string]string) string {
	var lines []string
	for _, peer := range r.inventory.Hosts() {
		isRead := len(r.peers[peer])+len(r.peers[record.Everything]) > 0
		if isRead && !contains(r.hidden, peer) {
			lines = append(lines, digests[peer]+" "+peer)
		}
	}
	return strings.Join(lines, "\n")
}

// has reports whether a host has read the input of a heldValue.
func (r *hostReads) has(host string, in input) bool {
	if in.kind == peerVariable {
		return r.peerReaders[host] && hasRead(r.variables, in.name, host)
	}
	return r.read(host, in)
}

// handlerMayRead is handlerNames, but also counts a handler that has read all inputs of a kind.
func (r *hostReads) handlerMayRead(host string, in input) bool {
	return r.byHandlers.Reads(Change{input: in}) && !r.handlerHosts.excludes(host, in)
}

// reapplies reports whether the handler that has read a value has read its input again on a host.
// If the run lacks that handler, as after an edit, any other counts.
func (r *hostReads) reapplies(host string, v heldValue) bool {
	if handler, exists := r.eachHandler[v.reader]; exists && (handler == nil || handler.excludes(host, v.input)) {
		return false
	}
	return r.has(host, v.input) && (r.handlerMayRead(host, v.input) || isImplied(v.input))
}

// ofHost returns those results of valuesOf that a host has read.
func (r *hostReads) ofHost(host string, values []heldValue) (held []heldValue) {
	for _, v := range values {
		if v.input.kind == ownVariable {
			v.value = r.inventory.values[v.input.name][host]
		}
		if r.has(host, v.input) {
			held = append(held, v)
		}
	}
	return held
}

// ofHandlers returns the values that each handler has read on a host.
func (r *hostReads) ofHandlers(host string) (held []heldValue) {
	for _, v := range r.ofHost(host, r.handlerValues) {
		if !r.handlerMayRead(host, v.input) {
			continue
		}
		for key, handler := range r.eachHandler {
			if handler.names(host, v.input) && !isImplied(v.input) {
				v.reader = key
				held = append(held, v)
			}
		}
		if v.reader == "" {
			held = append(held, v)
		}
	}
	return held
}

// unreadOf returns where the values with a heldValue.reader are stored.
func (s *stored) unreadOf(reader string) *unreadValues {
	if reader == "" {
		return &s.unreadValues
	}
	if s.UnreadBy == nil {
		s.UnreadBy = map[string]*unreadValues{}
	}
	if s.UnreadBy[reader] == nil {
		s.UnreadBy[reader] = &unreadValues{}
	}
	return s.UnreadBy[reader]
}

// fields returns the field for the held values of each kind.
func (s *unreadValues) fields() map[inputKind]*record.Values {
	return map[inputKind]*record.Values{
		secretInput: &s.UnreadSecrets, ownVariable: &s.UnreadVariables,
		groupMembers: &s.UnreadGroups, groupOrder: &s.UnreadOrders, peerVariable: &s.UnreadPeers,
	}
}

// unreadByHost returns Snapshot.unread.
func (s *stored) unreadByHost() map[string][]heldValue {
	unread := map[string][]heldValue{}
	s.addUnread(unread, "")
	for reader := range s.UnreadBy {
		s.addUnread(unread, reader)
	}
	return unread
}

func (s *stored) addUnread(unread map[string][]heldValue, reader string) {
	for kind, values := range s.unreadOf(reader).fields() {
		for name, byValue := range *values {
			in := input{kind: kind, name: name}
			if kind == secretInput {
				in = input{kind: kind, use: parseSecretKey(name)}
			}
			for value, ranges := range byValue {
				for _, host := range namesOf(ranges, s.Hosts) {
					unread[host] = append(unread[host], heldValue{in, value, reader})
				}
			}
		}
	}
}
