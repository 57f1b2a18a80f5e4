package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Queue summarizes what waits to start or to be approved, for one job or for all.
type Queue struct {
	Length      int
	Age         time.Duration // of the oldest queued request
	Delay       time.Duration // the same, without those that wait for a pause, a window or their plan
	Approvals   int           // requests and pipelines
	ApprovalAge time.Duration // of the oldest of them
}

// Plus combines two summaries.
func (q Queue) Plus(o Queue) Queue {
	return Queue{q.Length + o.Length, max(q.Age, o.Age), max(q.Delay, o.Delay), q.Approvals + o.Approvals, max(q.ApprovalAge, o.ApprovalAge)}
}

// addQueue adds the gauges of all jobs together and of each job.
func addQueue(registry *prometheus.Registry, now *ServerState) {
	add := func(name, help string, value func(Queue) float64) {
		total := prometheus.NewGauge(prometheus.GaugeOpts{Name: "volant_server_" + name, Help: help})
		byJob := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "volant_server_job_" + name, Help: help}, []string{"job", "volant_job"})
		registry.MustRegister(total, byJob)
		total.Set(value(now.Queue))
		for job, q := range now.JobQueues {
			byJob.WithLabelValues(label(job), label(job)).Set(value(q))
		}
	}
	add("queue_length", "Queued requests.", func(q Queue) float64 { return float64(q.Length) })
	add("queue_oldest_age_seconds", "Time since the oldest queued request was made or approved; 0 if there is none.",
		func(q Queue) float64 { return q.Age.Seconds() })
	add("queue_delay_seconds", "Age of the oldest queued request that is not waiting for a pause to end, a maintenance window or its plan; 0 if there is none.",
		func(q Queue) float64 { return q.Delay.Seconds() })
	add("pending_approvals", "Requests and pipelines that await approval.", func(q Queue) float64 { return float64(q.Approvals) })
	add("pending_approval_oldest_age_seconds", "Longest time that a request or pipeline has been awaiting approval; 0 if there is none.",
		func(q Queue) float64 { return q.ApprovalAge.Seconds() })
}
