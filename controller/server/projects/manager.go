// Package projects provides the content of projects: it fetches git repositories, reads
// volant.yml, installs requirements, and knows the operating system user and the environment
// of each project.
package projects

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/secrets"
	"volant/controller/server/settings"
	"volant/controller/server/store"
)

// Config is what a Manager needs.
type Config struct {
	Dir      string // the data directory
	Program  string // volant
	DB       *store.DB
	Records  record.Dir
	Settings *settings.Settings
	Log      *slog.Logger
	Env      []string
	// Changed is called when the jobs, errors or requirements of a project have changed.
	Changed func()
}

// Manager holds the projects of a server. It is safe for concurrent use.
type Manager struct {
	Config
	// Now returns the current time.
	Now func() time.Time
	// Pushed is called when the branch of a project has moved to a usable commit.
	Pushed func(ctx context.Context, project, branch string)
	// InUse returns the checkouts that runs use.
	InUse func() []string

	store    *secrets.Store
	accounts map[string]account // of projects that run as another user
	work     sync.WaitGroup
	ending   chan struct{} // closed when Run ends

	mu           sync.Mutex
	files        map[string]*readProject // by project
	repositories map[string]*repository
	needs        map[string]*need // by directory
}

// New returns a Manager. It fetches nothing before Run or Sync.
func New(c Config) *Manager {
	if c.Changed == nil {
		c.Changed = func() {}
	}
	return &Manager{
		Config: c, Now: time.Now, Pushed: func(context.Context, string, string) {}, InUse: func() []string { return nil },
		store: secrets.New(c.Dir, c.Settings, c.Env).In(c.DB), accounts: accounts(c.Settings.Projects), ending: make(chan struct{}),
		files: map[string]*readProject{}, repositories: map[string]*repository{}, needs: map[string]*need{},
	}
}

// Run keeps the projects up to date until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	defer m.work.Wait()
	defer close(m.ending)
	if text := m.Trust(); text != "" {
		m.Log.Warn("Projects are not apart", "reason", text)
	}
	if err := m.store.Check(); err != nil {
		m.Log.Error("Jobs do not get their secrets", "error", err)
	}
	for _, a := range m.accounts {
		if a.err != nil {
			m.Log.Error("A project cannot run", "error", a.err)
		}
	}
	for name, p := range m.Settings.Projects {
		if p.Git != "" {
			m.work.Go(func() { // ends with ctx
				if err := m.Sync(ctx, name); err != nil && ctx.Err() == nil {
					m.Log.Warn("A project cannot be brought up to date", "project", name, "error", err)
				}
				m.Changed() // pages that are open show its jobs
				m.followCommits(ctx, name)
			})
		}
	}
	m.work.Go(func() { // ends with what is installed, or with ctx
		for _, p := range m.List() {
			m.Ready(p, time.Time{})
		}
	})
	<-ctx.Done()
	return nil
}

func mistake(format string, args ...any) error { return model.UserError(fmt.Sprintf(format, args...)) }
