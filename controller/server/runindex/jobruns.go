package runindex

import (
	"context"
	"maps"
	"strings"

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
}

// JobRuns returns the lookup for PROJECT/JOB.
func (h *History) JobRuns(job string) *JobRuns {
	return &JobRuns{History: h, job: job, byKey: map[string]sharedInputs{}, byRun: map[string]sharedInputs{}}
}

func (h *JobRuns) load(ctx context.Context) (err error) {
	if h.reversals != nil {
		return nil
	}
	if h.id, err = h.db.JobID(ctx, h.job); h.id == 0 {
		return err
	}
	reversals, err := h.db.ReversalsUntil(ctx, h.id, "~")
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
