package watch

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"volant/wire"
)

// Limits of a registration, in bytes.
const (
	maxKey    = 512
	maxName   = 4096
	maxReason = 200
)

// maxLate bounds the registrations in a row that report a change after the resource's task. A user
// may save a file during several checks, but a check that itself changes it must not cause checks forever.
const maxLate = 4

// Register replaces, extends or removes a set, and returns its status. After an error the earlier
// set stays. A set that cannot be stored is watched until the process ends.
func (w *Watcher) Register(ctx context.Context, request wire.WatchSet) (wire.Hint, error) {
	received := time.Now() // the ages in the request do not include the wait for the lock
	err := w.lock(ctx)
	if err == nil {
		err = w.register(ctx, request, received)
		w.sweep()
		w.unlock()
		w.interrupt()
	}
	if err != nil {
		return wire.Hint{Key: request.Key}, fmt.Errorf("registering the watched resources: %w", err)
	}
	return w.Status(request.Key), nil
}

func (w *Watcher) register(ctx context.Context, request wire.WatchSet, received time.Time) error {
	start := time.Now()
	w.load()
	old := w.sets[request.Key]
	switch {
	case request.Key == "" || len(request.Key) > maxKey:
		return fmt.Errorf("the key must have 1 to %d bytes", maxKey)
	case request.Remove:
		return w.remove(request.Key)
	case len(request.Resources) > wire.MaxWatched:
		return fmt.Errorf("more than %d resources", wire.MaxWatched)
	case old == nil && len(w.sets) >= wire.MaxWatchSets:
		return fmt.Errorf("the agent already watches %d sets", wire.MaxWatchSets)
	case old == nil:
		old = &set{}
	}
	earlier := make(map[wire.Resource]*entry, len(old.Entries))
	for _, e := range old.Entries {
		earlier[e.Resource] = e
	}
	s := &set{Key: request.Key, Serial: old.Serial, Omitted: min(max(request.Omitted, 0), 1<<30), id: old.id, stored: old.stored}
	list, youngest := merge(request.Resources)
	p := w.newPass(true)
	defer p.end()
	late := false
	for _, m := range list {
		e := &entry{Resource: m.Resource, Tree: m.Tree, Shallow: m.Shallow, Private: m.Private, Skip: fmt.Sprintf("%.*s", maxReason, m.Skip)}
		before := earlier[m.Resource]
		if request.Partial && before != nil && (before.Tree && !e.Tree || !before.Shallow && e.Shallow) {
			continue // the run did not reach the task that manages more of it
		}
		delete(earlier, m.Resource)
		e.Private = e.Private || request.Partial && before != nil && before.Private
		if before != nil && before.Tree == e.Tree && before.Shallow == e.Shallow {
			e.Last, e.schedule = before.Last, before.schedule
		}
		known := e.Last != digest{}
		r := p.compare(ctx, e)
		if err := ctx.Err(); err != nil {
			return err
		}
		if r.shared { // later tasks may have managed its parts under other names
			m.Age = youngest
		}
		if r.err == nil && m.Age > 0 && e.changedWithin(received.Add(-m.Age), r.ctime, known, w.timing) {
			if before != nil && before.Late {
				e.repeats = before.repeats + 1
			}
			e.Late = e.repeats < maxLate
		}
		e.Base, e.Last, late = r.state, r.state, late || e.Late
		s.Entries = append(s.Entries, e)
	}
	if request.Partial {
		s.keep(old, earlier)
	}
	// The order of tasks must not cause a write.
	slices.SortFunc(s.Entries, func(a, b *entry) int {
		return cmp.Or(cmp.Compare(a.Resource.Kind, b.Resource.Kind), cmp.Compare(a.Resource.Name, b.Resource.Name))
	})
	s.renumber(late)
	w.sets[s.Key] = s
	w.save(s)
	w.publish(s.Key, start)
	return nil
}

// keep adds the entries of old that a partial registration did not name.
func (s *set) keep(old *set, unnamed map[wire.Resource]*entry) {
	for _, e := range old.Entries {
		switch {
		case unnamed[e.Resource] == nil:
		case len(s.Entries) < wire.MaxWatched:
			s.Entries = append(s.Entries, e)
		default:
			s.Omitted++
		}
	}
	s.Omitted = max(s.Omitted, old.Omitted)
}

// merge joins the resources that are listed more than once, and returns the least of the ages.
func merge(resources []wire.Managed) (list []wire.Managed, youngest time.Duration) {
	index := make(map[wire.Resource]int, len(resources))
	list = make([]wire.Managed, 0, len(resources))
	for n, m := range resources {
		if n == 0 || m.Age < youngest {
			youngest = m.Age
		}
		if r := &m.Resource; len(r.Name) > maxName || len(r.Kind) > maxName {
			r.Kind, r.Name, m.Skip = r.Kind[:min(len(r.Kind), 32)], fmt.Sprintf("%.100s", r.Name), "the name is too long"
		}
		i, ok := index[m.Resource]
		if !ok {
			index[m.Resource], list = len(list), append(list, m)
			continue
		}
		o := &list[i]
		o.Tree, o.Shallow, o.Private = o.Tree || m.Tree, o.Shallow && m.Shallow, o.Private || m.Private
		o.Age, o.Skip = min(o.Age, m.Age), min(o.Skip, m.Skip)
	}
	return list, youngest
}

// changedWithin reports whether the state has changed between since and now. ctime is zero if the
// resource has no usable one, and known says that it was being watched.
func (s *schedule) changedWithin(since, ctime time.Time, known bool, t timing) bool {
	if ctime.IsZero() {
		return known && s.changed.After(since.Add(t.quiet)) // events are read with a delay
	}
	// A ctime is never later than its change, unless the clock was set back. It also follows a touch.
	return ctime.After(since) && !ctime.After(time.Now()) && (!known || s.changed.After(since.Add(-t.longest)))
}
