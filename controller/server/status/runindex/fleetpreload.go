package runindex

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"volant/controller/server/model"
)

const (
	// slowLoad is the time above which a fleet is loaded before the next reader asks for it.
	slowLoad = 500 * time.Millisecond
	// maxSlowFleets bounds the work after a change.
	maxSlowFleets = 8
	// maxPreloadRest bounds the rest, since a busy machine also makes a load slow.
	maxPreloadRest = time.Minute
	// preloadedJobs is the number of jobs whose revisions the pages show without a filter.
	preloadedJobs = 25
)

// slowFleets has the fleets that were last slow to load. The zero value is ready.
type slowFleets struct {
	mu   sync.Mutex
	list []slowFleet // the latest first; it is replaced, not modified

	// Only PreloadFleets uses these.
	seen      uint64 // History.Changes before its last success
	restUntil time.Time
}

type slowFleet struct {
	fleetKey
	viewer *model.Permissions
}

func (s *slowFleets) add(key fleetKey, viewer *model.Permissions) {
	s.mu.Lock()
	defer s.mu.Unlock()
	others := slices.DeleteFunc(slices.Clone(s.list), func(f slowFleet) bool { return f.fleetKey == key })
	s.list = append([]slowFleet{{key, viewer}}, others[:min(len(others), maxSlowFleets-1)]...)
}

func (s *slowFleets) all() []slowFleet {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.list
}

// PreloadFleets brings the slow fleets and their revisions up to date. Changes would otherwise
// collect until the next reader has to wait for all hosts. It then rests in proportion to the time
// that this took. Calls must not overlap.
func (h *History) PreloadFleets(ctx context.Context, now time.Time) error {
	s := &h.fleet.slow
	version, _ := h.Changes.Value()
	fleets := s.all()
	if version == s.seen || len(fleets) == 0 || now.Before(s.restUntil) {
		return nil
	}

	started := time.Now()
	var failures error
	for _, f := range slices.Backward(fleets) { // so that loading them keeps their order
		failures = errors.Join(failures, h.LoadFleet(model.WithPermissions(ctx, f.viewer), f.group))
	}
	took := time.Since(started)
	s.restUntil = now.Add(took + min(staleFactor*took, maxPreloadRest))
	if failures == nil {
		s.seen = version
	}
	return failures
}

// LoadFleet reads the caller's fleet of a group and its revisions, so that the next reader needs
// only what has changed since.
func (h *History) LoadFleet(ctx context.Context, group string) error {
	h.fleet.mu.Lock()
	f, err := h.currentFleet(ctx, fleetKey{model.PermissionsFrom(ctx).Key(), group})
	h.fleet.mu.Unlock()
	if err != nil {
		return err
	}

	ofServer := map[string]bool{} // only those have revisions
	for _, j := range f.outOfSync.jobs {
		ofServer[j.Name] = j.IsOfServer()
	}
	var jobs []string
	for _, j := range f.Jobs[:min(len(f.Jobs), preloadedJobs)] {
		if ofServer[j.Name] {
			jobs = append(jobs, j.Name)
		}
	}
	return h.LoadRevisions(ctx, f, jobs)
}
