// Package cluster coordinates the servers that share a database; docs/adr/0014-several-servers.md
// has the reasons. A server on SQLite is a cluster of one, without heartbeats or shared keys.
//
//	Member.Join   registers this server and takes a lease
//	Member.Run    renews it, expires those of silent servers, and exchanges keys and pins
//	Find, Drain, ShutOut   are what administrators do
//	Sealer        protects what servers tell each other through the database
//
// Package dispatch calls [Member.Fence] in the transaction that claims a request, so a server that
// is drained or has lost its lease starts no run. Package requests encrypts secret prompt values
// with the [Sealer].
package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"volant/controller/link/lease"
	"volant/controller/server/model"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/store"
	"volant/internal/atomicfile"
	"volant/internal/panics"
	"volant/internal/wait"
	"volant/stage"
)

// Topic is notified when a server comes, goes or is drained.
const Topic = "servers"

// idLength is the length of server IDs on PostgreSQL.
const idLength = 12

// Config describes this server.
type Config struct {
	DB      *store.DB
	Dir     string // the data directory
	Name    string // for display
	Release string
	Slots   int     // runs at a time
	Sealer  *Sealer // nil on SQLite
	Log     *slog.Logger
	// Relay is the address at which other servers reach its relay; "" for none.
	Relay string
	// StateDirs are those of its runs, with their users.
	StateDirs map[string]*osuser.User
	// Projects are those that it can run.
	Projects map[string]bool
	// Revoked is called when runs have new keys to remove from the hosts.
	Revoked func()
}

// Member is this server. It is safe for concurrent use.
type Member struct {
	Config
	ID   string
	file *os.File // has state, for runs; nil on SQLite

	mu      sync.Mutex
	state   lease.State
	servers []model.Server          // at the last heartbeat
	skew    time.Duration           // of this machine's clock, then
	cards   map[string]announcement // of servers that are trusted, by id
}

// New returns a member, which does nothing until Join is called.
func New(c Config) *Member { return &Member{Config: c, ID: store.LocalServer} }

// ID reads the id of the server of a data directory.
func ID(db *store.DB, dir string) (string, error) {
	if !db.Shared() {
		return store.LocalServer, nil
	}
	path := filepath.Join(dir, datadir.ClusterID)
	b, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("reading the server ID: %w", err)
	}
	if id := strings.TrimSpace(string(b)); len(id) == idLength {
		return id, nil
	}
	return "", errors.New(path + " does not contain a server ID; delete it to generate a new one")
}

// Join registers the server. After a quick restart it has the lease that it had, so that its
// runs go on. It returns store.ErrOtherRelease while a server of another release is running.
func (m *Member) Join(ctx context.Context) (err error) {
	if !m.DB.Shared() {
		if err := m.register(ctx, 0); err != nil { // pages work on a full disk, too
			m.Log.Warn("Registering the server failed", "error", err)
		}
		return nil
	}
	if m.ID, err = ID(m.DB, m.Dir); errors.Is(err, fs.ErrNotExist) {
		m.ID = strings.ToLower(rand.Text()[:idLength])
		err = atomicfile.Write(filepath.Join(m.Dir, datadir.ClusterID), []byte(m.ID+"\n"), atomicfile.Options{Mode: 0o600, Anew: true, Sync: true})
	}
	if err != nil {
		return err
	}
	if err := m.refuseCopy(ctx); err != nil {
		return err
	}
	if err := m.DB.AwaitOtherReleases(ctx, m.row(0)); err != nil {
		return err
	}
	if m.file, err = os.OpenFile(filepath.Join(m.Dir, datadir.Lease), os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return fmt.Errorf("opening the lease file: %w", err)
	}
	before, err := lease.Read(m.file)
	if err != nil || (lease.Now()-before.Written).Abs() > lease.StopAfter { // no run waits for it
		before.Number = 0
	}
	if err := m.register(ctx, before.Number); err != nil {
		return err
	}
	m.warnOfOtherKeys(ctx)
	return nil
}

