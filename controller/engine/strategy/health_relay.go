package strategy

import (
	"volant/controller/report/events"
	"volant/controller/report/record"
)

// relay passes the events of a step to the callbacks of the run, and keeps its results. It
// reports no task as changed, so that neither the recap nor a reader of the record takes a drain
// for a change of the host.
type relay struct {
	to   *events.Bus
	step record.HealthStep
	// quiet holds the play, its task and the results back until show.
	quiet bool
	held  []events.Event

	results  map[string]events.Result // the last of each host
	failures map[string]events.Result // the first of each host that was neither ignored nor rescued
}

func newRelay(to *events.Bus, step record.HealthStep) *relay {
	return &relay{to: to, step: step, results: map[string]events.Result{}, failures: map[string]events.Result{}}
}

// Event implements events.Callback.
func (r *relay) Event(e events.Event) {
	switch e := e.(type) {
	case events.NoHostsRemaining: // it would say that the run has ended
	case events.PlayStart:
		play := *e.Play
		play.Name, play.Step = string(r.step)+": "+play.Name, string(r.step)
		r.pass(events.PlayStart{Play: &play})
	case events.Item:
		e.Outcome = unchanged(e.Outcome)
		r.pass(e)
	case events.Result:
		e.Outcome = unchanged(e.Outcome)
		r.results[e.Host] = e
		fails := (e.Status == events.Failed && !e.IgnoreErrors && !e.Rescued) || (e.Status == events.Unreachable && !e.Task.IgnoreUnreachable)
		if _, known := r.failures[e.Host]; fails && !known {
			r.failures[e.Host] = e
		}
		r.pass(e)
	case events.TaskStart, events.StepDone:
		r.pass(e)
	case events.HostStart:
		if !r.quiet {
			r.to.Event(e)
		}
	default:
		r.to.Event(e)
	}
}

func (r *relay) pass(e events.Event) {
	if r.quiet {
		r.held = append(r.held, e)
		return
	}
	r.to.Event(e)
}

// show passes on what a quiet relay has held back about some hosts.
func (r *relay) show(hosts []string) {
	if len(hosts) == 0 {
		return
	}
	shown := setOf(hosts)
	for _, e := range r.held {
		if result, ok := e.(events.Result); !ok || shown[result.Host] {
			r.to.Event(e)
		}
	}
}

func unchanged(o *events.Outcome) *events.Outcome {
	if o.Value == nil || !o.Value.Bool("changed") {
		return o
	}
	out := *o
	out.Value = o.Value.Clone()
	out.Value.Set("changed", false)
	return &out
}
