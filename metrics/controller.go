// Package metrics holds what Volant measures of itself, in Prometheus' form.
// Each process has one Controller, which other packages get passed and whose methods
// they call. Nothing here is global.
//
// docs/reference/metrics.md lists every name; a test compares it with this package.
package metrics

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// buckets reach from a native sub-task to a long upgrade: 50 µs to 10 min.
var buckets = []float64{
	0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5,
	1, 2.5, 5, 10, 30, 60, 120, 300, 600,
}

// Controller is what one controller process measures. Its methods are safe for
// concurrent use; a nil Controller measures nothing.
type Controller struct {
	registry *prometheus.Registry

	runStart, runEnd, runDuration prometheus.Gauge
	runExit, runSuccess           prometheus.Gauge
	runChanged                    prometheus.Gauge
	lastSuccess                   *prometheus.GaugeVec // has a value after a success only
	plays                         prometheus.Gauge
	hosts                         *prometheus.GaugeVec
	hostTasks                     *prometheus.GaugeVec
	tasks                         *prometheus.GaugeVec
	taskSeconds                   *prometheus.HistogramVec
	phase                         *prometheus.HistogramVec
	subtasks                      *prometheus.GaugeVec
	subtaskSeconds                *prometheus.HistogramVec
	actionSubtasks, actionTrips   *prometheus.GaugeVec
	actionStaged                  *prometheus.GaugeVec
	connects                      *prometheus.GaugeVec
	readAhead                     *prometheus.GaugeVec
	connectSeconds                *prometheus.HistogramVec
	roundTrip                     prometheus.Histogram
	reconnects                    prometheus.Gauge
	links, slots                  prometheus.Gauge
	unionBytes, unionFiles        *prometheus.GaugeVec
	stagedBytes                   *prometheus.GaugeVec
	dropped                       *prometheus.GaugeVec
	skew                          prometheus.Histogram
	bufferMissing                 prometheus.Gauge
	undo                          changeMetrics
}

// NewController returns the metrics of a controller of the given version.
func NewController(version string, protocol int) *Controller {
	c := &Controller{registry: prometheus.NewRegistry()}
	gauge := func(name, help string, labels ...string) *prometheus.GaugeVec {
		v := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels)
		c.registry.MustRegister(v)
		return v
	}
	histogram := func(name, help string, labels ...string) *prometheus.HistogramVec {
		v := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}, labels)
		c.registry.MustRegister(v)
		return v
	}
	// node_exporter refuses files that explain one name differently: a help text
	// stays as it was released.
	c.runStart = gauge("volant_run_start_timestamp_seconds", "When the run began.").WithLabelValues()
	c.runEnd = gauge("volant_run_end_timestamp_seconds", "When the run ended.").WithLabelValues()
	c.runDuration = gauge("volant_run_duration_seconds", "Wall time of the run.").WithLabelValues()
	c.runExit = gauge("volant_run_exit_code", "Exit code of the run.").WithLabelValues()
	c.runSuccess = gauge("volant_run_success", "Whether the run ended with exit code 0: 1 or 0.").WithLabelValues()
	c.lastSuccess = gauge(lastSuccess, "When a run last ended with exit code 0.")
	c.runChanged = gauge("volant_run_changed_tasks", "Tasks that changed something on a host, counted for each host.").WithLabelValues()
	c.plays = gauge("volant_run_plays", "Plays started, batches of serial counted each.").WithLabelValues()
	c.hostTasks = gauge("volant_host_tasks", "Tasks of a host by how they ended, as the recap counts them; only where metrics_hosts is set.", "host", "status")
	c.hosts = gauge("volant_run_hosts", "Hosts of the run by how they ended: ok, changed, failed, unreachable.", "status")
	c.tasks = gauge("volant_run_tasks", "Tasks done on a host, by action and how they ended: ok, changed, failed, skipped, unreachable.", "action", "status")
	c.taskSeconds = histogram("volant_task_duration_seconds", "Time of a task on one host, its waits included.", "action")
	c.phase = histogram("volant_task_phase_seconds", "Where the time of a task on one host went: queue, render, wire, host, barrier.", "phase")
	c.subtasks = gauge("volant_run_subtasks", "Module runs on hosts, by module, path (native, python, raw, local) and outcome.", "module", "path", "outcome")
	c.subtaskSeconds = histogram("volant_subtask_seconds", "Time of a module run: on the host (work) and on the way (wire).", "path", "phase")
	c.actionSubtasks = gauge("volant_run_action_subtasks", "Module runs on hosts, by the action that asked for them.", "action")
	c.actionTrips = gauge("volant_run_action_round_trips", "Times one side of a link waited for the other, by action: for a result, for files, for what became of a sub-task after a lost link.", "action")
	c.actionStaged = gauge("volant_run_action_staged_bytes", "Bytes of files moved, by action: to hosts (sent), from hosts (received).", "action", "what")
	c.readAhead = gauge("volant_run_read_ahead", "Module runs that were read before their task came, by outcome: used in its place, or dropped.", "outcome")
	c.readAhead.WithLabelValues("used") // a run that reads nothing ahead reports 0
	c.connects = gauge("volant_run_connects", "Links made, by way (call: a live agent dialled; bootstrap: installed or started over SSH; local) and outcome.", "way", "outcome")
	c.connectSeconds = histogram("volant_connect_seconds", "Time to make a link.", "way")
	c.roundTrip = histogram("volant_round_trip_seconds", "Round-trip time of links.").WithLabelValues().(prometheus.Histogram)
	c.reconnects = gauge("volant_run_reconnects", "Links lost and made again during a run.").WithLabelValues()
	c.links = gauge("volant_links", "Links that are up.").WithLabelValues()
	c.slots = gauge("volant_slots", "Slots that are open on all links.").WithLabelValues()
	c.unionBytes = gauge("volant_run_union_bytes", "Bytes of module code per link: sent, or spared because the host had them.", "what")
	c.unionFiles = gauge("volant_run_union_files", "Files of module code per link: sent, or spared because the host had them.", "what")
	c.stagedBytes = gauge("volant_run_staged_bytes", "Bytes of files moved for tasks: to hosts (sent), not needed there (spared), from hosts (received).", "what")
	c.dropped = gauge("volant_run_dropped", "Things thrown away because a bound was reached, by what.", "what")
	c.skew = histogram("volant_clock_skew_seconds", "Absolute difference between a host's clock and the controller's.").WithLabelValues().(prometheus.Histogram)
	c.bufferMissing = gauge("volant_udp_buffer_missing_bytes", "Bytes of UDP receive buffer that the kernel refused.").WithLabelValues()
	c.undo.register(gauge)
	info := gauge("volant_build_info", "Version and protocol of this binary; the value is 1.", "version", "protocol")
	info.WithLabelValues(version, fmt.Sprint(protocol)).Set(1)
	return c
}

