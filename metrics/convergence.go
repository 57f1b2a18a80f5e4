package metrics

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Convergence summarizes the hosts of one job with converge, or of all.
type Convergence struct {
	Hosts      map[string]int // by state
	Stops      int
	NewHostAge time.Duration // of the oldest new host that has not converged
	Delay      time.Duration // the longest that a host has waited only for its run
}

// newConvergenceSeconds has no label for the job, because anonymous callers see it.
func newConvergenceSeconds(registry *prometheus.Registry) *prometheus.HistogramVec {
	h := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "volant_server_convergence_seconds", Help: "Time from when a host could get the released revision until it had it, by whether the host was new.",
		Buckets: []float64{5, 10, 20, 30, 60, 120, 300, 600, 1800, 3600},
	}, []string{"new"})
	h.WithLabelValues("true") // rates need a sample before the first host
	h.WithLabelValues("false")
	registry.MustRegister(h)
	return h
}

// Converged counts a host that has converged.
func (s *Server) Converged(took time.Duration, isNew bool) {
	s.converged.WithLabelValues(strconv.FormatBool(isNew)).Observe(took.Seconds())
}

// addConvergence adds the gauges of all jobs together and of each job.
func addConvergence(registry *prometheus.Registry, now *ServerState) {
	add := func(prefix, subject string, labels []string, byJob map[string]Convergence) {
		gauge := func(name, help string, more ...string) *prometheus.GaugeVec {
			v := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: prefix + name, Help: help}, append(more, labels...))
			registry.MustRegister(v)
			return v
		}
		hosts := gauge("hosts", "Hosts of "+subject+" by their state of convergence: pending, running, converged, failed, departed.", "state")
		stops := gauge("stops", "Stops of the convergence of "+subject+" after repeated failures.")
		age := gauge("new_host_age_seconds", "Time since the arrival of the oldest new host of "+subject+" that has not converged; 0 if there is none.")
		delay := gauge("delay_seconds", "Longest time that a host of "+subject+" has been waiting only for its convergence run; 0 if none is waiting.")
		for job, c := range byJob {
			values := []string{label(job), label(job)}[:len(labels)]
			for state, n := range c.Hosts {
				hosts.WithLabelValues(append([]string{state}, values...)...).Set(float64(n))
			}
			stops.WithLabelValues(values...).Set(float64(c.Stops))
			age.WithLabelValues(values...).Set(c.NewHostAge.Seconds())
			delay.WithLabelValues(values...).Set(c.Delay.Seconds())
		}
	}
	add("volant_server_convergence_", "all jobs", nil, map[string]Convergence{"": now.Convergence})
	add("volant_server_job_convergence_", "a job", []string{"job", "volant_job"}, now.JobConvergence)
}
