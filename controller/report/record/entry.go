package record

import (
	"errors"
	"iter"
	"maps"
	"slices"
)

// Entry is what a search of the history needs to know about a run. Unlike a Summary, it costs
// little to read, however many hosts the run had. See index.go for where it is kept.
type Entry struct {
	// Outline is the Summary without its lists of hosts and groups, End.Stats and End.Shown.
	Outline *Summary

	parts  []Part    // the distinct ones
	hosts  nameTable // with an index of parts
	groups nameTable // of which a host took part
}

// Part is the part that a host had in a run. If the record is damaged between its start and its
// end, it has only what a Summary says.
type Part struct {
	Listed bool `json:"listed,omitempty"` // the record has it as a host of the inventory
	// State and HasChanges are those of its recap. State is "" without one.
	State      State `json:"state,omitempty"`
	HasChanges bool  `json:"has_changes,omitempty"`
	// Reached says that the record has a login or a change of the host.
	Reached bool   `json:"reached,omitempty"`
	Extent  Extent `json:"extent,omitempty"`
	// Accounts are those of its logins that keep undo data.
	Accounts []Account `json:"accounts,omitempty"`
	// Reversed has the runs that were reverted on it after a lockout, or undone so that no known
	// change remains. Remaining has those whose revert has restored only access.
	Reversed  []string `json:"reversed,omitempty"`
	Remaining []string `json:"remaining,omitempty"`
}

// Account is the part of a Login that selects an undo store.
type Account struct {
	User       string `json:"user,omitempty"`
	Becomes    bool   `json:"becomes,omitempty"`
	BecomeUser string `json:"become_user,omitempty"`
}

// Account returns the account of the login.
func (l *Login) Account() Account {
	return Account{User: l.User, Becomes: l.BecomeMethod != "", BecomeUser: l.BecomeUser}
}

// Host returns the part of a host, which is zero if the record does not name it.
func (e *Entry) Host(name string) Part {
	if i, ok := e.hosts.lookup(name); ok && i < len(e.parts) {
		return e.parts[i]
	}
	return Part{}
}

// Hosts returns the hosts whose part is wanted, sorted by name. among has the sorted names of the
// candidates, or is nil for all hosts.
func (e *Entry) Hosts(among []string, wanted func(Part) bool) iter.Seq2[string, Part] {
	return func(yield func(string, Part) bool) {
		isWanted := make([]bool, len(e.parts))
		for i, p := range e.parts {
			isWanted[i] = wanted(p)
		}
		if !slices.Contains(isWanted, true) {
			return
		}

		rest := among
		for row, i := range e.hosts.all {
			if i >= len(e.parts) || !isWanted[i] {
				continue
			}
			for len(rest) > 0 && rest[0] < string(row) {
				rest = rest[1:]
			}
			switch {
			case among == nil:
				if !yield(string(row), e.parts[i]) {
					return
				}
			case len(rest) == 0:
				return
			case rest[0] == string(row) && !yield(rest[0], e.parts[i]):
				return
			}
		}
	}
}

// tookPart reports whether the run included a host. Without an end, any listed host counts.
func (e *Entry) tookPart(p Part) bool { return p.State != "" || (e.Outline.End == nil && p.Listed) }

// These bound the memory of an entryBuilder, since a record may come from elsewhere.
const (
	maxAccounts    = 100 // of one host
	maxEntryWeight = 512 << 20
)

// entryBuilder makes an Entry. The recorder gives it the lines as it writes them, and a reader
// those of a record that has no entry.
type entryBuilder struct {
	hosts  map[string]*Part
	sets   map[int]Extent // of the values of Changes.Set, unless it is ExtentMore
	weight int            // about how many bytes of memory it takes
}

func (b *entryBuilder) part(host string) *Part {
	if b.hosts == nil {
		b.hosts = map[string]*Part{}
	}
	if b.hosts[host] == nil {
		b.hosts[host] = &Part{}
		b.weight += 150 + len(host)
	}
	return b.hosts[host]
}

// read adds the lines of a record.
func (b *entryBuilder) read(path string) error {
	r, err := Open(path)
	if err != nil {
		return err
	}
	defer r.Close() //nolint:errcheck // only read
	for b.weight <= maxEntryWeight {
		line, err := r.nextOf(typeLogins, typeChanges, typeUndone, typeLockout)
		if line == nil || err != nil {
			return err
		}
		b.add(line)
	}
	return r.damaged(r.start, errors.New("it has too many hosts"))
}

