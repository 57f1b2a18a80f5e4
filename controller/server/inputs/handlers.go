package inputs

import (
	"strings"

	"volant/controller/reads"
	"volant/controller/record"
)

// A handler only runs when a task notifies it, so what it has written stays on a host through later
// runs. A run that repeats the revision therefore takes over the secrets and variables that
// handlers have read earlier, unless it has read them itself.

// heldValue is the value of a secret or of its own variable that a host has got.
type heldValue struct {
	input  input
	digest string
}

// EncodeRepetition is Encode for a run that repeats the revision of its hosts. earlier has the run
// that each of them had before.
func EncodeRepetition(r *record.Report, earlier map[string]*Snapshot) string {
	s := newStored(r)
	run := s.snapshot()
	handlerInputs := map[*Snapshot][]input{}
	places := map[heldValue][]int{}
	for place, host := range s.Hosts {
		was := earlier[host]
		if was == nil {
			continue
		}
		if _, known := handlerInputs[was]; !known {
			handlerInputs[was] = was.handlerInputs()
		}
		for _, v := range was.heldBy(host, handlerInputs[was]) {
			if !run.read(host, v.input) {
				places[v] = append(places[v], place)
			}
		}
	}

	s.UnreadSecrets = record.Values{}
	s.UnreadVariables = record.Values{}
	for v, hosts := range places {
		values, name := s.UnreadVariables, v.input.name
		if v.input.kind == secretInput {
			values, name = s.UnreadSecrets, v.input.use.key()
		}
		if values[name] == nil {
			values[name] = map[string]string{}
		}
		values[name][v.digest] = record.Ranges(hosts)
	}
	return s.encode()
}

// handlerInputs returns the secrets and variables that the handlers of the run have read.
func (s *Snapshot) handlerInputs() (read []input) {
	if s.handlers == nil {
		return nil
	}

	var all []input
	for use := range s.secrets {
		all = append(all, input{kind: secretInput, use: use})
	}
	for name := range s.variables {
		if name != reads.GroupNames && !strings.HasPrefix(name, reads.OrderPrefix) {
			all = append(all, input{kind: ownVariable, name: name})
		}
	}

	var handlers Skippable
	handlers.addNames(s.handlers)
	for _, in := range all {
		if handlers.Reads(Change{input: in}) {
			read = append(read, in)
		}
	}
	return read
}

// heldBy returns the values of those inputs that a host has read, and what the run has taken over.
func (s *Snapshot) heldBy(host string, inputs []input) (held []heldValue) {
	for _, in := range inputs {
		switch {
		case !s.read(host, in):
		case in.kind == secretInput:
			held = append(held, heldValue{in, s.secrets[in.use]})
		default:
			held = append(held, heldValue{in, s.inventory.values[in.name][host]})
		}
	}
	return append(held, s.unread[host]...)
}

// unreadByHost returns Snapshot.unread.
func (s *stored) unreadByHost() map[string][]heldValue {
	unread := map[string][]heldValue{}
	add := func(in input, byDigest map[string]string) {
		for digest, ranges := range byDigest {
			for _, host := range namesOf(ranges, s.Hosts) {
				unread[host] = append(unread[host], heldValue{in, digest})
			}
		}
	}

	for key, byDigest := range s.UnreadSecrets {
		add(input{kind: secretInput, use: parseSecretKey(key)}, byDigest)
	}
	for name, byDigest := range s.UnreadVariables {
		add(input{kind: ownVariable, name: name}, byDigest)
	}
	return unread
}

func (c *Comparison) compareUnread() {
	for host, held := range c.unread {
		for _, v := range held {
			if digest, known := c.presentValue(host, v.input); known && digest != v.digest {
				change := ownChange(v.input)
				change.Unread = true
				c.add(host, change)
			}
		}
	}
}

// presentValue returns the digest of a secret or of a host's own variable.
func (c *Comparison) presentValue(host string, in input) (digest string, known bool) {
	if in.kind == secretInput {
		if digest, known = c.now.Secrets[in.use.secret]; !known { // the run has the latest value
			digest, known = c.secrets[in.use]
		}
		return digest, known
	}

	if c.now.Inventory == nil || !c.now.Inventory.Has(host) {
		return "", false
	}
	byHost, known := c.now.Inventory.values[in.name]
	return byHost[host], known
}

// SplitUnread separates the changes with Change.Unread from the others.
func SplitUnread(changes []Change) (others, unread []Change) {
	for _, change := range changes {
		if change.Unread {
			unread = append(unread, change)
		} else {
			others = append(others, change)
		}
	}
	return others, unread
}
