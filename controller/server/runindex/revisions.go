package runindex

import (
	"context"
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/revision"
	"volant/controller/server/store"
)

// maxRevisionRequests bounds the requests that the revisions of a job are derived from.
const maxRevisionRequests = 500

// Revisions returns the revisions of a job that the caller may view.
func (h *History) Revisions(ctx context.Context, project, job string) (revision.History, error) {
	if !model.PermissionsFrom(ctx).May(model.RightView, project, job) {
		return nil, nil
	}
	ctx = model.Unrestricted(ctx) // all that is read belongs to the job
	requests, err := h.db.AppliedRequests(ctx, project, job, maxRevisionRequests)
	if len(requests) == 0 {
		return nil, err
	}
	r := &revisionReader{db: h.db.Reader, sets: map[int64]map[int]string{}, settled: map[string]bool{}, settledSets: map[int64]bool{}, reversed: map[string]map[string]string{}}
	reversals, err := h.db.JobReversals(ctx, project+"/"+job)
	if err != nil {
		return nil, err
	}
	for _, v := range reversals {
		if r.reversed[v.Target] == nil {
			r.reversed[v.Target] = map[string]string{}
		}
		for _, host := range v.Hosts {
			r.reversed[v.Target][host] = v.State
		}
	}
	requests = slices.DeleteFunc(requests, func(q *model.Request) bool {
		return !q.Options.RunsJob() || q.PipelineKind() == model.PipelineSteps // each step is a request of its own job
	})
	// A request that waited for approval or a window may start after a later one.
	slices.SortStableFunc(requests, func(a, b *model.Request) int { return b.Started.Compare(a.Started) })
	events := make([]revision.Event, len(requests))
	for i, q := range requests {
		events[len(events)-1-i], err = r.event(ctx, q)
		if err != nil {
			return nil, err
		}
	}
	return revision.Derive(events), nil
}

// revisionReader turns the requests of a job into events, the latest first.
type revisionReader struct {
	db       store.Reader
	sets     map[int64]map[int]string     // names of hosts, by set and place
	reversed map[string]map[string]string // results of undos, by run and host
	// settled has the hosts that a later event has, and settledSets the sets that have only such hosts.
	settled     map[string]bool
	settledSets map[int64]bool
}

func (r *revisionReader) event(ctx context.Context, q *model.Request) (revision.Event, error) {
	e, o := revision.Event{Request: q}, q.Options
	isStage := o.Parent != nil && (o.Parent.Kind == model.StageWave || o.Parent.Kind == model.StageSlice)
	whole := !o.Partial() && o.Remediation == nil && !isStage
	finished := q.State == model.RequestFinished && q.Error == ""
	planOnly := o.Plan != nil && (q.Pipeline != "" || q.Run == o.Plan.Run) // it has no run of its own
	if q.Pipeline != "" && !finished {
		p, err := r.db.Pipeline(ctx, q.ID)
		if p != nil && (revision.FailedGate(p) || whole && revision.Rejects(p)) {
			e.Verdict = revision.Rejected
		}
		return e, err
	}
	if whole && finished && (q.Pipeline != "" || planOnly) {
		e.Verdict = revision.Released
	}
	id := q.Run
	if planOnly && finished {
		id = o.Plan.Run
	}
	run, err := r.db.RunOutcomes(ctx, id)
	if run == nil {
		return e, err
	}
	if whole && !planOnly {
		e.Verdict = r.verdict(run, q.Rules, finished)
	}
	return e, r.addHosts(ctx, &e, run, planOnly)
}

// verdict returns what a run on all hosts of its job says about its revision.
func (r *revisionReader) verdict(run *store.IndexedRun, rules model.Rules, finished bool) revision.Status {
	counts, all := map[byte]int{}, 0
	for _, outcome := range run.Outcomes.All {
		counts[outcome]++
		all++
	}
	bad := counts[record.Failed] + counts[record.Unreachable]
	tolerated := bad <= rules.StopAboveHosts || 100*float64(bad) <= rules.StopAbovePercent*float64(all)
	partlyFailed := run.State == record.StateSomeFailed || run.State == record.StateSomeUnreachable
	switch undone := len(r.reversed[run.ID]); {
	case undone > 0 && undone >= counts[record.Changed]:
		return revision.Rejected
	case finished && (run.State == record.StateOK || run.State == record.StateChanged || partlyFailed && bad > 0 && tolerated):
		return revision.Released
	}
	return ""
}

// addHosts adds the hosts on which a run is the latest one. A plan counts for those that need no change.
func (r *revisionReader) addHosts(ctx context.Context, e *revision.Event, run *store.IndexedRun, isPlan bool) (err error) {
	if r.settledSets[run.HostSet] {
		return nil
	}
	if r.sets[run.HostSet] == nil {
		r.sets[run.HostSet], err = r.db.HostSetNames(ctx, run.HostSet)
	}
	complete := slices.Contains([]record.State{record.StateOK, record.StateChanged, record.StateSomeFailed, record.StateSomeUnreachable}, run.State)
	r.settledSets[run.HostSet] = true
	for place, outcome := range run.Outcomes.All {
		host := r.sets[run.HostSet][place]
		reversal := r.reversed[run.ID][host]
		undone := reversal == string(record.HostUndone) || reversal == string(record.LockoutReverted)
		switch {
		case r.settled[host]:
			continue
		case undone || outcome == record.Unreachable || isPlan && outcome != record.OK:
			r.settledSets[run.HostSet] = false
			continue
		case outcome == record.Failed || reversal != "" || !complete && !isPlan:
			e.Incomplete = append(e.Incomplete, host)
		default:
			e.Applied = append(e.Applied, host)
		}
		r.settled[host] = true
	}
	return err
}
