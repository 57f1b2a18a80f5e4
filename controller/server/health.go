package server

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/damage"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/scheduler"
	"volant/metrics"
)

// healthTimeout is the timeout of the database check.
const healthTimeout = 5 * time.Second

// serveHealth serves the health check. It reveals nothing about runs and hosts.
func (s *Server) serveHealth(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), healthTimeout)
	defer cancel()
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if err := s.damage(ctx); err != nil {
		status, message := damage.Explain(err)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, message+"\n") // the client disconnected
		return
	}
	if _, err := s.db.Used(ctx); err != nil {
		if _, down := s.db.Down(); !down && r.Context().Err() == nil { // a known outage is already logged, and a canceled request is no outage
			s.Log.Error("The database is unavailable", "error", err)
		}
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(w, "The database is unavailable. See the server log for details.\n") // the client disconnected
		return
	}
	message := "ok"
	switch sealed, files := s.checkSecrets(ctx); {
	case sealed != nil:
		w.WriteHeader(http.StatusServiceUnavailable)
		message = "Secrets cannot be read. See the server log for details."
	case files != nil: // only its jobs fail, so a load balancer must keep the server
		message = "The file of a secret cannot be read. See the server log for details."
	}
	_, _ = io.WriteString(w, message+"\n") // as above
}

// secretsCheck caches the last check of the secrets, because requests without a login cause it.
type secretsCheck struct {
	mu            sync.Mutex
	until         time.Time
	sealed, files error
	logged        string
}

// secretsTTL is how long a check of the secrets is cached.
const secretsTTL = time.Second

// checkSecrets returns the errors of reading the sealed secrets and the files of secrets, and logs
// each new problem.
func (s *Server) checkSecrets(ctx context.Context) (sealed, files error) {
	c := &s.secretsCheck
	c.mu.Lock()
	defer c.mu.Unlock()
	// An outage of the database is reported as such.
	if _, down := s.db.Down(); down || time.Now().Before(c.until) {
		return c.sealed, c.files
	}

	sealed, files = s.projects.CheckSecrets(ctx)
	if ctx.Err() != nil { // a request that was canceled has shown nothing
		return c.sealed, c.files
	}

	problem := ""
	if err := errors.Join(sealed, files); err != nil {
		problem = err.Error()
	}
	if problem != "" && problem != c.logged {
		s.Log.Error("Secrets are unavailable to jobs", "error", problem)
	}
	c.sealed, c.files, c.logged = sealed, files, problem
	c.until = time.Now().Add(secretsTTL)
	return sealed, files
}

// damage returns the error that showed the database to be damaged, and logs it once.
func (s *Server) damage(ctx context.Context) error {
	err := s.db.Damage(ctx)
	if logged := s.metricsCache.damaged.Swap(err != nil); err != nil && !logged {
		_, message := damage.Explain(err)
		s.Log.Error("The database is damaged", "error", err, "remedy", message)
	}
	return err
}

// metricsCache caches the last public metrics. /metrics needs no login, so frequent requests must be cheap.
type metricsCache struct {
	mu    sync.Mutex
	until time.Time
	state metrics.ServerState

	damaged atomic.Bool // the damage of the database is logged
}

// metricsTTL is how long the metrics are cached.
const metricsTTL = 5 * time.Second

