package metrics

import "github.com/prometheus/client_golang/prometheus"

// Watch measures the watched jobs that one server listens for.
type Watch struct {
	Hints, Delayed, Checks prometheus.Counter
	hosts                  *prometheus.GaugeVec
}

func newWatch(r *prometheus.Registry) *Watch {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	w := &Watch{
		Hints:   counter("volant_server_watch_hints_total", "Changes that watching hosts have reported to this server."),
		Delayed: counter("volant_server_watch_hints_delayed_total", "Hints whose check a rate limit has delayed."),
		Checks:  counter("volant_server_watch_checks_total", "Checks that this server has requested for watched jobs."),
		hosts: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "volant_server_watch_hosts", Help: "Hosts of the watched jobs that this server listens for, counted for each job, by state: listening or problem.",
		}, []string{"state"}),
	}
	r.MustRegister(w.Hints, w.Delayed, w.Checks, w.hosts)
	w.SetHosts(0, 0)
	return w
}

// SetHosts sets the number of hosts that are listened to, and of those with a problem.
func (w *Watch) SetHosts(listening, problems int) {
	w.hosts.WithLabelValues("listening").Set(float64(listening))
	w.hosts.WithLabelValues("problem").Set(float64(problems))
}
