package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"volant/controller/change/plan"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/projects"
	"volant/controller/server/revision"
	"volant/controller/server/runspec"
	"volant/controller/server/store"
	"volant/wire"
)

// Limits of the search for leftovers.
const (
	maxExaminedRequests = 200
	maxExaminedRuns     = 10
	maxLeftovers        = 50
)

// leftoverKinds are the changes that create something if it did not exist before.
var leftoverKinds = []wire.ChangeKind{wire.ChangeFile, wire.ChangePackage, wire.ChangeUser, wire.ChangeGroup, wire.ChangeMount, wire.ChangeCheckout}

// examineReplacedRuns completes a rollback with what the first runs of the replaced revisions tell.
// What they created on a host that had the earlier release is not a part of that.
func (rb Rollbacks) examineReplacedRuns(ctx context.Context, r *model.Rollback, release *model.Request, history revision.History) error {
	later, laterErr := rb.DB.ChangingRequestsAfter(ctx, release, maxExaminedRequests)
	hadRelease, err := rb.hostsOf(ctx, release)
	if err := errors.Join(laterErr, err); err != nil {
		return err
	}

	examined := 0
	for _, q := range later {
		id := revision.ID(q.RunSpec)
		i := slices.IndexFunc(r.Replaces, func(replaced model.ReplacedRevision) bool { return replaced.ID == id })
		if i < 0 || !q.Options.RunsJob() {
			continue
		}
		r.Replaces[i].Run = cmp.Or(r.Replaces[i].Run, q.Run)
		if examined++; examined > maxExaminedRuns {
			continue
		}

		changes, err := rb.History.ChangesOf(ctx, q.Run)
		if errors.Is(err, store.ErrUnavailable) {
			return err
		}
		if err != nil { // the record may have been deleted
			continue
		}
		keeps := func(host string) bool { return hadRelease[host] && history.Hosts[host].Revision != r.Revision }
		for _, g := range changes.Groups {
			l := model.Leftover{Kind: string(g.Kind), Name: g.Name}
			created := slices.Contains(leftoverKinds, g.Kind) && g.Name != "" && g.Before == "" && g.After != ""
			if created && slices.ContainsFunc(g.Hosts, keeps) && len(r.Leftovers) < maxLeftovers && !slices.Contains(r.Leftovers, l) {
				r.Leftovers = append(r.Leftovers, l)
			}
		}
	}
	return nil
}

// hostsOf returns the hosts of a request's plan or run, as far as the index has them.
func (rb Rollbacks) hostsOf(ctx context.Context, q *model.Request) (map[string]bool, error) {
	id := q.Run
	if q.Options.Plan != nil {
		id = q.Options.Plan.Run
	}
	run, err := rb.DB.RunOutcomes(ctx, id)
	if run == nil {
		return nil, err
	}
	names, err := rb.DB.HostSetNames(ctx, run.HostSet)
	hosts := make(map[string]bool, len(names))
	for _, name := range names {
		hosts[name] = true
	}
	return hosts, err
}

// Leftovers returns those of a rollback's leftovers that its plan, if it has one, does not change.
func (rb Rollbacks) Leftovers(ctx context.Context, q *model.Request) []model.Leftover {
	if q.Options.Rollback == nil {
		return nil
	}
	leftovers := slices.Clone(q.Options.Rollback.Leftovers)
	if len(leftovers) == 0 || q.Options.Plan == nil {
		return leftovers
	}
	report, err := rb.PlanOf(ctx, q)
	if err != nil { // the plan's own part of the page shows it
		return leftovers
	}
	planned := report.Resources()
	return slices.DeleteFunc(leftovers, func(l model.Leftover) bool {
		return slices.ContainsFunc(planned, func(r plan.TaskResource) bool { return r.Name == l.Name })
	})
}

// RefuseReplaced returns a refusal if a spec differs from a revision that was rolled back only in
// files that its job does not read. p is the project at its commit.
func (rb Rollbacks) RefuseReplaced(ctx context.Context, s model.RunSpec, p *projects.Project, history revision.History) error {
	examined := 0
	for _, r := range history.Revisions {
		if !r.RolledBack || examined == revision.KeptReleases {
			continue
		}
		examined++

		files, err := rb.filesOfReplaced(ctx, s, r)
		if err != nil {
			return err
		}
		if !rb.isRevision(ctx, s, p, r, files) {
			continue
		}
		if released := history.Released; released != nil && released.Status == revision.Released && rb.isRevision(ctx, s, p, released, files) {
			return nil // a user has released these files since
		}
		return model.UserError(fmt.Sprintf("The revision was rejected: request %d rolled it back, and the job's files have not changed since. Only a user can request it again.", r.Request))
	}
	return nil
}

// filesOfReplaced returns the files that a job reads now, and those that it read in a revision
// that was rolled back. The inventory is not among them, so a new host does not bring that back.
func (rb Rollbacks) filesOfReplaced(ctx context.Context, s model.RunSpec, r *revision.Revision) ([]string, error) {
	last, lastErr := rb.DB.LastFiles(ctx, s.FullName())
	rollback, err := rb.DB.Request(ctx, r.Request)
	if err := errors.Join(lastErr, err); err != nil {
		return nil, err
	}
	files := slices.Concat([]string{"ansible.cfg"}, s.Definition.Playbooks, slices.Collect(maps.Keys(last)))
	if rollback == nil || rollback.Options.Rollback == nil {
		return files, nil
	}

	for _, replaced := range rollback.Options.Rollback.Replaces {
		if replaced.ID != r.ID || replaced.Run == "" {
			continue
		}
		if report, err := rb.History.Report(ctx, replaced.Run); err == nil { // with fewer files, more commits are refused
			files = slices.AppendSeq(files, maps.Keys(report.Files))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(files))), nil
}

// isRevision reports whether a spec has the variables and the playbooks of a revision, and the same
// content in some files. It is false if the commit of the revision is gone.
func (rb Rollbacks) isRevision(ctx context.Context, s model.RunSpec, p *projects.Project, r *revision.Revision, files []string) bool {
	s.Content = r.Content
	if revision.ID(s) != r.ID {
		return false
	}
	then, err := restoredProject(ctx, rb.Projects, &model.Request{RunSpec: s}, rb.Projects.Get(s.Project))
	if err != nil {
		return false
	}

	digest := func(p *projects.Project) (string, error) {
		j, jobErr := p.Job(s.Job)
		content, err := rb.Projects.FilesDigest(p, files)
		return selectionOf(cmp.Or(j, &jobs.Job{})) + content, errors.Join(jobErr, err)
	}
	before, beforeErr := digest(then.WithBranches(r.Content.Branches))
	now, err := digest(p)
	return before == now || errors.Join(beforeErr, err) != nil
}

// selectionOf describes what a job applies, apart from its files and variables.
func selectionOf(j *jobs.Job) string {
	return fmt.Sprintf("%q %q %q %q", runspec.Values(j.Playbook), j.Tags, j.SkipTags, j.Secrets)
}
