package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"volant/bootstrap"
	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/cluster"
	"volant/controller/server/model"
	"volant/controller/server/relay"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/status/watch"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/memo"
	"volant/controller/server/storage/secrets"
	"volant/controller/server/storage/store"
	"volant/controller/server/web/api"
	"volant/controller/server/web/docsite"
	"volant/controller/server/web/ui"
	"volant/controller/server/work/core"
	"volant/controller/server/work/dispatch"
	"volant/controller/server/work/live"
	"volant/controller/server/work/notify"
	"volant/controller/server/work/scheduler"
	"volant/internal/filelock"
	"volant/internal/panics"
	"volant/internal/wait"
	"volant/metrics"
)

// Options are what a server is started with.
type Options struct {
	Dir      string // of its data: records/, volant.db and others
	Log      *slog.Logger
	Settings *settings.Settings
	Release  string
	Program  string // volant itself, which runs jobs
	// ProgramRelease is the release of Program. Without it, the plans of earlier releases are not replaced.
	ProgramRelease string
	Environ        []string // of this process
	Name           string   // of the server's runs in the lists of agents
	Agents         bootstrap.Binaries
	// ManualDirs are the directories in which the site of the manual may be.
	ManualDirs []string
	// Now is the clock of requests, maintenance windows and schedules. Only tests set it.
	Now func() time.Time
	// Override applies the command line to settings that were reloaded. If it is nil, Settings do not
	// come from server.yml, and are never reloaded.
	Override func(*settings.Settings)
	// Reload receives when server.yml is to be reloaded at once.
	Reload <-chan os.Signal
}

// Server is an open data directory.
type Server struct {
	Options
	lock         *os.File
	db           *store.DB
	restores     *backup.Detector
	history      *runindex.History
	projects     *projects.Manager
	services     *dispatch.Services
	scheduler    *scheduler.Scheduler
	notifier     *notify.Notifier
	relay        *relay.Relay // nil without a relay
	cluster      *cluster.Member
	live         *live.Watcher
	receiver     *record.Receiver
	access       *auth.Access
	certificates *certificates // nil without TLS
	metrics      *metrics.Server
	metricsCache metricsCache
	secretsCheck secretsCheck
	revisions    memo.Value[[]metrics.Revision]
	updates      updateCounts
	inventories  enrolledFiles
	restricted   atomic.Pointer[[]string] // see noteRestricted
	reloaded     atomic.Pointer[model.ReloadStatus]
	handler      http.Handler
}