// Close closes the lease file. The lease stays for a restart.
func (m *Member) Close() error {
	if m == nil || m.file == nil {
		return nil
	}
	return m.file.Close()
}

// Errors that end a server.
var (
	ErrShutOut = errors.New("this server was evicted; it can rejoin with a new data directory")
	ErrCopy    = errors.New("another server is running with a copy of this data directory; give each server its own, containing only server.yml, seal.key and the secrets")
)

// endsServer reports whether an error of a heartbeat means that this server must not go on.
func endsServer(err error) bool {
	replaced := errors.Is(err, store.ErrOtherRelease) || errors.Is(err, store.ErrNewerSchema)
	return replaced || errors.Is(err, ErrShutOut) || errors.Is(err, ErrCopy)
}

func (m *Member) place() string { return stage.BootID() + " " + m.Dir }

// refuseCopy fails if a server with this id sends heartbeats from another place.
func (m *Member) refuseCopy(ctx context.Context) error {
	first, err := m.self(ctx)
	if err != nil || first.Place == m.place() || !first.Up() {
		return err
	}
	wait.Sleep(ctx, maxGap)
	second, err := m.self(ctx)
	if err == nil && !second.Seen.Equal(first.Seen) {
		return ErrCopy
	}
	return err
}

// self is this server's row, or the zero value.
func (m *Member) self(ctx context.Context) (model.Server, error) {
	list, err := m.DB.Servers(ctx)
	return ByID(list, m.ID), err
}

// row describes this server with a lease number.
func (m *Member) row(number int64) model.Server {
	return model.Server{ID: m.ID, Name: m.Name, Place: m.place(), Release: m.Release, KeyID: m.Sealer.ID(), Slots: m.config().Slots, Lease: number}
}

// register writes the server's row. It keeps the lease with the number keep if that is still
// valid.
func (m *Member) register(ctx context.Context, keep int64) error {
	asked := lease.Now()
	self := m.row(keep)
	var number int64
	err := m.DB.UpdateUnlocked(ctx, func(tx *store.Tx) (err error) {
		number, err = tx.RegisterServer(ctx, self)
		return err
	})
	if err != nil {
		return fmt.Errorf("registering this server: %w", err)
	}
	if number == 0 {
		return errors.Join(ErrShutOut, m.confirm(0, asked))
	}
	defer m.DB.Notify(Topic)
	return m.confirm(number, asked)
}

func (m *Member) warnOfOtherKeys(ctx context.Context) {
	list, _ := m.DB.Servers(ctx) // the heartbeat reports a database that does not answer
	for _, s := range list {
		if s.Up() && s.KeyID != m.Sealer.ID() {
			m.Log.Warn("Another server has a different encryption key, so the two cannot share enrolled hosts, the relay or secret prompt values; copy seal.key", "server", s.Name)
		}
	}
}

// Run keeps the server in the cluster until ctx ends, or returns why it must end.
func (m *Member) Run(ctx context.Context) error {
	if !m.DB.Shared() {
		<-ctx.Done()
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	work := panics.Group{Log: m.Log}
	defer work.Wait()
	defer cancel()
	work.Loop(ctx, m.exchange) // ends with ctx
	return m.heartbeats(ctx)
}

// Is reports whether an id is that of this server. On SQLite every id is.
func (m *Member) Is(id string) bool { return id == m.ID || !m.DB.Shared() }

// Reload replaces Slots, StateDirs and Projects, and tells the other servers.
func (m *Member) Reload(ctx context.Context, slots int, stateDirs map[string]*osuser.User, projects map[string]bool) error {
	m.mu.Lock()
	m.Slots, m.StateDirs, m.Projects = slots, stateDirs, projects
	m.mu.Unlock()
	m.DB.Notify(valuesTopic)
	defer m.DB.Notify(Topic)
	return m.DB.Update(ctx, func(tx *store.Tx) error { return tx.SetServerSlots(ctx, m.ID, slots) })
}

// config returns a copy of Config, whose fields Reload may change.
func (m *Member) config() Config {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.Config
}