// PlayStarted counts a play or a batch of one.
func (c *Controller) PlayStarted() {
	if c != nil {
		c.plays.Inc()
	}
}

// TaskDone counts a task done on a host.
func (c *Controller) TaskDone(action, status string, took time.Duration) {
	if c != nil {
		c.tasks.WithLabelValues(label(action), status).Inc()
		c.taskSeconds.WithLabelValues(label(action)).Observe(took.Seconds())
	}
}

// TaskPhase notes a part of a task's time; phase is one of queue, render,
// union, connect, wire, host, barrier.
func (c *Controller) TaskPhase(phase string, took time.Duration) {
	if c != nil && took > 0 {
		c.phase.WithLabelValues(phase).Observe(took.Seconds())
	}
}

// SubTask counts a module run on a host. Its path is native, python, raw or
// local; the reason of a hand-back is not a label.
func (c *Controller) SubTask(module, path, outcome string, wire, work time.Duration) {
	if c == nil {
		return
	}
	c.subtasks.WithLabelValues(label(module), path, outcome).Inc()
	c.subtaskSeconds.WithLabelValues(path, "wire").Observe(wire.Seconds())
	c.subtaskSeconds.WithLabelValues(path, "work").Observe(work.Seconds())
}

// ActionDid counts a module run for the action that asked for it: its round
// trips and the bytes of files sent and received.
func (c *Controller) ActionDid(action string, trips int, sent, received int64) {
	if c == nil {
		return
	}
	action = label(action)
	c.actionSubtasks.WithLabelValues(action).Inc()
	c.actionTrips.WithLabelValues(action).Add(float64(trips))
	if sent > 0 {
		c.actionStaged.WithLabelValues(action, "sent").Add(float64(sent))
	}
	if received > 0 {
		c.actionStaged.WithLabelValues(action, "received").Add(float64(received))
	}
}

// ReadAhead counts answers that were read ahead; outcome is used or dropped.
func (c *Controller) ReadAhead(outcome string, n int) {
	if c != nil {
		c.readAhead.WithLabelValues(outcome).Add(float64(n))
	}
}

// Connected counts an attempt to make a link.
func (c *Controller) Connected(way, outcome string, took time.Duration) {
	if c == nil {
		return
	}
	c.connects.WithLabelValues(way, outcome).Inc()
	if outcome == "ok" {
		c.connectSeconds.WithLabelValues(way).Observe(took.Seconds())
	}
}

// RoundTrip notes a measured round-trip time.
func (c *Controller) RoundTrip(rtt time.Duration) {
	if c != nil {
		c.roundTrip.Observe(rtt.Seconds())
	}
}

// Reconnected counts a lost link that came back.
func (c *Controller) Reconnected() {
	if c != nil {
		c.reconnects.Inc()
	}
}

// Links and Slots change the number that is up by n.
func (c *Controller) Links(n int) {
	if c != nil {
		c.links.Add(float64(n))
	}
}

// Slots changes the number of open slots by n.
func (c *Controller) Slots(n int) {
	if c != nil {
		c.slots.Add(float64(n))
	}
}

// Union counts module code: what is sent or spared.
func (c *Controller) Union(what string, files int, bytes int64) {
	if c != nil {
		c.unionFiles.WithLabelValues(what).Add(float64(files))
		c.unionBytes.WithLabelValues(what).Add(float64(bytes))
	}
}

// Staged counts bytes of files of tasks: what is sent, spared or received.
func (c *Controller) Staged(what string, bytes int64) {
	if c != nil {
		c.stagedBytes.WithLabelValues(what).Add(float64(bytes))
	}
}

// Dropped counts something thrown away at a bound.
func (c *Controller) Dropped(what string) {
	if c != nil {
		c.dropped.WithLabelValues(what).Inc()
	}
}

// Skew notes the difference between a host's clock and ours.
func (c *Controller) Skew(d time.Duration) {
	if c != nil {
		c.skew.Observe(d.Abs().Seconds())
	}
}

// BufferShortfall notes how many bytes of UDP buffer the kernel refused.
func (c *Controller) BufferShortfall(n int) {
	if c != nil {
		c.bufferMissing.Set(float64(n))
	}
}
