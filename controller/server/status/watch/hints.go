// Package watch runs a listener for each watched job, and turns the hints of its hosts into
// rate-limited checks. docs/adr/0020-watching.md has the reasons.
//
// A hint stands until a run registers the host's resources again, so nothing about hints is stored:
// a server that takes over a job learns them from its own listener.
//
// One loop of [Service] owns the state. [JobService] builds the listeners with package executor.
// Package reconcile requests the checks, and repairs the drift that they find. Such a check starts
// after all other requests, and none waits for it (see queue.Yields).
package watch

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/budget"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/internal/panics"
	"volant/internal/wait"
	"volant/metrics"
)

// Name identifies a job.
type Name struct{ Project, Job string }

// String returns PROJECT/JOB.
func (n Name) String() string { return n.Project + "/" + n.Job }

// Version is what a listener depends on.
type Version struct {
	Access  string // how the job reaches its hosts
	Content string // the files of its project, and its enrolled hosts
}

// Jobs is what the service needs of jobs and requests.
type Jobs interface {
	// WatchedHere returns the watched jobs that this server is to listen for, each with Version.Access.
	WatchedHere(ctx context.Context) (map[Name]string, error)
	// WatchedContent returns Version.Content.
	WatchedContent(ctx context.Context, project, job string) (string, error)
	// Listen runs the listener of a job until ctx ends or talk returns, and says why it has ended.
	Listen(ctx context.Context, project, job string, talk func(requests io.Writer, lines io.Reader) error) error
	// SubmitCheck requests a check of the first host and of those others that can share it, and
	// returns them. It returns none while another check comes first. If the check is refused, the
	// error is a model.UserError.
	SubmitCheck(ctx context.Context, project, job string, hosts []string) (request int64, taken []string, err error)
	// HostsOfRun returns the hosts that a running request may be changing, or nil for all.
	HostsOfRun(q *model.Request) map[string]bool
}

// Config holds the dependencies of a Service.
type Config struct {
	DB      *store.DB
	Jobs    Jobs
	Changes *runindex.Counter // of requests, projects and statuses
	Budget  *budget.Budget    // which Jobs.SubmitCheck spends
	Metrics *metrics.Watch
	Log     *slog.Logger
}

// Service is the server's side of watching.
type Service struct {
	Config
	wakeups chan struct{}
	work    panics.Group

	// Only the goroutine of Run uses these.
	jobs   map[Name]*job
	stored time.Time
}

// New returns a Service, which starts nothing until Run is called.
func New(c Config) *Service {
	return &Service{Config: c, work: panics.Group{Log: c.Log}, wakeups: make(chan struct{}, 1), jobs: map[Name]*job{}}
}

func (s *Service) wake() {
	wait.Signal(s.wakeups)
}

// The least and the greatest time between two passes.
const (
	minInterval = 100 * time.Millisecond
	maxInterval = time.Second
)

// intervalPerHost lengthens the time between two passes for each active host, up to maxInterval.
const intervalPerHost = 10 * time.Microsecond

// interval returns the least time until the next pass.
func (s *Service) interval() time.Duration {
	active := 0
	for _, j := range s.jobs {
		active += len(j.active)
	}
	return min(max(minInterval, time.Duration(active)*intervalPerHost), maxInterval)
}

// Run listens until ctx is canceled, and then ends the listeners.
func (s *Service) Run(ctx context.Context) error {
	defer s.work.Wait()
	for failed := false; ; {
		_, changed := s.Changes.Value()
		err := panics.Catch(func() error { return s.pass(ctx, time.Now()) })
		if err != nil && !failed && ctx.Err() == nil && !errors.Is(err, store.ErrUnavailable) { // the heartbeat logs an outage
			s.Log.Error("Processing the hints of watched jobs failed", "error", err)
		}
		failed = err != nil
		rested := time.After(s.interval())
		select {
		case <-s.wakeups:
		case <-changed:
		case <-time.After(maxInterval):
		case <-ctx.Done():
			return nil
		}
		<-rested
	}
}

func (s *Service) pass(ctx context.Context, now time.Time) error {
	if err := s.assign(ctx); err != nil || len(s.jobs) == 0 {
		s.Metrics.SetHosts(0, 0)
		return err
	}
	all, err := s.DB.OpenRequests(ctx) // before the lines are taken, so that they are no older than the end of a run
	if err != nil {
		return err
	}
	open := map[Name][]*model.Request{}
	for _, q := range all {
		open[Name{q.Project, q.Job}] = append(open[Name{q.Project, q.Job}], q)
	}
	for _, j := range slices.SortedFunc(maps.Values(s.jobs), func(a, b *job) int { return a.lastCheck.Compare(b.lastCheck) }) {
		failed := s.follow(ctx, j, open[j.Name], now)
		if failed == nil {
			s.supervise(ctx, j, now)
			failed = s.check(ctx, j, open[j.Name], now)
		}
		err = errors.Join(err, failed)
	}
	if now.Sub(s.stored) < storeEvery {
		return err
	}
	s.stored = now
	return errors.Join(err, s.shareLostAgents(ctx, now), s.storeStatuses(ctx, now))
}

// assign adds the jobs that are this server's now, and stops the listeners of others.
func (s *Service) assign(ctx context.Context) error {
	here, err := s.Jobs.WatchedHere(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(s.jobs, func(name Name, j *job) bool {
		_, stays := here[name]
		if !stays && j.listener != nil {
			j.listener.stop()
		}
		return !stays
	})
	for name, access := range here {
		if s.jobs[name] == nil {
			j, err := s.newJob(ctx, name)
			if err != nil {
				return err
			}
			s.jobs[name] = j
		}
		if j := s.jobs[name]; j.version.Access != access {
			j.version.Access, j.restart, j.refreshed = access, time.Time{}, time.Time{}
		}
	}
	return nil
}
