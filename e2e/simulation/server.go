package simulation

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/dispatch"
	"volant/controller/server/work/live"
)

// NoPID is the ID of simulated processes. It is above the kernel's limit, so that no real process
// can get a signal.
const NoPID = 1 << 30

// ServerConfig has what outlasts a server.
type ServerConfig struct {
	Dir       string
	DB        *store.DB
	Index     *runindex.History
	Settings  *settings.Settings
	Now       func() time.Time
	Connected func() map[string]time.Time
}

// Server has the services of a server. Set Executor.System and Rollouts.Evaluate before Start.
type Server struct {
	*dispatch.Services
	// Crash makes the services stop, and does not wait for that.
	Crash context.CancelFunc

	t    *testing.T
	ctx  context.Context //nolint:containedctx // it ends with the server
	done chan struct{}
}

// NewIndex returns the index of a data directory, after adding the records that it lacks.
func NewIndex(t *testing.T, db *store.DB, dir string) *runindex.History {
	t.Helper()
	index := runindex.New(db, record.Dir(filepath.Join(dir, datadir.Records)))
	stale, err := index.Stale(t.Context())
	Must(t, err)
	for _, id := range stale {
		Must(t, index.Add(t.Context(), id))
	}
	return index
}

// NewServer returns a server that fails the test if it logs an error, which includes a panic.
func NewServer(t *testing.T, c ServerConfig) *Server {
	t.Helper()
	s := &Server{t: t, done: make(chan struct{})}
	s.ctx, s.Crash = context.WithCancel(t.Context())
	log := slog.New(slog.NewTextHandler(errorLog{s}, &slog.HandlerOptions{Level: slog.LevelError}))
	access, err := auth.New(c.DB, log, auth.Options{})
	Must(t, err)

	// Git would otherwise start a maintenance process after each fetch, and copy sample hooks.
	const gitConfig = "[maintenance]\nauto = false\n[init]\ntemplateDir =\n"
	Must(t, os.WriteFile(filepath.Join(c.Dir, ".gitconfig"), []byte(gitConfig), 0o600))
	manager := projects.New(projects.Config{
		Dir: c.Dir, Program: "/bin/false", DB: c.DB, Records: c.Index.Records(), Settings: c.Settings, Log: log,
		Env: []string{"HOME=" + c.Dir, "PATH=" + os.Getenv("PATH")},
	})
	manager.Now = c.Now
	s.Services, err = dispatch.NewServices(&core.Env{
		Dir: c.Dir, Program: "/bin/false", DB: c.DB, Cluster: cluster.New(cluster.Config{DB: c.DB}), History: c.Index, Live: live.New(c.Index, log),
		Access: access, Settings: c.Settings, Log: log, Projects: manager, Now: c.Now, Connected: c.Connected,
	})
	Must(t, err)
	return s
}

// Start runs the services until the server crashes or the test ends.
func (s *Server) Start() {
	go func() {
		defer close(s.done)
		if err := s.Run(s.ctx); err != nil {
			s.t.Error(err)
		}
	}()
}

// Stop crashes the server, and waits for its services.
func (s *Server) Stop() {
	s.Crash()
	<-s.done
}

// Down reports whether the server has crashed.
func (s *Server) Down() bool { return s.ctx.Err() != nil }

type errorLog struct{ *Server }

// Write implements io.Writer.
func (l errorLog) Write(line []byte) (int, error) {
	if !l.Down() {
		l.t.Errorf("expected no error in the log, got %s", line)
	}
	return len(line), nil
}
