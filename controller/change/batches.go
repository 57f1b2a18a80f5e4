package change

import (
	"cmp"
	"slices"

	"volant/wire"
)

// place is when a run worked on a host.
type place struct {
	name     string
	batches  []int // that had the host or changed it, the latest first
	position int   // among the hosts of the latest batch that had it
	throttle int   // how many such hosts a restart took down at once; 0 for all
}

// UndoBatches divides hosts into the batches of their undo, in the reverse order of the run. A host is undone
// in one step, so hosts share a batch only if the run had them together in every batch that changed something.
func (l *Listing) UndoBatches(hosts []string) (batches [][]string) {
	places := l.places(hosts)
	together := func(a, b *place) int {
		return cmp.Or(slices.Compare(b.batches, a.batches), cmp.Compare(b.throttle, a.throttle))
	}
	slices.SortFunc(places, func(a, b *place) int {
		return cmp.Or(together(a, b), cmp.Compare(b.position, a.position), cmp.Compare(b.name, a.name))
	})
	for i, p := range places {
		if i == 0 || together(places[i-1], p) != 0 || len(batches[len(batches)-1]) == p.throttle {
			batches = append(batches, nil)
		}
		batches[len(batches)-1] = append(batches[len(batches)-1], p.name)
	}
	return l.separateAliases(batches)
}

// Serial returns the hosts that only plays with several batches have changed. A play without serial
// has all its hosts in one batch, which says nothing about how many may be out of service.
func (l *Listing) Serial() map[string]bool {
	hosts := map[string]bool{}
	withoutSerial := func(s Step) bool { return s.batch == 0 || !l.serial[s.batch-1] }
	for _, h := range l.Hosts {
		hosts[h.Name] = len(h.Steps) > 0 && !slices.ContainsFunc(h.Steps, withoutSerial)
	}
	return hosts
}

// machineFile is a file of the machine at an address.
type machineFile struct {
	address, path string
	port          int
}

// separateAliases divides batches so that names of one machine that changed the same file take
// turns, the latest change first. In any other order, the file would be a conflict.
func (l *Listing) separateAliases(batches [][]string) (divided [][]string) {
	files, latest := l.sharedFiles()
	for _, names := range batches {
		slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(latest[b], latest[a]) })
		first, free := len(divided), map[machineFile]int{}
		for _, name := range names {
			turn := first
			for _, file := range files[name] {
				turn = max(turn, free[file])
			}
			for _, file := range files[name] {
				free[file] = turn + 1
			}
			if turn == len(divided) {
				divided = append(divided, nil)
			}
			divided[turn] = append(divided[turn], name)
		}
	}
	for _, names := range divided {
		slices.Sort(names)
	}
	return divided
}

// sharedFiles returns, by host, the files that were also changed under another name of its machine,
// and the Step.order of its latest change of them.
func (l *Listing) sharedFiles() (files map[string][]machineFile, latest map[string]int) {
	machines := map[machineFile][]*Host{}
	for _, h := range l.Hosts {
		if len(h.Logins) > 0 {
			machine := machineFile{address: cmp.Or(h.Logins[0].Address, h.Name), port: cmp.Or(h.Logins[0].Port, 22)}
			machines[machine] = append(machines[machine], h)
		}
	}

	files, latest = map[string][]machineFile{}, map[string]int{}
	for machine, aliases := range machines {
		if len(aliases) == 1 {
			continue
		}
		for path, writers := range fileWriters(aliases) {
			if len(writers) == 1 {
				continue
			}
			for name, order := range writers {
				files[name] = append(files[name], machineFile{machine.address, path, machine.port})
				latest[name] = max(latest[name], order)
			}
		}
	}
	return files, latest
}

// fileWriters returns the Step.order of the latest change of each file, by path and host.
func fileWriters(hosts []*Host) map[string]map[string]int {
	writers := map[string]map[string]int{}
	for _, h := range hosts {
		for _, s := range h.Steps {
			for _, c := range s.Changes {
				if c.Kind != wire.ChangeFile || c.Name == "" {
					continue
				}
				if writers[c.Name] == nil {
					writers[c.Name] = map[string]int{}
				}
				writers[c.Name][h.Name] = s.order
			}
		}
	}
	return writers
}

func (l *Listing) places(hosts []string) []*place {
	places, byName := make([]*place, len(hosts)), map[string]*place{}
	for i, name := range hosts {
		places[i] = &place{name: name}
		byName[name] = places[i]
	}
	changed := map[int]bool{}
	for _, h := range l.Hosts {
		p := byName[h.Name]
		for _, s := range h.Steps {
			if p == nil {
				break
			}
			changed[s.batch], p.batches = true, append(p.batches, s.batch) // a delegated host is not among those of the batch
			if s.throttle > 0 && slices.ContainsFunc(s.Changes, disrupts) {
				p.throttle = min(cmp.Or(p.throttle, s.throttle), s.throttle)
			}
		}
	}
	for i, members := range l.Batches {
		if !changed[i+1] && l.Incomplete == "" {
			continue
		}
		for n, name := range members {
			if p := byName[name]; p != nil {
				p.batches, p.position = append(p.batches, i+1), n
			}
		}
	}
	for _, p := range places {
		slices.Sort(p.batches)
		p.batches = slices.Compact(p.batches)
		slices.Reverse(p.batches)
	}
	return places
}

// disrupts reports whether reversing a change can interrupt a service.
func disrupts(c wire.Change) bool {
	return slices.Contains([]wire.ChangeKind{wire.ChangeUnit, wire.ChangeRestart, wire.ChangeReload, wire.ChangePackage, wire.ChangeProgram}, c.Kind)
}
