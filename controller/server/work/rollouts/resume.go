package rollouts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"volant/controller/project/inventory"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/revision"
	"volant/controller/server/work/pipeline"
	"volant/controller/server/work/queue"
)

// refuseResume fails with a model.ConflictError if a failed pipeline must not run again.
func (ro *Service) refuseResume(ctx context.Context, p *model.Pipeline) error {
	if err := ro.refuseOutdated(ctx, p); err != nil { // first, since no server's return lifts it
		return err
	}
	return ro.refuseUnconfirmed(ctx, p)
}

// addResume adds what Resume would repeat in a failed pipeline, or why it is refused.
func (ro *Service) addResume(ctx context.Context, r *PipelineResults, p *model.Pipeline) (err error) {
	switch {
	case pipeline.HaltedAtWave(p):
	case p.State == model.PipelineFailed && p.Kind != model.PipelineRollout:
		err = ro.refuseOutdated(ctx, p)
	default:
		return nil
	}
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

// refuseOutdated fails if Resume lacks secret prompt values or has nothing to run. It also fails if
// Resume would run a job on a host that a later run of that job has reached. Resuming a request for
// v1 would otherwise replace v2 there.
func (ro *Service) refuseOutdated(ctx context.Context, p *model.Pipeline) error {
	ctx = model.Unrestricted(ctx) // a run that the user may not view holds Resume back too
	q, err := ro.Requests.Request(ctx, p.ID)
	if err != nil {
		return err
	}
	if len(q.Options.SecretAnswers) > 0 && q.Options.Parent == nil { // a step gets them again from its parent
		return model.Conflict("The values of secret prompts are deleted when a pipeline ends. Request the job again.")
	}

	hosts := pipeline.ResumeHosts(p)
	isSliced := p.Kind == model.PipelineSlices && len(p.Stages) > 0
	if isSliced && len(hosts) == 0 {
		return model.Conflict("Resume is not available, because no host is left to repeat. Request the job again.")
	}
	if p.Check {
		return nil
	}

	names := []string{p.Job}
	if p.Kind == model.PipelineSteps {
		if names, err = ro.remainingSteps(ctx, q, p); err != nil {
			return err
		}
	}
	if !isSliced {
		if hosts, err = ro.hostsWithin(ctx, q.Options); err != nil {
			return fmt.Errorf("reading the hosts within the limit of pipeline %d: %w", p.ID, err)
		}
	}

	for _, job := range names {
		refusal, err := ro.laterRunOf(ctx, p, job, hosts)
		switch {
		case err != nil:
			return fmt.Errorf("looking for runs that are later than pipeline %d: %w", p.ID, err)
		case refusal == "":
			continue
		case !ro.Policy().SharesViewers(p.Project, p.Job, job):
			refusal = "a step would overwrite a later run of its job. Request the job again."
		}
		return model.Conflict("Resume is not available, because " + refusal)
	}
	return nil
}

// remainingSteps returns the jobs of the steps that have not succeeded, with those of their own
// steps. It leaves out on_failure, or a job that reports for many pipelines would hold all back.
func (ro *Service) remainingSteps(ctx context.Context, q *model.Request, p *model.Pipeline) (names []string, _ error) {
	add := func(job string) {
		if job != "" && !slices.Contains(names, job) {
			names = append(names, job)
		}
	}
	if len(p.Stages) == 0 { // it failed before it had any
		add(p.Job)
	}
	for _, s := range p.Stages {
		if s.Kind == model.StageStep && s.State != model.StageSucceeded {
			add(s.Job)
		}
	}

	project, _, err := ro.Requests.CurrentJob(q)
	for i := 0; err == nil && i < len(names); i++ {
		step := *q
		step.Job = names[i]
		var j *jobs.Job
		if j, err = ro.Requests.UndoneJob(ctx, &step, project); err == nil { // at the pipeline's commit
			for _, inner := range j.Steps {
				add(inner.Value.Job)
			}
		}
	}
	if err != nil { // the error may name a job that the user may not view
		ro.Log.Warn("Reading the steps of a failed pipeline failed", "pipeline", p.ID, "error", err)
		return nil, model.Conflict("Resume is not available, because the jobs of its steps cannot be read. The server's log has the error.")
	}
	return names, nil
}

// hostsWithin returns the sorted hosts that the options of a request allow, or nil for all. A limit
// that only the inventory can resolve allows all.
func (ro *Service) hostsWithin(ctx context.Context, o model.Options) ([]string, error) {
	if o.Hosts != nil || o.Limit == "" || !inventory.OnlyNames(o.Limit) {
		return slices.Sorted(slices.Values(o.Hosts)), nil
	}
	names := inventory.SplitPatterns(o.Limit)
	members, err := ro.History.HostsNamed(ctx, names)
	return sortedSet(append(members, names...)), err
}

// laterRunOf returns a refusal if a run of a job that is later than p has reached any of some
// sorted hosts, or is about to. Otherwise it returns "". among is nil for all hosts.
func (ro *Service) laterRunOf(ctx context.Context, p *model.Pipeline, job string, among []string) (string, error) {
	open, openErr := ro.DB.OpenRequestsOfJob(ctx, p.Project, job) // first, because they may end meanwhile
	history, err := ro.History.Revisions(ctx, p.Project, job)
	if err := errors.Join(openErr, err); err != nil {
		return "", err
	}

	hostsOf := map[revision.Applied][]string{}
	for host, last := range history.Hosts {
		if _, found := slices.BinarySearch(among, host); found || among == nil {
			hostsOf[last] = append(hostsOf[last], host)
		}
	}
	var hosts []string
	var latest int64
	for run, reached := range hostsOf {
		request, err := ro.laterRequest(ctx, p, history, run)
		if err != nil {
			return "", err
		}
		if request != 0 {
			hosts = append(hosts, reached...)
			latest = max(latest, request)
		}
	}
	if len(hosts) > 0 {
		return fmt.Sprintf("it would overwrite a later run of %s on %s. The latest is request %d. Request the job again for hosts that still need it.",
			job, model.HostList(sortedSet(hosts)), latest), nil
	}

	// The resumed run would wait for these, and then overwrite them.
	for _, q := range open {
		if !q.Options.RunsJob() || q.State == model.RequestAwaitingApproval {
			continue
		}
		run := revision.Applied{Revision: revision.ID(q.RunSpec), Request: q.ID, Started: cmp.Or(q.Started, q.Requested), Repeats: q.Options.Repeats()}
		request, requestErr := ro.laterRequest(ctx, p, history, run)
		its, err := ro.hostsWithin(ctx, q.Options)
		if err := errors.Join(requestErr, err); err != nil {
			return "", err
		}
		if request != 0 && (among == nil || its == nil || queue.ShareHost(its, among)) {
			return fmt.Sprintf("it may overwrite a later run of %s: request %d has not ended. Wait for it or cancel it.", job, q.ID), nil
		}
	}
	return "", nil
}

// laterRequest returns the request that a user knows a run by, such as that of its pipeline. It
// returns 0 if the run is earlier than p, or belongs to p or to an older request.
func (ro *Service) laterRequest(ctx context.Context, p *model.Pipeline, history revision.History, run revision.Applied) (int64, error) {
	// Convergence and repairs bring nothing newer than the release that they repeat.
	isRepeated := func(r revision.Release) bool { return run.Repeats && r.Revision.ID == run.Revision }
	if i := slices.IndexFunc(history.Releases, isRepeated); i >= 0 {
		run.Request, run.Started = history.Releases[i].Request, history.Releases[i].Started
	}
	// A run that was requested after p may have started first, while p awaited its approval. It is
	// not later, since p has then already replaced it on purpose.
	if !run.Started.After(p.Started) {
		return 0, nil
	}
	// An older request stays older when it is resumed, or v1 would keep v2 from its hosts.
	for id := run.Request; id > p.ID; {
		q, err := ro.DB.Request(ctx, id)
		if q == nil || q.Options.Parent == nil {
			return id, err
		}
		id = q.Options.Parent.Pipeline
	}
	return 0, nil
}