// serveMetrics serves the Prometheus metrics. Only authenticated callers get the names of jobs and hosts.
func (s *Server) serveMetrics(w http.ResponseWriter, r *http.Request) {
	state, err := s.state(model.Unrestricted(r.Context()))
	if err == nil && auth.From(r.Context()) != nil {
		err = s.named(r.Context(), &state)
	}
	fault := store.FaultOf(cmp.Or(s.damage(r.Context()), err))
	damaged := fault == store.Damaged || fault == store.PostgresDamaged
	if _, down := s.db.Down(); down || damaged || errors.Is(err, store.ErrUnavailable) { // the alert needs an answer
		s.metricsCache.mu.Lock()
		state, err = s.metricsCache.state, nil
		s.metricsCache.mu.Unlock()
		state.Damaged = damaged
		state.DatabaseDown, state.IndexDelay, state.ScheduleDelay = true, s.live.Delay(time.Now()), s.scheduleDelay()
	}
	state.SecretsUnreadable = errors.Join(s.checkSecrets(r.Context())) != nil
	state.TokenRefused = auth.HasToken(r) && auth.From(r.Context()) == nil && !state.DatabaseDown
	if s.relay != nil {
		state.Connected = s.relay.Count()
	}
	reload := s.reloadStatus()
	state.ReloadFailed, state.RestartRequired = reload.Error != "", reload.Restart != ""
	var body bytes.Buffer
	if err == nil {
		err = s.metrics.Write(&body, &state)
	}
	if err != nil {
		s.Log.Error("Collecting metrics failed", "error", err)
		http.Error(w, "Collecting metrics failed. See the server log for details.", http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", metrics.ServerType)
	_, _ = w.Write(body.Bytes()) // the client disconnected
}

// tokenExpiryWarning is how long before its expiry a token appears in the metrics.
const tokenExpiryWarning = 30 * 24 * time.Hour

// state returns the public metrics.
func (s *Server) state(ctx context.Context) (metrics.ServerState, error) {
	s.metricsCache.mu.Lock()
	defer s.metricsCache.mu.Unlock()
	now := time.Now()
	if now.Before(s.metricsCache.until) {
		return s.metricsCache.state, nil
	}
	runs, err := s.db.RunCounts(ctx)
	fleet, ferr := s.history.Fleet(ctx, "")
	tokens, terr := s.db.ExpiringTokens(ctx, tokenExpiryWarning)
	paused, perr := s.db.Pause(ctx)
	undelivered, nerr := s.notifier.Undelivered(ctx)
	servers, ownRuns, serr := s.serversByState(ctx)
	failures, flerr := s.projects.Failures(ctx)
	holds, herr := s.db.Holds(ctx, "", "")
	undone, uerr := s.db.ReversalCounts(ctx, false)
	lockouts, lerr := s.db.ReversalCounts(ctx, true)
	pipelines, plerr := s.db.PipelineCounts(ctx)
	_, stops, rerr := s.remediationCounts(ctx)
	queued, _, qerr := s.queueMetrics(ctx)
	rejected, rejectedErr := s.rejectedHosts(ctx)
	updated, _, updatesErr := s.updateMetrics(ctx)
	if err = errors.Join(err, updatesErr, rejectedErr, qerr, rerr, plerr, herr, uerr, lerr, flerr, ferr, terr, perr, nerr, serr); err != nil {
		return metrics.ServerState{}, err
	}
	s.metricsCache.state = metrics.ServerState{
		Runs: runs, Hosts: fleet.ByState(), IndexDelay: s.live.Delay(now), ScheduleDelay: s.scheduleDelay(), DatabaseBytes: s.db.Size(ctx), Expires: map[string]time.Time{},
		Findings: fleet.Open(), Paused: paused != nil, Undelivered: undelivered, Servers: servers, OwnRuns: ownRuns,
		Undone: undone, Lockouts: lockouts, Pipelines: map[string]int{}, RemediationStops: stops, RejectedHosts: rejected,
		Convergence: convergenceMetrics(fleet.Convergences(), now), Queue: queued, Updates: updated,
	}
	for _, state := range model.PipelineStates {
		s.metricsCache.state.Pipelines[string(state)] = 0
	}
	for _, c := range pipelines {
		s.metricsCache.state.Pipelines[string(c.State)] += c.Count
	}
	for _, h := range holds {
		s.metricsCache.state.Held += len(h.Hosts)
	}
	s.metricsCache.state.FailureCounts = map[string]int{}
	for _, kind := range model.FailureKinds {
		s.metricsCache.state.FailureCounts[string(kind)] = 0
	}
	for _, f := range failures {
		s.metricsCache.state.FailureCounts[string(f.Kind)]++
	}
	if s.certificates != nil {
		s.metricsCache.state.Expires["certificate"] = s.certificates.expires()
	}
	if len(tokens) > 0 {
		s.metricsCache.state.Expires["token"] = tokens[0].Expires
	}
	s.metricsCache.until = now.Add(metricsTTL)
	return s.metricsCache.state, nil
}

// named adds the metrics that contain names.
func (s *Server) named(ctx context.Context, state *metrics.ServerState) error {
	tokens, err := s.db.ExpiringTokens(ctx, tokenExpiryWarning)
	if err != nil {
		return err
	}
	state.Expires = maps.Clone(state.Expires)
	p := model.PermissionsFrom(ctx)
	if p.SeesAll() {
		delete(state.Expires, "token")
	} else { // the name of a token may name a project
		tokens = slices.DeleteFunc(tokens, func(t model.Token) bool { return t.User != auth.From(ctx).Name })
	}
	for _, t := range tokens {
		state.Expires["token "+t.Name+" of "+t.User] = t.Expires
	}
	fleet, err := s.history.Fleet(ctx, "")
	if err != nil {
		return err
	}
	state.JobConvergence = jobConvergenceMetrics(fleet.Convergences(), time.Now())
	successes, err := s.scheduler.Successes(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(successes, func(job string, _ scheduler.Success) bool { return !p.MayOn(model.RightView, model.Owner(job)) })
	latest, err := s.history.Index.LatestRuns(ctx)
	if err != nil {
		return err
	}
	jobs := map[string]metrics.JobState{}
	for _, j := range fleet.Jobs {
		jobs[j.Name] = metrics.JobState{Last: j.At, Hosts: j.Counts.ByState()}
	}
	for name, run := range latest {
		jobs[name] = metrics.JobState{Last: run.Started, LastState: string(run.State), Hosts: jobs[name].Hosts}
	}
	for name, j := range jobs {
		is, scheduled := successes[name]
		delete(successes, name)
		j.Name, j.Scheduled, j.Success, j.Missed = name, scheduled, is.Last, is.Missed
		state.Jobs = append(state.Jobs, j)
	}
	for name, is := range successes { // which have not run
		state.Jobs = append(state.Jobs, metrics.JobState{Name: name, Scheduled: true, Success: is.Last, Missed: is.Missed})
	}
	failures, err := s.projects.Failures(ctx)
	if err != nil {
		return err
	}
	for _, f := range failures {
		if f.Job != "" {
			f.Job = f.Project + "/" + f.Job
		}
		state.Failures = append(state.Failures, metrics.Failure{Project: f.Project, Job: f.Job, Kind: string(f.Kind)})
	}
	holds, err := s.db.Holds(ctx, "", "")
	if err != nil {
		return err
	}
	state.HeldByJob = map[string]int{}
	for _, h := range holds {
		state.HeldByJob[h.FullName()] += len(h.Hosts)
	}
	if state.JobRemediations, _, err = s.remediationCounts(ctx); err != nil {
		return err
	}
	if state.Revisions, err = s.revisionMetrics(ctx); err != nil {
		return err
	}
	if _, state.JobQueues, err = s.queueMetrics(ctx); err != nil {
		return err
	}
	if _, state.JobUpdates, err = s.updateMetrics(ctx); err != nil {
		return err
	}
	state.LastSeen, err = s.db.HostsLastSeen(ctx)
	return errors.Join(err, s.addJobPipelines(ctx, state))
}
