package requests

import (
	"context"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/revision"
	"volant/controller/server/work/core"
	"volant/controller/server/work/runspec"
)

// RefuseRenamed is RefuseReplaced for a job without a release, which may be a removed job under a
// new name. It counts as that if they share a playbook.
func (rb Rollbacks) RefuseRenamed(ctx context.Context, q *model.Request) error {
	spec := q.RunSpec
	p := rb.Projects.Get(q.Project)
	removed, err := rb.removedAfterRollback(ctx, p)
	if len(removed) == 0 || err != nil {
		return err
	}
	if q.ID != 0 { // it may follow a newer commit
		spec, p, err = rb.Admit(ctx, q)
		if model.Refusal(err) != "" && !core.Transient(err) {
			return nil // the start fails for the same reason
		}
		if err != nil {
			return err
		}
	}

	for _, former := range removed {
		r, err := rb.uncorrectedOf(ctx, former, spec, p)
		if err != nil {
			return err
		}
		if r != nil {
			return model.Errorf("The revision was rejected: request %d rolled it back in the removed job %s, which had the same playbook, "+
				"and no commit has corrected it since. Only a user can request it again.", r.Request, former.name)
		}
	}
	return nil
}

// removedJob is a job that its project no longer has.
type removedJob struct {
	name    string
	history revision.History
}

func isRolledBack(r *revision.Revision) bool { return r.RolledBack }

// removedAfterRollback returns the removed jobs of a project that have a revision that was rolled
// back. p may be nil.
func (rb Rollbacks) removedAfterRollback(ctx context.Context, p *projects.Project) (removed []removedJob, _ error) {
	if p == nil || p.Commit == "" {
		return nil, nil
	}
	ctx = model.Unrestricted(ctx)
	requested, err := rb.DB.RequestedJobs(ctx)
	if err != nil {
		return nil, err
	}

	for _, fullName := range requested {
		name, ofProject := strings.CutPrefix(fullName, p.Name+"/")
		if !ofProject || slices.ContainsFunc(p.Jobs, func(j *jobs.Job) bool { return j.Name == name }) {
			continue
		}
		history, err := rb.History.Revisions(ctx, p.Name, name)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(history.Revisions, isRolledBack) {
			removed = append(removed, removedJob{name, history})
		}
	}
	return removed, nil
}

// uncorrectedOf returns the rolled-back revision of a removed job that shares a playbook with a
// spec, and whose change the spec still has, or nil. p is the project at the spec's commit.
func (rb Rollbacks) uncorrectedOf(ctx context.Context, former removedJob, s model.RunSpec, p *projects.Project) (*revision.Revision, error) {
	i := slices.IndexFunc(p.Jobs, func(j *jobs.Job) bool { return j.Name == s.Job })
	if i < 0 || s.Definition == nil {
		return nil, nil
	}
	job := *p.Jobs[i]
	job.Name = former.name
	renamed := *p
	renamed.Jobs = []*jobs.Job{&job}
	s.Job = former.name

	isRun := func(playbook string) bool { return slices.Contains(runspec.Values(job.Playbook), playbook) }
	sharesPlaybook := func(r *revision.Revision) bool {
		if !r.RolledBack {
			return false
		}
		then := rb.projectWith(ctx, s, r.Content)
		if then == nil {
			return false
		}
		was, err := then.Job(former.name)
		return err == nil && slices.ContainsFunc(runspec.Values(was.Playbook), isRun)
	}
	r, _, err := rb.uncorrected(model.Unrestricted(ctx), s, &renamed, former.history, sharesPlaybook)
	return r, err
}
