package profile

import (
	"slices"
	"time"

	"volant/controller/report/events"
	"volant/internal/stopwatch"
)

// peerReaders has, by task, the hosts of a step that each read the variables of many other hosts.
type peerReaders map[string]peerReading

type peerReading struct {
	hosts     int
	rendering time.Duration // the sum over the hosts
}

// add counts a result if its task has read many hosts.
func (p peerReaders) add(e events.Result) {
	readsManyHosts := stopwatch.Key{Kind: stopwatch.Template, Name: stopwatch.ReadsManyHosts}
	if !slices.ContainsFunc(e.Spent, func(i stopwatch.Item) bool { return i.Key == readsManyHosts }) {
		return
	}
	task := describe(e.Task)
	reading := p[task]
	reading.hosts++
	for _, i := range e.Spent {
		if i.Kind == stopwatch.Template || i.Kind == stopwatch.Filter {
			reading.rendering += i.Time
		}
	}
	p[task] = reading
}

// endStep adds the tasks whose cost grows with the square of the hosts to findings. All hosts
// render on the controller, so their sum is at stake, up to the wall time of the step.
func (p peerReaders) endStep(findings map[finding]time.Duration, wall time.Duration) {
	for task, reading := range p {
		if reading.hosts >= stopwatch.ManyHosts {
			findings[finding{topic: "hostvars", task: task}] += min(reading.rendering, wall)
			delete(findings, finding{topic: "templates", task: task})
		}
	}
	clear(p)
}
