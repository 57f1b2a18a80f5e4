package reconcile

import (
	"cmp"
	"context"
	"sync"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/revision"
	"volant/controller/server/status/runindex"
)

// jobRepairs has what the repairs of the hosts of a job share, so that a request is read and the
// project's directory is walked for each run, not for each host. It serves one decision.
type jobRepairs struct {
	*Service
	empty   model.RunSpec
	runs    *runindex.JobRuns
	present func() (presentJob, error)

	history    *revision.History
	stored     map[int64]*model.Request
	reproduced map[int64]reproduction // by request
	advice     map[string]string      // by reason
}

// presentJob is a job as its project defines it now.
type presentJob struct {
	project *projects.Project
	job     *jobs.Job
	content model.Content
}

// reproduction is the result of requests.Service.Reproduce.
type reproduction struct {
	project *projects.Project
	why     string
}

func (rc *Service) repairsOf(project, job string) *jobRepairs {
	s := model.RunSpec{Project: project, Job: job, Requester: model.Trigger(model.ByRemediation)}
	present := sync.OnceValues(func() (presentJob, error) {
		p, j, err := rc.CurrentJob(&model.Request{RunSpec: s})
		if err != nil {
			return presentJob{}, err
		}
		content, _, _ := rc.Projects.Content(p) // Reproduce reports an error
		return presentJob{project: p, job: j, content: content}, nil
	})
	return &jobRepairs{
		Service: rc, empty: s, runs: rc.History.JobRuns(s.FullName()), present: present,
		stored: map[int64]*model.Request{}, reproduced: map[int64]reproduction{}, advice: map[string]string{},
	}
}

func (rc *jobRepairs) revisions(ctx context.Context) (revision.History, error) {
	if rc.history == nil {
		history, err := rc.History.Revisions(ctx, rc.empty.Project, rc.empty.Job)
		if err != nil {
			return history, err
		}
		rc.history = &history
	}
	return *rc.history, nil
}

func (rc *jobRepairs) request(ctx context.Context, id int64) (q *model.Request, err error) {
	q, known := rc.stored[id]
	if !known {
		if q, err = rc.DB.Request(ctx, id); err == nil {
			rc.stored[id] = q
		}
	}
	return q, err
}

func (rc *jobRepairs) reproduce(ctx context.Context, was *model.Request, now presentJob) (_ *projects.Project, why string) {
	r, known := rc.reproduced[was.ID]
	if !known {
		r.project, r.why = rc.Requests.Reproduce(ctx, was, now.project, now.job, lastRun)
		rc.reproduced[was.ID] = r
	}
	return r.project, r.why
}

// refusal returns the error for a reason why a host cannot be repaired, with the advice for it.
func (rc *jobRepairs) refusal(ctx context.Context, why string) (err error) {
	advice, known := rc.advice[why]
	if !known {
		if advice, err = rc.Advise(ctx, rc.empty.FullName(), why); err == nil {
			rc.advice[why] = advice
		}
	}
	return cmp.Or[error](err, model.UserError(advice))
}
