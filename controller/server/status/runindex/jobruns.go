package runindex

import (
	"context"
	"maps"
	"strings"
	"time"

	"volant/controller/server/model"
)

// JobRuns looks up what the runs of a job have applied to hosts. It reads what hosts share only
// once, since the inputs of a run grow with their number. It serves one decision of one goroutine.
type JobRuns struct {
	*History
	job string

	id        int64
	reversals map[string][]model.Reversal // by host; nil until they are read
	byKey     map[string]sharedInputs
	byRun     map[string]sharedInputs
	effects   map[string]*runEffects // by run; nil if its record cannot be read
	marked    map[string]time.Time   // by host, when its drift was last marked; nil until read
}

// JobRuns returns the lookup for PROJECT/JOB.
func (h *History) JobRuns(job string) *JobRuns {
	return &JobRuns{
		History: h, job: job, byKey: map[string]sharedInputs{}, byRun: map[string]sharedInputs{}, effects: map[string]*runEffects{},
	}
}

func (h *JobRuns) load(ctx context.Context) (err error) {
	if h.reversals != nil {
		return nil
	}
	if h.id, err = h.db.JobID(ctx, h.job); h.id == 0 {
		return err
	}
	reversals, err := h.db.ReversalsUntil(ctx, h.id, "~") // it sorts after the ID of every run
	if err != nil {
		return err
	}

	h.reversals = map[string][]model.Reversal{}
	for _, v := range reversals {
		for _, host := range v.Hosts {
			h.reversals[host] = append(h.reversals[host], v)
		}
	}
	return nil
}

// runEffects is what only the record of a run says about its hosts.
type runEffects struct {
	endedEarly bool
	changed    map[string]bool     // the hosts with changes
	inputs     map[string][]string // by host, the inputs of those changes
}

// effectsOf returns nil if the record of the run cannot be read.
func (h *JobRuns) effectsOf(ctx context.Context, run string) *runEffects {
	if e, isKnown := h.effects[run]; isKnown {
		return e
	}
	r, err := h.Report(ctx, run)
	if err != nil {
		h.effects[run] = nil
		return nil
	}

	e := &runEffects{endedEarly: endedEarly(r), changed: map[string]bool{}, inputs: map[string][]string{}}
	for _, recap := range r.Recaps() {
		if recap.HasChanges() {
			e.changed[recap.Host] = true
		}
	}
	for _, f := range r.Changed {
		for host, inputs := range f.Inputs {
			e.inputs[host] = append(e.inputs[host], inputs...)
		}
	}
	h.effects[run] = e
	return e
}

// markedSince reports whether the job's drift on a host was acknowledged or silenced after a time.
func (h *JobRuns) markedSince(ctx context.Context, host string, since time.Time) (bool, error) {
	if h.marked == nil {
		marks, err := h.db.Marks(ctx, time.Now())
		if err != nil {
			return false, err
		}
		h.marked = map[string]time.Time{}
		for _, m := range marks {
			if m.Key.Job != h.job || m.Key.State != model.HostDrifted {
				continue
			}
			for _, name := range m.Key.Hosts {
				if m.At.After(h.marked[name]) {
					h.marked[name] = m.At
				}
			}
		}
	}
	return h.marked[host].After(since), nil
}

// sharedInputs are the inputs of a run. tasks lacks the entries of hosts.
type sharedInputs struct{ all, tasks map[string]string }

// inputsOn returns the inputs with a key, without the entries of other hosts.
func (h *JobRuns) inputsOn(ctx context.Context, key, host string) (map[string]string, error) {
	return readInputsOn(ctx, h.byKey, h.db.Content, key, host)
}

// inputsOfRunOn is inputsOn for the inputs of a run.
func (h *JobRuns) inputsOfRunOn(ctx context.Context, run, host string) (map[string]string, error) {
	return readInputsOn(ctx, h.byRun, h.db.RunInputs, run, host)
}

type inputsReader func(context.Context, string) (map[string]string, error)

func readInputsOn(ctx context.Context, known map[string]sharedInputs, read inputsReader, id, host string) (map[string]string, error) {
	in, isKnown := known[id]
	if !isKnown {
		all, err := read(ctx, id)
		if err != nil {
			return nil, err
		}
		in = sharedInputs{all: all, tasks: maps.Clone(all)}
		maps.DeleteFunc(in.tasks, func(key, _ string) bool { return strings.HasPrefix(key, hostPrefix) })
		known[id] = in
	}

	own := maps.Clone(in.tasks)
	if entry, found := in.all[hostPrefix+host]; found {
		own[hostPrefix+host] = entry
	}
	return own, nil
}
