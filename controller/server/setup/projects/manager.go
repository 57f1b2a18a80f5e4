// Package projects provides the content of projects: it fetches git repositories, reads
// volant.yml, installs requirements, and knows the operating system user and the environment
// of each project.
//
// The database has the commit that all servers run, the last valid volant.yml and the current
// failures. Checkouts and requirements are local, and are made again when they are missing.
//
// A stored request alone cannot select the commit that defines a job: [Manager.At] makes no
// checkout, and [Manager.Restore] checks out only ancestors of the current commit. Package jobs
// parses volant.yml, requests builds specs from a [Project], and executor runs them with its files.
package projects

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"volant/controller/project/lock"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/secrets"
	"volant/controller/server/storage/store"
	"volant/internal/fileid"
	"volant/internal/panics"
)

// Config is what a Manager needs.
type Config struct {
	Dir      string // the data directory
	Program  string // volant
	DB       *store.DB
	Records  record.Dir
	Settings *settings.Settings
	Log      *slog.Logger
	Env      []string // of the server
	// Changed is called when the jobs, failures or requirements of a project have changed.
	Changed func()
	// Pushed is called when the ref of a project has moved to a usable commit, which Get then
	// returns. It must call record in the transaction that stores the requests for the push.
	Pushed func(ctx context.Context, project, branch string, record func(*store.Tx) error) error
}

// services is what all projects of a server use.
type services struct {
	Config
	// Server is the ID of this server in its cluster.
	Server string
	// Now returns the current time.
	Now func() time.Time

	secrets *secrets.Store
}

// Manager holds the projects of a server. It is safe for concurrent use.
type Manager struct {
	*services
	reloaded chan struct{} // receives when states has changed

	mu     sync.RWMutex // guards the maps, whose keys are projects
	states map[string]*state
	locks  map[string]*locks
	users  map[string][]*osuser.User // all that a project has had, the latest last
}

// workspace has the files of a project, and runs programs there as the project's user.
// Its fields never change.
type workspace struct {
	*services
	settings.Project
	name    string
	source  string       // its key in the database; a digest, because the URL may have a password
	user    *osuser.User // nil for the server's own
	userErr error        // why the server cannot run as that user
	locks   *locks
}

// state is what a server knows about one of its projects, which it keeps up to date.
type state struct {
	workspace
	wake    chan struct{}
	retired chan struct{} // closed when a reload has replaced or removed it

	digests atomic.Pointer[map[fileid.ID][]byte] // of the files of a directory project
	// validLock is the last lock that was complete and up to date. Parsing one takes milliseconds.
	validLock atomic.Pointer[lock.File]

	scans   scanCache
	commits commitCache
	earlier earlierCommits

	recording sync.Mutex // held while results are recorded
	recorded  *Project   // the content that was recorded last
	logged    map[model.FailureKind]string

	mu       sync.Mutex // guards the rest
	current  *Project
	file     fileid.ID           // of the volant.yml of current
	reread   time.Time           // when a directory is read again although that file is unchanged
	due      time.Time           // of the next sync
	retries  int                 // consecutive syncs that did not succeed
	seen     string              // the inputs of the last sync
	unusable string              // the head that the last sync could not use, or ""
	installs map[string]install  // those that are running or have failed, by directory
	wanted   map[string]*Project // earlier commits whose environments are to be built, by directory
	launches map[int64]launch    // by request

	refreshes []*refresh // at most one that has started, and then one that waits for it
	preparing string     // the head that the sync in progress has fetched, or ""
}

// New returns a Manager. It fetches nothing before Run or Sync.
func New(c Config) *Manager {
	if c.Changed == nil {
		c.Changed = func() {}
	}
	if c.Pushed == nil {
		c.Pushed = func(ctx context.Context, _, _ string, record func(*store.Tx) error) error {
			return c.DB.Update(ctx, record)
		}
	}
	m := &Manager{
		services: &services{Config: c, Now: time.Now, secrets: secrets.New(c.Dir, c.Settings, c.Env).In(c.DB)},
		reloaded: make(chan struct{}, 1), locks: map[string]*locks{}, users: map[string][]*osuser.User{},
	}
	m.Reload()
	return m
}

// state returns the state of a project. That of an unknown project is empty.
func (m *Manager) state(name string) *state {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if _, ok := m.Settings.Current().Projects[name]; ok && m.states[name] != nil {
		return m.states[name]
	}
	return &state{workspace: workspace{services: m.services, name: name}}
}

// CheckSecrets returns the errors of reading the sealed secrets and the files of secrets.
func (m *Manager) CheckSecrets(ctx context.Context) (sealed, files error) {
	return m.secrets.Check(ctx)
}

// Run keeps the projects up to date until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	if text := m.Trust(); text != "" {
		m.Log.Warn("Projects are not isolated", "reason", text)
	}
	all := panics.Group{Log: m.Log}
	defer all.Wait()
	for followed := []*state(nil); ; {
		states := m.allStates()
		for _, s := range states {
			if !slices.Contains(followed, s) {
				all.Loop(ctx, s.follow) // ends with ctx, or when s is retired
			}
		}
		followed = states
		select {
		case <-m.reloaded:
		case <-ctx.Done():
			return nil
		}
	}
}
