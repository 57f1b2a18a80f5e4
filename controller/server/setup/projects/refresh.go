package projects

import (
	"context"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/internal/panics"
)

// refreshPatience is how long requests wait for a sync. A client gives up after 30 seconds.
const refreshPatience = 15 * time.Second

// refresh is a sync that requests wait for. It continues when they have given up, because a large
// commit would otherwise never arrive.
type refresh struct {
	deadline time.Time
	started  bool // guarded by state.mu
	cancel   context.CancelFunc
	done     chan struct{}
}

// Refresh syncs a git project, so that a new request has the commit that was pushed just before it.
// Concurrent calls share a sync.
//
// An outage of the git host must not prevent an emergency run. So a sync that fails, or takes
// longer than refreshPatience, only leaves the project Outdated. The error is for the user if the
// server knows of a newer commit and is still preparing it.
func (m *Manager) Refresh(ctx context.Context, name string) error {
	s := m.state(name)
	if s.Git == "" {
		return nil
	}
	r := s.joinRefresh(ctx)
	select {
	case <-r.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(time.Until(r.deadline)):
	}

	current := s.get().Commit
	s.mu.Lock()
	head, unusable := s.preparing, s.unusable
	s.mu.Unlock()
	if isNew := head != "" && head != current && head != unusable; isNew && current != "" {
		return model.Conflict("The server is still checking out the commit " + model.ShortCommit(head) +
			", or installing its requirements. Nothing was requested. To wait for it, run: volant sync " + name)
	}
	s.change(func(p *Project) { p.Outdated = true }) // until the sync ends
	return nil
}

// joinRefresh returns the refresh for a new request. One that has started may have missed the push,
// so it serves only if it is overdue: nobody needs to wait again for a git host that hangs.
func (s *state) joinRefresh(ctx context.Context) *refresh {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.refreshes {
		if !r.started || !time.Now().Before(r.deadline) {
			return r
		}
	}

	ctx, cancel := s.whileCurrent(model.Unrestricted(context.WithoutCancel(ctx)))
	r := &refresh{deadline: time.Now().Add(refreshPatience), cancel: cancel, done: make(chan struct{})}
	s.refreshes = append(s.refreshes, r)
	go func() { // ends with the sync, which stopRefreshes cancels
		defer close(r.done)
		defer cancel()
		panics.Log(s.Log, func() { s.runRefresh(ctx, r) })
	}()
	return r
}

func (s *state) runRefresh(ctx context.Context, r *refresh) {
	s.locks.syncing.Lock()
	s.mu.Lock()
	r.started = true
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		s.refreshes = slices.DeleteFunc(s.refreshes, func(other *refresh) bool { return other == r })
		s.mu.Unlock()
		s.locks.syncing.Unlock()
	}()

	if s.syncLocked(ctx) != nil { // it records and logs its failures
		return
	}
	// If another server has stored an earlier push meanwhile, the sync has changed nothing.
	if stored, err := s.DB.ProjectCommit(ctx, s.source); err == nil && stored != s.get().Commit {
		_ = s.syncLocked(ctx) // as above
	}
}

// stopRefreshes cancels the syncs for requests, and waits for their end.
func (s *state) stopRefreshes() {
	s.mu.Lock()
	open := slices.Clone(s.refreshes)
	s.mu.Unlock()
	for _, r := range open {
		r.cancel()
	}
	for _, r := range open {
		<-r.done
	}
}

// setPreparing notes the head that a sync has fetched, or "" when it ends.
func (s *state) setPreparing(head string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.preparing = head
}
