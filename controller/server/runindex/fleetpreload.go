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
	seen      uint64 // History.Changes at its last call
	preloaded bool   // since then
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

// PreloadFleets loads the slow fleets and their revisions once changes have stopped for the time
// between two calls, so that the next reader does not wait. It then rests in proportion to the time
// that this took. Calls must not overlap.
func (h *History) PreloadFleets(ctx context.Context, now time.Time) error {
	s := &h.fleet.slow
	if version, _ := h.Changes.Value(); version != s.seen {
		s.seen, s.preloaded = version, false
		return nil
	}
	fleets := s.all()
	if s.preloaded || len(fleets) == 0 || now.Before(s.restUntil) {
		return nil
	}

	started := time.Now()
	h.ExpireFleet()
	var failures error
	for _, f := range slices.Backward(fleets) { // so that loading them keeps their order
		failures = errors.Join(failures, h.preload(model.WithPermissions(ctx, f.viewer), f.group))
	}
	took := time.Since(started)
	s.preloaded = failures == nil
	s.restUntil = now.Add(took + min(staleFactor*took, maxPreloadRest))
	return failures
}

func (h *History) preload(ctx context.Context, group string) error {
	f, err := h.cachedFleet(ctx, group)
	if err != nil || h.projects.Own == nil {
		return err
	}
	var jobs []string
	for _, j := range f.Jobs[:min(len(f.Jobs), preloadedJobs)] {
		if h.projects.Own(j.Name) { // only the server's jobs have revisions
			jobs = append(jobs, j.Name)
		}
	}
	return h.LoadRevisions(ctx, f, jobs)
}
