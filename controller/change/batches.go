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
	for _, names := range batches {
		slices.Sort(names)
	}
	return batches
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
