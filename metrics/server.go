package metrics

import (
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

// Server is what `volant serve` measures of itself. Its methods are safe for concurrent
// use.
type Server struct {
	registry *prometheus.Registry
	requests *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
	received prometheus.Counter
	alerts   *prometheus.CounterVec
	refused  prometheus.Counter
	runbook  *prometheus.GaugeVec

	converged *prometheus.HistogramVec

	Watch *Watch
}

// NewServer returns the metrics of a server of the given version.
func NewServer(version string) *Server {
	s := &Server{
		registry: prometheus.NewRegistry(),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "volant_server_requests_total", Help: "HTTP requests by kind (page, live, api, report, other) and status.",
		}, []string{"kind", "status"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "volant_server_request_seconds", Help: "Duration of HTTP requests by kind, excluding streams.", Buckets: buckets,
		}, []string{"kind"}),
		received: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "volant_server_records_received_total", Help: "Uploads of run records started by other controllers.",
		}),
		alerts: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "volant_server_alerts_total", Help: "Alerts from Alertmanager by result, counted for each notification and matching job.",
		}, []string{"result"}),
		refused: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "volant_server_alert_webhooks_refused_total", Help: "Notifications from Alertmanager that had a token and got a 4xx status.",
		}),
		runbook: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "volant_server_runbook_info", Help: "Address of the runbook in the server's manual; the value is 1.",
		}, []string{"url"}),
	}
	info := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "volant_server_info", Help: "Version of the server; the value is 1."}, []string{"version"})
	info.WithLabelValues(version).Set(1)
	s.registry.MustRegister(s.requests, s.seconds, s.received, s.alerts, s.refused, s.runbook, info, collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	s.Watch = newWatch(s.registry)
	s.converged = newConvergenceSeconds(s.registry)
	return s
}

// SetRunbook publishes the address to which the alert rules link.
func (s *Server) SetRunbook(url string) { s.runbook.WithLabelValues(url).Set(1) }

// KindLive is of requests that stay open until something changes.
const KindLive = "live"

// Request counts a request that was answered.
func (s *Server) Request(kind string, status int, took time.Duration) {
	s.requests.WithLabelValues(kind, strconv.Itoa(status)).Inc()
	if kind != KindLive {
		s.seconds.WithLabelValues(kind).Observe(took.Seconds())
	}
}

// Received counts a record that begins to come.
func (s *Server) Received() { s.received.Inc() }

// Alerts counts alerts with a result.
func (s *Server) Alerts(result string, n int) { s.alerts.WithLabelValues(result).Add(float64(n)) }

// WebhookRefused counts a notification of Alertmanager that was refused as a whole.
func (s *Server) WebhookRefused() { s.refused.Inc() }

// ServerState is what a server knows when it is asked.
type ServerState struct {
	Runs          map[string]int // on record, by state
	Hosts         map[string]int // by state
	IndexDelay    time.Duration  // how long a record has waited for the index
	ScheduleDelay time.Duration  // how long schedules and the queue of runs have waited to be looked after
	DatabaseBytes int64
	DatabaseDown  bool                 // then the rest is what was known last
	Damaged       bool                 // the database is damaged; then DatabaseDown is set too
	Findings      map[string]int       // hosts with something that needs a look, by state
	Paused        bool                 // no run begins
	Undelivered   int                  // notices of a day
	FailureCounts map[string]int       // of projects and jobs, by kind
	Connected     int                  // agents that call the server
	Servers       map[string]int       // that share the database, by state
	OwnRuns       int                  // that this server owns now
	Expires       map[string]time.Time // what stops working then: a certificate, a token

	SecretsUnreadable bool // stored secrets or the file of a secret

	Held             int            // pairs of a job and a host on which it is held
	Undone, Lockouts map[string]int // hosts of recorded runs, by state

	Pipelines map[string]int // by state

	RemediationStops int // of jobs and hosts
	RejectedHosts    int // the sum of Revision.Rejected in all jobs

	Convergence Convergence
	Queue       Queue
	Updates     Updates

	ReloadFailed    bool // server.yml is not in effect
	RestartRequired bool // it has changes that need a restart

	TokenRefused bool // the scrape has a token, but gets only what needs none

	// What has names of jobs and hosts, nil for who may not know them.
	Jobs      []JobState
	Failures  []Failure
	HeldByJob map[string]int
	Revisions []Revision
	LastSeen  map[string]time.Time // by host; the zero time for one that never answered

	JobPipelines, JobStages, JobGates, JobRemediations map[JobCount]int

	JobConvergence map[string]Convergence
	JobQueues      map[string]Queue
	JobUpdates     map[string]Updates
}