// Open opens the data directory, which no other server may use meanwhile.
func Open(ctx context.Context, o Options) (*Server, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	s := &Server{Options: o, metrics: metrics.NewServer(o.Release)}
	var err error
	if o.Settings.TLS.Certificate != "" {
		if s.certificates, err = newCertificates(o.Settings.TLS, o.Log); err != nil {
			return nil, err
		}
	}
	if err := s.openData(ctx); err != nil {
		return nil, err
	}
	records := record.Dir(filepath.Join(o.Dir, datadir.Records))
	jobsChanged := make(chan struct{}, 1)
	s.projects = projects.New(projects.Config{
		Dir: o.Dir, Program: o.Program, DB: s.db, Records: records, Settings: o.Settings, Log: o.Log, Env: o.Environ,
		Changed: func() {
			s.history.Changes.Add()
			wait.Signal(jobsChanged)
		},
		Pushed: func(ctx context.Context, project, branch string, record func(*store.Tx) error) error {
			return s.services.Requests.SubmitPush(model.Unrestricted(ctx), project, branch, record)
		},
	})
	s.history = runindex.NewWithProjects(s.db, records, runindex.Projects{Own: s.projects.HasJob, Removed: s.projects.LacksJob, Facts: s.projects.Facts})
	s.live = live.New(s.history, o.Log)
	s.receiver = record.NewReceiver(records)
	if err := s.noteRestricted(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if s.access, err = auth.New(s.db, o.Log, auth.Options{
		OIDC: o.Settings.OIDC, LDAP: o.Settings.LDAP, URL: o.Settings.URL, BasePath: o.Settings.BasePath(), Proxies: o.Settings.Proxies.Contains, Session: time.Duration(o.Settings.Sessions),
		Policy:     s.policy,
		RefreshKey: secrets.New(o.Dir, o.Settings, o.Environ).In(s.db).RefreshIdentity,
	}); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if err := s.access.CheckIssuer(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.auditPolicy(ctx)
	if err := s.history.LoadFleet(ctx, ""); err != nil { // before joining, since nothing renews the lease yet
		o.Log.Warn("Loading the status of hosts failed", "error", err)
	}
	if err := s.isolate(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if err := s.join(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	address := o.Settings.Address(listening(o.Settings.Listen))
	if s.services, err = dispatch.NewServices(&core.Env{
		Address: address, Dir: o.Dir, Program: o.Program, Version: o.ProgramRelease, DB: s.db, Cluster: s.cluster, History: s.history, Live: s.live, Access: s.access, Settings: o.Settings, Log: o.Log, Projects: s.projects, Now: o.Now,
		PipelineChanged: func(ctx context.Context, tx *store.Tx, before, after *model.Pipeline) error {
			return s.notifier.PipelineChanged(ctx, tx, before, after)
		},
		RemediationStopped: func(ctx context.Context, tx *store.Tx, project, job string, hosts []string, reason string) error {
			return s.notifier.RemediationStopped(ctx, tx, project, job, hosts, reason)
		},
		ConvergenceStopped: func(ctx context.Context, tx *store.Tx, project, job string, hosts []string, reason string) error {
			return s.notifier.ConvergenceStopped(ctx, tx, project, job, hosts, reason)
		},
		Connected: s.connected, AgentServers: s.agentServers, AgentsMoving: s.agentsMoving,
		AlertsRefused: func(ctx context.Context, tx *store.Tx, project, job, why string, hosts []string) error {
			return s.notifier.AlertsRefused(ctx, tx, project, job, why, hosts)
		},
		Converged: func(_, _ string, took time.Duration, isNew bool) { s.metrics.Converged(took, isNew) },
	}); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.scheduler = scheduler.New(scheduler.Config{
		DB: s.db, Log: o.Log, Now: o.Now, CheckClock: s.cluster.CheckClock,
		Jobs: s.services.AllJobs, JobsChanged: jobsChanged,
		Submit: s.services.Queue.SubmitScheduled,
	})
	if s.notifier, err = notify.New(notify.Config{
		DB: s.db, History: s.history, Settings: o.Settings, Address: address, Wants: s.projects.Notify, HasJob: s.projects.HasJob, Secret: s.projects.OwnSecret, Log: o.Log, Now: time.Now,
		Review: s.services.Reviews.Review,
	}); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if err := s.newRelay(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	p, err := ui.New(ui.Options{Reload: s.reloadStatus, Services: s.services, Scheduler: s.scheduler, Relay: s.relay, Notifier: s.notifier, History: s.history, Live: s.live, Access: s.access, Log: o.Log})
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	for _, result := range model.AlertResults { // so that the first alert is an increase
		s.metrics.Alerts(string(result), 0)
	}
	_, _ = s.checkSecrets(ctx) // logs a problem before a job needs a secret
	mux := http.NewServeMux()
	p.Register(mux)
	api.Register(mux, api.Options{Reload: s.reloadStatus, Services: s.services, Scheduler: s.scheduler, Relay: s.relay, Notifier: s.notifier, Access: s.access, History: s.history, Live: s.live, Receiver: s.receiver, Log: o.Log, Release: o.Release, BasePath: o.Settings.BasePath(), CountAlerts: s.metrics.Alerts})
	mux.Handle("GET /manual/", docsite.Handler(o.ManualDirs))
	if docsite.Find(o.ManualDirs) != "" {
		s.metrics.SetRunbook(s.services.Address + docsite.Path + "reference/runbook.html")
	}
	mux.HandleFunc("GET /healthz", s.serveHealth)
	mux.HandleFunc("GET /metrics", s.serveMetrics)
	s.handler = compressed(mounted(o.Settings.BasePath(), s.withMetrics(withSecurityHeaders(s.withRecovery(s.forwarded(refuseVersion1(s.access.Guard(mux))))))))
	return s, nil
}

// listening is an address as text.
type listening string

// Network implements net.Addr.
func (listening) Network() string { return "tcp" }

// String implements net.Addr.
func (l listening) String() string { return string(l) }

// FirstLink returns the path at which the first administrator logs in, and how long it is valid. The path is
// "" if there is an administrator; see auth.FirstLink.
func (s *Server) FirstLink(ctx context.Context) (path string, expires time.Time, err error) {
	return s.access.FirstLink(ctx)
}

// Separates reports whether some project works as another user of the machine.
func (s *Server) Separates() bool { return s.projects.Separates() }

// Close closes the data directory.
func (s *Server) Close() error {
	s.receiver.Close()
	var err error
	if a := s.history.Archive(); a != nil {
		err = a.Close()
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeWithin)
	defer cancel()
	err = errors.Join(err, s.cluster.Close(), s.restores.Close(ctx)) // which closes the database
	// Closing alone keeps the lock while a child process that has yet to exec shares the file.
	return errors.Join(err, filelock.Unlock(s.lock), s.lock.Close())
}

// Limits of requests.
const (
	headerWithin = 10 * time.Second
	bodyWithin   = 2 * time.Minute
	answerWithin = 5 * time.Minute // pages that stay open have no limit
	idleFor      = 2 * time.Minute
	maxHeader    = 64 << 10
	closeWithin  = 5 * time.Second
)

// Serve answers requests and runs all background work until ctx is canceled or a part fails.
// Running jobs outlive it.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	g, ctx := errgroup.WithContext(ctx)
	start := func(run func(context.Context) error) { g.Go(func() error { return run(ctx) }) }
	// restarting is for a loop that has no goroutines of its own. The other parts catch the panics of theirs.
	restarting := func(run func(context.Context) error) func(context.Context) error {
		return func(ctx context.Context) (err error) {
			panics.Restart(ctx, s.Log, func(ctx context.Context) { err = run(ctx) })
			return err
		}
	}
	// Parts that act on runs wait until the records of an earlier server are indexed.
	startIndexed := func(run func(context.Context) error) {
		g.Go(func() error {
			select {
			case <-s.live.Ready():
				return run(ctx)
			case <-ctx.Done():
				return nil
			}
		})
	}
	s.services.Queue.StartLateClock()
	start(func(ctx context.Context) error { return s.serveHTTP(ctx, l) })
	start(s.serveRelay)
	start(s.cluster.Run)
	start(restarting(s.restores.Run))
	start(s.watchSettings)
	start(s.live.Watch)
	start(restarting(s.access.Run))
	start(restarting(s.notifier.Run))
	startIndexed(s.projects.Run)
	startIndexed(s.services.Run)
	startIndexed(restarting(s.scheduler.Run))
	startIndexed(watch.New(watch.Config{DB: s.db, Jobs: s.services.Watch, Budget: s.services.Reconciler.Budget, Changes: &s.history.Changes, Metrics: s.metrics.Watch, Log: s.Log}).Run)
	for _, c := range s.chores() {
		startIndexed(func(ctx context.Context) error { return c.run(ctx, s.Log) })
	}
	return g.Wait()
}

func (s *Server) serveHTTP(ctx context.Context, l net.Listener) error {
	h := &http.Server{
		Handler: s.handler, ReadHeaderTimeout: headerWithin, ReadTimeout: bodyWithin, WriteTimeout: answerWithin, IdleTimeout: idleFor,
		MaxHeaderBytes: maxHeader, BaseContext: func(net.Listener) context.Context { return ctx }, ErrorLog: slog.NewLogLogger(s.Log.Handler(), slog.LevelDebug),
	}
	serve := func() error { return h.Serve(l) }
	if s.certificates != nil {
		h.TLSConfig = s.certificates.config()
		serve = func() error { return h.ServeTLS(redirecting{l}, "", "") }
	}
	served := make(chan error, 1)
	go func() { served <- serve() }() // ends with Shutdown
	select {
	case err := <-served:
		return errors.Join(fmt.Errorf("serving: %w", err), h.Close())
	case <-ctx.Done():
	}
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeWithin)
	defer cancel()
	if h.Shutdown(closing) != nil {
		_ = h.Close() // abort the requests that did not finish in time
	}
	return nil
}

// scheduleDelay is how long the scheduler or the queue has been behind.
func (s *Server) scheduleDelay() time.Duration {
	return max(s.scheduler.Delay(), s.services.Queue.Late())
}
