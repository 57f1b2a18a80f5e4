package rollouts

import (
	"context"
	"errors"
	"fmt"

	"volant/controller/server/model"
	"volant/controller/server/pipeline"
)

// refuseResume fails with a model.ConflictError if the slices of a failed pipeline must not run
// again.
func (ro *Service) refuseResume(ctx context.Context, p *model.Pipeline) error {
	if err := ro.refuseOvertaken(ctx, p); err != nil { // first, since no waiting lifts it
		return err
	}
	return ro.refuseUnconfirmed(ctx, p)
}

// addResume adds what Resume would repeat in a failed pipeline, or why it is refused.
func (ro *Service) addResume(ctx context.Context, r *PipelineResults, p *model.Pipeline) error {
	if p.State != model.PipelineFailed {
		return nil
	}
	err := ro.refuseOvertaken(ctx, p)
	if err == nil {
		r.ToResume = pipeline.ResumeHosts(p)
		err = ro.refuseUnconfirmed(ctx, p)
	}
	if errors.As(err, new(model.ConflictError)) {
		r.ResumeRefusal = err.Error()
		return nil
	}
	return err
}

// refuseOvertaken fails if Resume would run a slice, also within a step, on a host that a later run
// of its job has reached. Resuming a request for v1 would otherwise replace v2 there.
func (ro *Service) refuseOvertaken(ctx context.Context, p *model.Pipeline) error {
	ctx = model.Unrestricted(ctx) // a run that the user may not view holds Resume back too
	hosts, request, err := ro.reachedLater(ctx, p, pipeline.ResumeHosts(p))
	if err != nil {
		return err
	}
	if len(hosts) > 0 {
		return model.Conflict(fmt.Sprintf("Resume is not available, because it would overwrite a later run of the job on %s. "+
			"The latest is request %d. Request the job again for hosts that still need it.", model.HostList(hosts), request))
	}

	overtaken, err := ro.hasOvertakenStep(ctx, p)
	if overtaken { // the viewers of the pipeline may not be those of the step, so no host is named
		return model.Conflict("Resume is not available, because the failed step would overwrite a later run of its job. Request the job again.")
	}
	return err
}

// hasOvertakenStep reports whether a failed step has slices, of which a later run has reached any
// host. Resume repeats a step whole.
func (ro *Service) hasOvertakenStep(ctx context.Context, p *model.Pipeline) (bool, error) {
	for _, s := range p.Stages {
		if s.Kind != model.StageStep || s.State != model.StageFailed || len(s.Attempts) == 0 {
			continue
		}
		step, err := ro.DB.Pipeline(ctx, s.Attempts[len(s.Attempts)-1].Request)
		if step == nil || err != nil {
			return false, err
		}

		var all []string
		for _, part := range step.Stages {
			if part.Kind == model.StageSlice {
				all = append(all, part.Hosts...)
			}
		}
		if hosts, _, err := ro.reachedLater(ctx, step, all); len(hosts) > 0 || err != nil {
			return len(hosts) > 0, err
		}
		return ro.hasOvertakenStep(ctx, step)
	}
	return false, nil
}

// reachedLater returns those of some hosts that have their revision from a run that is later than a
// pipeline and no part of it, and the latest request among those runs. A check overwrites nothing,
// so it has no such hosts.
func (ro *Service) reachedLater(ctx context.Context, p *model.Pipeline, among []string) (hosts []string, request int64, _ error) {
	if p.Check || len(among) == 0 {
		return nil, 0, nil
	}
	history, err := ro.History.Revisions(ctx, p.Project, p.Job)
	if err != nil {
		return nil, 0, fmt.Errorf("reading the revisions of the hosts of pipeline %d: %w", p.ID, err)
	}

	own := map[int64]bool{p.ID: true}
	for _, s := range p.Stages {
		for _, a := range s.Attempts {
			own[a.Request] = true
		}
	}
	for _, host := range among {
		// Times decide, because a request with a lower ID may have waited for its approval.
		last, known := history.Hosts[host]
		if known && !own[last.Request] && last.Started.After(p.Started) {
			hosts = append(hosts, host)
			request = max(request, last.Request)
		}
	}
	if len(hosts) == 0 {
		return nil, 0, nil
	}

	q, err := ro.DB.Request(ctx, request)
	if q != nil && q.Options.Parent != nil && q.Options.Parent.Kind == model.StageSlice {
		request = q.Options.Parent.Pipeline // the one that its user has seen
	}
	return hosts, request, err
}
