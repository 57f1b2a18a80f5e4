package runindex

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/memo"
	"volant/controller/server/storage/store"
)

// Deriving the revision of each host takes time in proportion to the hosts of a job, and the run of
// any job changes the tables that it reads. So the pages first read what the result follows from,
// and derive it again only if that differs.

// revisionBasis is all that decides the revisions of a job and their hosts.
type revisionBasis struct {
	stored   []revision.Event
	events   []revision.Event // without their hosts
	runs     []runBasis
	reversed map[string]map[string]string
	repeats  map[string][]string
	rebuilt  map[string]time.Time
	former   map[string]bool
}

// runBasis is all that revisionReader.addHosts reads of a run.
type runBasis struct {
	store.IndexedRun
	request int64
	isPlan  bool
	changes []string // the members of its changes, if it has lost a host
}

// addRun does nothing if b is nil.
func (b *revisionBasis) addRun(ctx context.Context, db store.Reader, request int64, run *store.IndexedRun, isPlan bool) (err error) {
	if b == nil {
		return nil
	}
	r := runBasis{IndexedRun: *run, request: request, isPlan: isPlan}
	r.HostSet = 0 // its digest stands for it
	for _, outcome := range run.Outcomes.All {
		if outcome == record.Unreachable {
			r.changes, err = db.ChangedMembers(ctx, run.ID)
			break
		}
	}
	b.runs = append(b.runs, r)
	return err
}

// setEvents does nothing if b is nil.
func (b *revisionBasis) setEvents(r *revisionReader, stored, events []revision.Event, rebuilt map[string]time.Time, former map[string]bool) {
	if b == nil {
		return
	}
	b.stored, b.events = stored, slices.Clone(events)
	for i := range b.events {
		b.events[i].Applied, b.events[i].Incomplete = nil, nil
	}
	b.reversed, b.repeats, b.rebuilt, b.former = r.reversed, r.repeats, rebuilt, former
}

// shownRevisions has the result of PresentRevisions for one job. The zero value is ready.
type shownRevisions struct {
	mu      sync.Mutex
	version store.HostsVersion // of former
	former  map[int64]string
	hidden  memo.Value[map[string]bool] // see History.hiddenHosts

	// history was derived from these.
	basis     *revisionBasis
	wasHidden map[string]bool
	history   revision.History
}

// get returns the Revisions and Events of PresentRevisions, which must not be modified.
func (s *shownRevisions) get(ctx context.Context, h *History, project, job string) (revision.History, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	former, formerErr := s.formerHosts(ctx, h.db.Reader, project, job)
	hidden, err := s.hidden.Get(ctx, h.memoSource(), func(ctx context.Context) (map[string]bool, error) { return h.hiddenHosts(ctx, project, job) })
	if err := cmp.Or(formerErr, err); err != nil {
		return revision.History{}, err
	}

	if s.basis != nil && maps.Equal(hidden.Value, s.wasHidden) {
		withoutHosts := revisionScope{limited: true, basis: &revisionBasis{}}
		_, _, err := h.revisions.readWithout(ctx, h.db.Reader, project, job, withoutHosts, former)
		if err != nil || reflect.DeepEqual(withoutHosts.basis, s.basis) {
			return s.history, err
		}
	}

	all := revisionScope{basis: &revisionBasis{}}
	history, _, err := h.revisions.readWithout(ctx, h.db.Reader, project, job, all, former)
	if err != nil {
		return revision.History{}, err
	}
	showHosts(history, hidden.Value)
	s.basis, s.wasHidden, s.history = all.basis, hidden.Value, revision.History{Revisions: history.Revisions, Events: history.Events}
	return s.history, nil
}

// formerHosts returns the hosts whose revisions are dropped. It reads only those that have changed.
func (s *shownRevisions) formerHosts(ctx context.Context, db store.Reader, project, job string) (map[string]bool, error) {
	version, changed, err := db.HostsChangedSince(ctx, s.version)
	if err != nil {
		return nil, err
	}
	former, err := db.FormerHostsByID(ctx, project+"/"+job, changed)
	if err != nil {
		return nil, err
	}
	for id, name := range s.former {
		if _, isChanged := slices.BinarySearch(changed, id); changed != nil && !isChanged {
			former[id] = name
		}
	}
	s.version, s.former = version, former

	names := setOf(slices.Collect(maps.Values(former)))
	return names, keepUnselected(ctx, db, project, job, names)
}