// add does not change or keep the line.
func (b *entryBuilder) add(line Line) {
	switch l := line.(type) {
	case *Logins:
		account := l.Account()
		for _, host := range l.Hosts {
			p := b.part(host)
			p.Reached = true
			if l.NotUndoable == "" && len(p.Accounts) < maxAccounts && !slices.Contains(p.Accounts, account) {
				p.Accounts = append(p.Accounts, account)
				b.weight += 50 + len(l.User) + len(l.BecomeUser)
			}
		}
	case *Changes:
		p := b.part(l.Host)
		p.Reached, p.Extent = true, max(p.Extent, b.extent(l))
	case *Undone:
		result := *l
		result.Classify()
		mayBeReversed := l.State == HostPartlyUndone || l.Unhealthy
		if l.State == HostUndone || (mayBeReversed && !result.ChangesRemain) {
			b.addRun(&b.part(l.Host).Reversed, l.Run)
		}
	case *Lockout:
		switch l.State {
		case LockoutUnconfirmed, LockoutReverted:
			b.addRun(&b.part(l.Host).Reversed, l.Run)
		case LockoutAccessRestored:
			b.addRun(&b.part(l.Host).Remaining, l.Run)
		}
	}
}

func (b *entryBuilder) addRun(runs *[]string, id string) {
	*runs = append(*runs, id)
	b.weight += 30 + len(id)
}

// extent returns the extent of a line, which may only refer to the changes of an earlier one.
func (b *entryBuilder) extent(l *Changes) Extent {
	extent, known := b.sets[l.Set]
	if len(l.Changes) > 0 || !known {
		extent = ExtentOf(l.Changes)
	}
	switch {
	case l.Set == 0:
	case extent == ExtentMore:
		delete(b.sets, l.Set) // a resumed run uses the numbers again
	case b.sets == nil:
		b.sets = map[int]Extent{l.Set: extent}
	default:
		b.sets[l.Set] = extent
	}

	if l.Omitted > 0 || l.NotUndoable != "" {
		return ExtentMore
	}
	return extent
}

// entry returns the entry of a record that has this summary and the added lines.
func (b *entryBuilder) entry(s *Summary) *Entry {
	e := &Entry{Outline: s.outline()}
	if s.End != nil {
		for _, h := range s.End.Hosts {
			p := b.part(h.Host)
			p.State, p.HasChanges = h.State(), h.HasChanges()
		}
	}

	if s.Hosts != nil {
		for _, name := range s.Hosts.Hosts {
			b.part(name).Listed = true
		}
		tookPart := func(i int) bool { return e.tookPart(*b.hosts[s.Hosts.Hosts[i]]) }
		var groups nameWriter
		for _, group := range slices.Sorted(maps.Keys(s.Groups)) {
			if slices.ContainsFunc(Numbers(s.Groups[group], len(s.Hosts.Hosts)), tookPart) {
				groups.add(group, 0)
			}
		}
		e.groups = groups.table
	}

	var hosts nameWriter
	var key []byte
	numbers := map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(b.hosts)) {
		p := b.hosts[name]
		key = p.appendKey(key[:0])
		number, known := numbers[string(key)]
		if !known {
			number = len(e.parts)
			numbers[string(key)], e.parts = number, append(e.parts, *p)
		}
		hosts.add(name, number)
	}
	e.hosts = hosts.table
	return e
}

// appendKey appends bytes that are equal only for equal parts.
func (p *Part) appendKey(key []byte) []byte {
	key = appendText(key, string(p.State))
	key = append(key, flag(p.Listed), flag(p.HasChanges), flag(p.Reached), byte(p.Extent))
	for _, a := range p.Accounts {
		key = appendText(appendText(append(key, 'a', flag(a.Becomes)), a.User), a.BecomeUser)
	}
	for _, run := range p.Reversed {
		key = appendText(append(key, 'r'), run)
	}
	for _, run := range p.Remaining {
		key = appendText(append(key, 'm'), run)
	}
	return key
}

func flag(set bool) byte {
	if set {
		return 1
	}
	return 0
}

// outline returns Entry.Outline.
func (s *Summary) outline() *Summary {
	out := *s
	if s.Hosts != nil {
		h := *s.Hosts
		h.Hosts, h.Groups, h.HostVariables, h.PortableVariables = nil, nil, nil, nil
		h.Offline, h.Held = nil, nil
		out.Hosts = &h
	}
	if s.End != nil {
		end := *s.End
		end.Hosts, end.Unfinished, end.Stats, end.Shown = nil, nil, nil, nil
		out.End = &end
	}
	return &out
}
