package reconcile

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
	"volant/controller/server/storage/memo"
	"volant/controller/server/work/requests"
)

// Many reasons advise running the job. A run applies the project's present revision, so that advice
// is harmful while this revision has a rejected change.

// rejectionAge bounds the age of a knownRejection, since the files that a job reads may change.
const rejectionAge = time.Minute

// knownRejection is a result of presentRejection, which compares checkouts.
type knownRejection struct {
	basis    string // the content and the statuses of the revisions
	at       time.Time
	rejected *revision.Revision
}

// Advise returns a reason why a host of PROJECT/JOB waits. If running the job would apply a
// rejected change, it adds that and the safe step.
func (rc *Service) Advise(ctx context.Context, name, reason string) (string, error) {
	if reason == "" {
		return "", nil
	}

	ctx = model.Unrestricted(ctx) // the caller may see the reason, and so the job
	project, job, _ := strings.Cut(name, "/")
	verdicts, err := rc.History.RevisionVerdicts(ctx, project, job)
	if err != nil || !hasRejected(verdicts) { // the usual case needs no hosts
		return reason, err
	}
	history, err := rc.History.Revisions(ctx, project, job)
	if err != nil {
		return reason, err
	}
	rejected, err := presentRejection(ctx, rc, project, job, history)
	if rejected == nil {
		return reason, err
	}

	const warning = "%s Do not run the job yet, since that would apply a rejected change again: %s %s"
	return fmt.Sprintf(warning, reason, rejected.Cause(), requests.SafeStep(name, history)), nil
}

func hasRejected(history revision.History) bool {
	return slices.ContainsFunc(history.Revisions, func(r *revision.Revision) bool { return r.Status == revision.Rejected })
}

// presentRejection returns the rejected revision whose change a run of a job with the default
// values would apply, or nil.
func presentRejection(ctx context.Context, rc *Service, project, job string, history revision.History) (*revision.Revision, error) {
	if !hasRejected(history) {
		return nil, nil
	}
	p := rc.Projects.Get(project)
	j, _ := p.Job(job) // a missing job cannot run
	if j == nil {
		return nil, nil
	}
	content := rc.contentOf(ctx, p)

	basis := fmt.Append(nil, content)
	for _, r := range history.Revisions {
		if r.Status == revision.Released || r.Status == revision.Rejected { // the others vary with the hosts of history
			basis = fmt.Append(basis, r.ID, r.Status, r.Request)
		}
	}
	cached, _ := rc.rejections.Load(project + "/" + job)
	if known, ok := cached.(knownRejection); ok && known.basis == string(basis) && rc.Now().Sub(known.at).Abs() < rejectionAge {
		memo.Until(ctx, known.at.Add(rejectionAge))
		return known.rejected, nil
	}

	spec, specErr := rc.Requests.BuildSpec(model.RunSpec{Project: project, Job: job}, p, j, content)
	rejected := rejectedWith(history, content)
	if rejected == nil && specErr == nil { // otherwise a prompt needs a value
		var err error
		if rejected, err = rc.Requests.Rollbacks().RejectedChange(ctx, spec, p, history); err != nil {
			return nil, err
		}
	}
	memo.Until(ctx, rc.Now().Add(rejectionAge))
	rc.rejections.Store(project+"/"+job, knownRejection{basis: string(basis), at: rc.Now(), rejected: rejected})
	return rejected, nil
}

// rejectedWith returns the rejected revision that has some content, or nil.
func rejectedWith(history revision.History, content model.Content) *revision.Revision {
	for _, r := range history.Revisions { // other prompt values may have been released since
		if r.Content == content && r.Status == revision.Released {
			break
		}
		if r.Content == content && r.Status == revision.Rejected {
			return r
		}
	}
	return nil
}