// Revision is a revision of a job with the number of hosts that run it.
type Revision struct {
	Project, Job, ID, Commit, Status string
	Hosts                            int
	// Rejected counts those of Hosts that need another revision and have not departed.
	Rejected int
}

// JobCount has the labels of a count of pipelines, stages or gate results. Only the last has a Gate.
type JobCount struct{ Job, State, Gate string }

// Failure is a current failure. Job is PROJECT/JOB, or "" for the whole project.
type Failure struct{ Project, Job, Kind string }

// JobState is how a job is.
type JobState struct {
	Name  string
	Last  time.Time      // when it last began
	Hosts map[string]int // by state
	// LastState is the state of its last run, "" without one.
	LastState string

	Scheduled bool      // it changes hosts by itself
	Success   time.Time // when it last went through; the zero time is never
	Missed    int       // planned times since then
}

// Write writes everything as Prometheus reads it.
func (s *Server) Write(w io.Writer, now *ServerState) error {
	state := prometheus.NewRegistry()
	gauge := func(name, help string, labels ...string) *prometheus.GaugeVec {
		v := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels)
		state.MustRegister(v)
		return v
	}
	runs := gauge("volant_server_runs", "Recorded runs by state.", "state")
	for is, n := range now.Runs {
		runs.WithLabelValues(is).Set(float64(n))
	}
	hosts := gauge("volant_server_hosts", "Hosts by their worst state in any job: ok, drifted, intended (pending changes), new, failing, silent (unreachable), unknown.", "state")
	for is, n := range now.Hosts {
		hosts.WithLabelValues(is).Set(float64(n))
	}
	gauge("volant_server_index_delay_seconds", "How long the record of a finished run has been waiting to be indexed; 0 if none is waiting.").WithLabelValues().Set(now.IndexDelay.Seconds())
	gauge("volant_server_schedule_delay_seconds", "How long the processing of schedules and queued runs is overdue; 0 if it is on time.").WithLabelValues().Set(now.ScheduleDelay.Seconds())
	findings := gauge("volant_server_finding_hosts", "Hosts with a finding that needs attention, by state, excluding silenced findings.", "state")
	for is, n := range now.Findings {
		findings.WithLabelValues(is).Set(float64(n))
	}
	paused := 0.0
	if now.Paused {
		paused = 1
	}
	gauge("volant_server_paused", "Whether an administrator has paused all runs: 1 or 0.").WithLabelValues().Set(paused)
	gauge("volant_server_notices_undelivered", "Notifications from the last day whose delivery is not confirmed.").WithLabelValues().Set(float64(now.Undelivered))
	up := 1.0
	if now.DatabaseDown {
		up = 0
	}
	gauge("volant_server_database_up", "Whether the database responds: 1 or 0.").WithLabelValues().Set(up)
	damaged := gauge("volant_server_database_damaged", "Whether the database is damaged: 1 or 0. A damaged database also counts as down.").WithLabelValues()
	if now.Damaged {
		damaged.Set(1)
	}
	readable := gauge("volant_server_credentials_readable", "Whether the stored credentials and those in files can be read: 1 or 0.").WithLabelValues()
	if !now.SecretsUnreadable {
		readable.Set(1)
	}
	reloaded := gauge("volant_server_config_last_reload_successful", "Whether the last reload of server.yml succeeded: 1 or 0.").WithLabelValues()
	if !now.ReloadFailed {
		reloaded.Set(1)
	}
	restart := gauge("volant_server_config_restart_required", "Whether server.yml has changes that require a restart: 1 or 0.").WithLabelValues()
	if now.RestartRequired {
		restart.Set(1)
	}
	refused := gauge("volant_server_scrape_token_refused", "Whether the token of this scrape was refused, so that job and host series are missing: 1 or 0.").WithLabelValues()
	if now.TokenRefused {
		refused.Set(1)
	}
	gauge("volant_server_database_bytes", "Size of the database.").WithLabelValues().Set(float64(now.DatabaseBytes))
	gauge("volant_server_agents_connected", "Outbound agents that are connected to the server.").WithLabelValues().Set(float64(now.Connected))
	servers := gauge("volant_server_servers", "Servers that share the database, by state.", "state")
	for is, n := range now.Servers {
		servers.WithLabelValues(is).Set(float64(n))
	}
	gauge("volant_server_owned_runs", "Runs that this server currently owns.").WithLabelValues().Set(float64(now.OwnRuns))
	expires := gauge("volant_server_expires_timestamp_seconds", "Expiration time of a certificate or token.", "what")
	for what, at := range now.Expires {
		expires.WithLabelValues(label(what)).Set(seconds(at))
	}
	failures := gauge("volant_server_failures", "Current failures of projects and jobs, by kind.", "kind")
	for kind, n := range now.FailureCounts {
		failures.WithLabelValues(kind).Set(float64(n))
	}
	failure := gauge("volant_server_failure_info", "1 for each current failure of a project or job.", "project", "volant_job", "kind")
	for _, f := range now.Failures {
		failure.WithLabelValues(label(f.Project), label(f.Job), f.Kind).Set(1)
	}
	// Prometheus renames a scraped label "job" to "exported_job", so queries use "volant_job".
	jobGauge := func(name, help string, labels ...string) func(job string, values ...string) prometheus.Gauge {
		v := gauge(name, help, append([]string{"job", "volant_job"}, labels...)...)
		return func(job string, values ...string) prometheus.Gauge {
			return v.WithLabelValues(append([]string{label(job), label(job)}, values...)...)
		}
	}
	last := jobGauge("volant_server_job_last_run_timestamp_seconds", "Start time of a job's last run.")
	success := jobGauge("volant_server_job_last_success_timestamp_seconds", "Time of a scheduled job's last successful run, excluding check mode; 0 if there is none.")
	missed := jobGauge("volant_server_job_missed_times", "Scheduled times of a job since its last successful run, up to 10.")
	lastState := jobGauge("volant_server_job_last_run_state", "1 for the state of the last run of a job, such as ok, failed or no hosts.", "state")
	jobHosts := jobGauge("volant_server_job_hosts", "Hosts of a job by their status in its last run.", "state")
	for _, j := range now.Jobs {
		if !j.Last.IsZero() {
			last(j.Name).Set(seconds(j.Last))
		}
		if j.LastState != "" {
			lastState(j.Name, label(j.LastState)).Set(1)
		}
		if j.Scheduled {
			at := 0.0
			if !j.Success.IsZero() {
				at = seconds(j.Success)
			}
			success(j.Name).Set(at)
			missed(j.Name).Set(float64(j.Missed))
		}
		for is, n := range j.Hosts {
			jobHosts(j.Name, is).Set(float64(n))
		}
	}
	gauge("volant_server_held_hosts", "Hosts on which a job is held after an undo, a lockout or a failed gate, counted for each job.").WithLabelValues().Set(float64(now.Held))
	held := jobGauge("volant_server_job_held_hosts", "Hosts on which a job is held after an undo, a lockout or a failed gate.")
	for job, n := range now.HeldByJob {
		held(job).Set(float64(n))
	}
	undone := gauge("volant_server_undo_hosts", "Hosts of recorded undos by result, excluding previews.", "state")
	for _, is := range []string{"undone", "partly_undone", "conflict", "left_alone", "departed", "not_undoable", "failed"} {
		undone.WithLabelValues(is).Set(float64(now.Undone[is]))
	}
	lockouts := gauge("volant_server_lockout_hosts", "Hosts of recorded runs whose lockout timer was left armed, was not confirmed, or reverted a run or its access.", "state")
	for _, is := range []string{"armed", "unconfirmed", "reverted", "access_restored"} {
		lockouts.WithLabelValues(is).Set(float64(now.Lockouts[is]))
	}
	pipelines := gauge("volant_server_pipelines", "Stored rollouts, steps and slices by state.", "state")
	for is, n := range now.Pipelines {
		pipelines.WithLabelValues(label(is)).Set(float64(n))
	}
	jobPipelines := jobGauge("volant_server_job_pipelines", "Stored pipelines of a job by state.", "state")
	for k, n := range now.JobPipelines {
		jobPipelines(k.Job, label(k.State)).Add(float64(n))
	}
	stages := jobGauge("volant_server_job_pipeline_stages", "Stages of a job's latest pipeline by state.", "state")
	for k, n := range now.JobStages {
		stages(k.Job, label(k.State)).Add(float64(n))
	}
	gates := jobGauge("volant_server_job_gate_verdicts", "Waves of a job's latest rollout by the verdict of a gate.", "gate", "verdict")
	for k, n := range now.JobGates {
		gates(k.Job, label(k.Gate), label(k.State)).Add(float64(n))
	}
	gauge("volant_server_remediation_stops", "Jobs and hosts whose automatic remediation is stopped until a user resumes it.").WithLabelValues().Set(float64(now.RemediationStops))
	remediations := jobGauge("volant_server_job_remediation_hosts", "Hosts of a job by the state of automatic remediation: waiting, requested, suspended, stopped. A stop of the job counts as one.", "state")
	for k, n := range now.JobRemediations {
		remediations(k.Job, k.State).Set(float64(n))
	}
	revisions := jobGauge("volant_server_job_revision_hosts", "Hosts of a job by the revision that was last applied to them.", "revision", "commit", "status")
	rejected := jobGauge("volant_server_job_rejected_revision_hosts", "Hosts of a job that run a rejected revision, without departed ones.")
	gauge("volant_server_rejected_revision_hosts", "Hosts that run a rejected revision, once for each job, without departed ones.").WithLabelValues().Set(float64(now.RejectedHosts))
	for _, r := range now.Revisions {
		rejected(r.Project + "/" + r.Job).Add(float64(r.Rejected))
		revisions(r.Project+"/"+r.Job, r.ID, r.Commit, r.Status).Set(float64(r.Hosts))
	}
	addConvergence(state, now)
	addQueue(state, now)
	addUpdates(state, now)
	families, err := prometheus.Gatherers{s.registry, state}.Gather()
	if err != nil {
		return err
	}
	if len(now.LastSeen) > 0 {
		families = append(families, lastSeenFamily(now.LastSeen))
		slices.SortFunc(families, func(a, b *dto.MetricFamily) int { return strings.Compare(a.GetName(), b.GetName()) })
	}
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(w, f); err != nil {
			return err
		}
	}
	return nil
}

// lastSeenFamily returns a series for each host. It bypasses the registry, whose checks would take
// most of a second for 100,000 hosts.
func lastSeenFamily(byHost map[string]time.Time) *dto.MetricFamily {
	byLabel := make(map[string]float64, len(byHost))
	for host, at := range byHost {
		value := 0.0
		if !at.IsZero() {
			value = seconds(at)
		}
		byLabel[label(host)] = value
	}

	family := &dto.MetricFamily{
		Name: new("volant_server_host_last_seen_timestamp_seconds"), Type: dto.MetricType_GAUGE.Enum(),
		Help: new("Time at which a host last responded in a run; 0 if it never has."),
	}
	labelName := new("host")
	for _, host := range slices.Sorted(maps.Keys(byLabel)) {
		family.Metric = append(family.Metric, &dto.Metric{
			Label: []*dto.LabelPair{{Name: labelName, Value: new(host)}}, Gauge: &dto.Gauge{Value: new(byLabel[host])},
		})
	}
	return family
}

// ServerType is the Content-Type of what Write writes.
const ServerType = "text/plain; version=0.0.4; charset=utf-8"
