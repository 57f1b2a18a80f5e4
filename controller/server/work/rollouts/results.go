package rollouts

import (
	"context"
	"fmt"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline"
)

// PipelineResults is what the requests and runs of a pipeline's stages add to it.
type PipelineResults struct {
	Runs   map[string]*model.Run // by ID; those that the caller may view
	Counts model.SummaryCounts   // of all waves or slices; each host counts once
	Waits  string                // why the request of the current stage has not started
	// Changed is Counts.Changed plus the incomplete hosts with changes.
	Changed int
	// Drained are the sorted hosts that its runs have left drained, and that still are.
	Drained []string
	// Stops have the hosts that its undo has left alone for a cause, and that no run has changed
	// since.
	Stops []pipeline.Stop
	// ToResume is pipeline.ResumeHosts, unless the job has to be requested again.
	ToResume []string
	// ResumeRefusal says why a failed or halted pipeline cannot be resumed now, or is "".
	ResumeRefusal string
	// Servers has the server of each slice that has started, by request. It is empty unless
	// servers share the database.
	Servers map[int64]store.PartServer
}

// PipelineResults returns the results of the stages that have ended.
func (ro *Service) PipelineResults(ctx context.Context, p *model.Pipeline) (r *PipelineResults, err error) {
	var ids []string
	for _, s := range p.Stages {
		for _, a := range s.Attempts {
			ids = append(ids, a.Run)
		}
	}
	r = &PipelineResults{}
	if r.Runs, err = ro.DB.RunsByID(ctx, ids); err != nil {
		return nil, err
	}

	drained, err := ro.DB.DrainedHosts(ctx, p.Project, p.Job)
	if err != nil {
		return nil, err
	}
	r.Drained = pipeline.StillDrained(p, drained)
	if r.Stops, err = ro.presentStops(ctx, p); err != nil {
		return nil, err
	}
	if err := ro.addResume(ctx, r, p); err != nil {
		return nil, err
	}
	if p.Kind == model.PipelineSlices && ro.DB.Shared() {
		if r.Servers, err = ro.DB.ServersOfParts(ctx, p.ID); err != nil {
			return nil, err
		}
	}

	for _, s := range p.Stages {
		if s.Kind != model.StageWave && s.Kind != model.StageSlice {
			continue
		}
		before := r.Counts
		r.count(s)
		r.countUnrecorded(s, before)
		if err := r.countEarlierChanges(ctx, ro.DB.Reader, s); err != nil {
			return nil, err
		}
	}

	if i := pipeline.Current(p); i >= 0 && pipeline.HasRequest(p.Stages[i]) {
		attempts := p.Stages[i].Attempts
		var q *model.Request
		if q, err = ro.DB.Request(ctx, attempts[len(attempts)-1].Request); q != nil {
			r.Waits, err = ro.Requests.Waits(ctx, q)
		}
	}
	return r, err
}

// presentStops returns pipeline.Stops without the hosts that were undone or had another run since.
// An override would take those back behind a rollback or a later release.
func (ro *Service) presentStops(ctx context.Context, p *model.Pipeline) (present []pipeline.Stop, _ error) {
	stops := pipeline.Stops(p)
	if len(stops) == 0 {
		return nil, nil
	}
	history, err := ro.History.Revisions(ctx, p.Project, p.Job)
	if err != nil {
		return nil, fmt.Errorf("reading the revisions of the hosts that pipeline %d has left alone: %w", p.ID, err)
	}
	for _, stop := range stops {
		stop.Hosts = slices.DeleteFunc(slices.Clone(stop.Hosts), func(host string) bool {
			lastRun := history.Hosts[host].Request
			return lastRun < stop.Undoes || lastRun > stop.Request
		})
		if len(stop.Hosts) > 0 {
			present = append(present, stop)
		}
	}
	return present, nil
}

// count adds the hosts of a stage. A later attempt replaces the results of the hosts that it repeats.
func (r *PipelineResults) count(s model.Stage) {
	// A slice whose failed hosts have all departed succeeds without another attempt.
	n := len(s.Attempts)
	failuresDeparted := s.Kind == model.StageSlice && s.State == model.StageSucceeded && n > 0 && len(s.Attempts[n-1].Failed) > 0

	last := !failuresDeparted
	for _, a := range slices.Backward(s.Attempts) {
		run := r.Runs[a.Run]
		if run == nil || a.Replaced {
			continue
		}
		if last {
			r.Counts.Failed += run.Failed
			r.Counts.Unreachable += run.Unreachable
			r.Counts.Incomplete += run.Stopped.Incomplete
			r.Counts.NotRun += run.Stopped.NotRun
		}
		if last || a.Completed > 0 || len(a.Failed) == run.Failed+run.Unreachable { // otherwise it was interrupted, and repeated whole
			r.Counts.OK += run.Summary().OK
			r.Counts.Changed += run.Summary().Changed
			r.Changed += run.Changed
		}
		last = false
	}
}

// countUnrecorded counts as incomplete the hosts that the run of a slice has no result for because
// it ended early, as SliceResults does. before is Counts without the slice.
func (r *PipelineResults) countUnrecorded(s model.Stage, before model.SummaryCounts) {
	if s.State != model.StageFailed || len(s.Attempts) == 0 || !s.Attempts[len(s.Attempts)-1].EndedEarly {
		return
	}
	counted := r.Counts.Hosts() - before.Hosts()
	succeeded := r.Counts.OK + r.Counts.Changed - before.OK - before.Changed
	unfinished := len(pipeline.Hosts(s)) - (counted - succeeded)
	r.Counts.Incomplete += max(0, min(unfinished, len(s.Hosts)-counted))
}

// countEarlierChanges counts a host as changed if only its failed attempt had changes.
func (r *PipelineResults) countEarlierChanges(ctx context.Context, db store.Reader, s model.Stage) error {
	var runs []string
	for _, a := range s.Attempts {
		if r.Runs[a.Run] != nil && !a.Replaced {
			runs = append(runs, a.Run)
		}
	}
	if len(runs) < 2 {
		return nil
	}

	n, err := runindex.CountChangedEarlier(ctx, db, runs)
	n = min(n, r.Counts.OK) // an incomplete host is not among those
	r.Counts.OK -= n
	r.Counts.Changed += n
	r.Changed += n
	return err
}

// AwaitsDecision reports whether the pipeline of a request awaits an approval that the user of ctx may give.
func (ro *Service) AwaitsDecision(ctx context.Context, q *model.Request) bool {
	if q.Pipeline != model.PipelineAwaitingApproval {
		return false
	}
	p, err := ro.Pipeline(ctx, q.ID)
	return err == nil && ro.mayAct(ctx, q, p, model.PipelineApprove) == nil
}
