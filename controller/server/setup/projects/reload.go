package projects

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"syscall"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/osuser"
	"volant/internal/wait"
)

// locks guard the files of a project. A state passes them on to its successor.
type locks struct {
	syncing sync.Mutex // held during a sync
	files   sync.Mutex // held while the mirror or the checkouts change
	// verified has the result of verifyCheckout, by the path of the checkout.
	verified sync.Map
}

// Reload applies the current settings. A project whose settings have changed gets a new state, and
// the work of the old one is canceled. Runs are not affected.
func (m *Manager) Reload() {
	m.mu.Lock()
	old, states := m.states, map[string]*state{}
	for name, p := range m.Settings.Current().Projects {
		p.Access = nil // it does not concern the state
		if s := old[name]; s != nil && s.userErr == nil && reflect.DeepEqual(s.Project, p) {
			states[name] = s
		} else {
			states[name] = m.newState(name, p)
		}
	}
	m.states = states
	m.mu.Unlock()
	for name, s := range old {
		if states[name] != s {
			close(s.retired)
			continue
		}
		s.change(func(p *Project) { p.Warnings = m.warnings(p.Jobs) })
		s.mu.Lock()
		failing := s.retries > 0
		s.mu.Unlock()
		if failing { // a secret may have been corrected
			s.syncAfter(0)
		}
	}
	wait.Signal(m.reloaded)
}

// newState returns the state of a project that has not been read yet. m.mu is held.
func (m *Manager) newState(name string, p settings.Project) *state {
	m.locks[name] = cmp.Or(m.locks[name], &locks{})
	s := &state{
		workspace: workspace{services: m.services, Project: p, name: name, locks: m.locks[name]},
		wake:      make(chan struct{}, 1), retired: make(chan struct{}),
		logged: map[model.FailureKind]string{}, installs: map[string]install{}, wanted: map[string]*Project{}, launches: map[int64]launch{},
	}
	source := fmt.Appendf(nil, "%q %q %q", name, cmp.Or(p.Git, p.Path), p.ConfiguredRef())
	if p.Directory != "" {
		source = fmt.Appendf(source, " %q", p.Directory)
	}
	s.source = fmt.Sprintf("%x", sha256.Sum256(source))
	if p.User != "" {
		if u, err := osuser.Find(p.User); errors.Is(err, osuser.ErrUnable) && m.states != nil { // see osuser.Confine
			s.userErr = model.Errorf("The project %s requires a server restart: %s.", name, err)
		} else if err != nil {
			s.userErr = model.Errorf("The project %s cannot run as the user %s: %s.", name, p.User, err)
		} else {
			s.user = u
		}
	}
	if !slices.ContainsFunc(m.users[name], func(u *osuser.User) bool { return reflect.DeepEqual(u, s.user) }) {
		m.users[name] = append(m.users[name], s.user)
	}
	return s
}

// allStates returns the states of all projects.
func (m *Manager) allStates() []*state {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.Collect(maps.Values(m.states))
}

// whileCurrent returns a context that also ends when a reload replaces or removes the state.
func (s *state) whileCurrent(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() { // ends with ctx
		select {
		case <-s.retired:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// Signal sends a signal to a run of a project, which may have had another user when the run started.
func (m *Manager) Signal(project string, pid int, signal syscall.Signal) (err error) {
	m.mu.RLock()
	users := m.users[project]
	m.mu.RUnlock()
	if len(users) == 0 {
		return syscall.Kill(pid, signal)
	}
	for _, u := range slices.Backward(users) {
		if err = u.Signal(pid, signal); err == nil {
			break
		}
	}
	return err
}
